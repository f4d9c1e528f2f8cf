import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import {
  balancesExcludingHtlcs,
  commitmentSpec,
  type Version,
} from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData, FundingSpend } from '../../../machines/channel/data.ts';
import { isOwnRevoked } from '../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { isMutualClose } from '../../../machines/channel/resolution/spending.ts';
import { unexplainedOutputs } from '../../../machines/channel/resolution/unexplained.ts';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import { htlcKey, type HtlcRow, type HtlcRows } from '../../../machines/htlc/htlc-table.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';

/**
 * Each side's share of a channel's funds, before deducting the closing fee. The two shares plus the pending HTLCs add
 * up to the channel's capacity.
 */
export interface Settlement {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  /** The HTLCs whose funds have not gone to either side yet. */
  readonly pending: readonly HtlcRow[];
}

/**
 * Computes each side's share of a channel. Once the closing transaction is confirmed, the HTLC rows no longer change,
 * and the on-chain spends decide who gets each HTLC (BOLT 5, "HTLC Output Handling"). This function needs only a
 * snapshot, so it works for both a live channel and a journal replay.
 */
export function settlementOf({ value, data }: Pick<ChannelSnapshot, 'value' | 'data'>, htlcs: HtlcRows): Settlement {
  const { fundingSpend, ending, toLocalMsat, toRemoteMsat } = data;
  if (value.lifecycle === 'abandoned') return { localMsat: toLocalMsat, remoteMsat: toRemoteMsat, pending: [] };
  if (fundingSpend === undefined) {
    const { localMsat, remoteMsat } = balancesExcludingHtlcs(data, htlcs);
    return { localMsat, remoteMsat, pending: [...htlcs.rows()] };
  }
  const spent = onSpentFunding(data);
  if (ending === undefined) return withoutCommitment(spent, fundingSpend);
  if (isBreached(data)) return afterBreach(spent);
  const confirmed = confirmedCommitment(data);
  return confirmed === undefined ? byOutputs(spent, fundingSpend) : byCommitment(data, htlcs, ...confirmed);
}

/**
 * Identifies the commitment that confirmed: which side it belongs to, and whether it is that side's latest or previous
 * commitment. Returns undefined if the commitment is revoked, or if we cannot reconstruct it.
 */
export function confirmedCommitment(data: ChannelData): readonly [Side, Version] | undefined {
  const { ending, localSignatures, localCommitmentNumber, remoteCommitmentNumber } = onSpentFunding(data);
  if (
    ending?.perCommitmentPoint === undefined ||
    ending.perCommitmentSecret !== undefined ||
    localSignatures === undefined
  )
    return undefined;
  const { owner, commitmentNumber } = ending;
  if (owner === 'local') return commitmentNumber === localCommitmentNumber ? ['local', 'latest'] : undefined;
  return ['remote', commitmentNumber === remoteCommitmentNumber ? 'latest' : 'previous'];
}

/**
 * Returns whether the confirmed commitment was revoked. If we broadcast it from a stale database, only the peer's
 * penalty tells us so.
 */
export const isBreached = ({ ending, outputs }: ChannelData): boolean =>
  ending?.perCommitmentSecret !== undefined ||
  (ending?.owner === 'local' && outputs.some((row) => row.spend?.by === 'peer' && takingOf(row) === 'punished'));

/**
 * Gives the cheater only what it has swept. It has forfeited the rest (BOLT 5, "Revoked Transaction Close Handling"), so
 * the commitment fee and the anchors count towards the other side's share, whoever opened the channel.
 */
function afterBreach(data: ChannelData): Settlement {
  const { ending, outputs, fundingSatoshis } = data;
  const sweptBy = (side: 'us' | 'peer'): Sat =>
    totalOf(finalOutputs(outputs).filter(({ spend }) => spend?.by === side));
  if (ending?.owner === 'local' || isOwnRevoked(data)) return shares(fundingSatoshis, sweptBy('us'));
  // We cannot claim an output whose HTLC we have lost.
  return shares(fundingSatoshis, fundingSatoshis - sweptBy('peer') - totalOf(unexplainedOutputs(data)));
}

function byCommitment(data: ChannelData, htlcs: HtlcRows, side: Side, version: Version): Settlement {
  const spec = commitmentSpec(data, htlcs, side, version);
  const isLocal = side === 'local';
  const standing = new Set(
    spec.htlcs.map(({ direction, id }) => htlcKey((direction === 'offered') === isLocal ? 'offered' : 'received', id)),
  );
  const outputs = new Map(
    data.outputs.flatMap((row) =>
      row.htlc && row.parent === undefined ? [[htlcKey(row.htlc.direction, row.htlc.id), row] as const] : [],
    ),
  );
  let [localMsat, remoteMsat] = isLocal ? [spec.toLocalMsat, spec.toRemoteMsat] : [spec.toRemoteMsat, spec.toLocalMsat];
  const pending: HtlcRow[] = [];
  for (const row of htlcs.rows()) {
    const { direction, id, amountMsat } = row.details;
    const key = htlcKey(direction, id);
    if (!standing.has(key)) continue;
    const holder = holderOf(outputs.get(key));
    if (holder === 'us') localMsat += amountMsat;
    else if (holder === 'peer') remoteMsat += amountMsat;
    else pending.push(row);
  }
  return { localMsat, remoteMsat, pending };
}

/**
 * Returns which side got the funds of an HTLC in the confirmed commitment. Returns undefined while either side can
 * still claim the HTLC.
 */
function holderOf(output: OutputRow | undefined): 'us' | 'peer' | undefined {
  if (output?.htlc === undefined) return undefined;
  const { kind, state, spend, htlc } = output;
  // Assign an HTLC without an output to the side that offered it. The value of a trimmed HTLC really goes to the
  // miners, but we regard that value as a fee paid by the offering side. Each side's share is computed before fees are
  // deducted.
  if (kind === 'no_output') return htlc.direction === 'offered' ? 'us' : 'peer';
  // If the peer offered the HTLC and its output is still unspent long after the expiry, assign the amount to the peer.
  return spend?.by ?? (state === 'resolved' ? 'peer' : undefined);
}

/**
 * Computes each side's share of the funds from the on-chain outputs. We use this function when we cannot rebuild the
 * confirmed commitment from the channel's data. The commitment fee counts towards the opener's share, since the opener
 * paid it (BOLT 3, "Fee Calculation"). No HTLC is reported as pending.
 */
function byOutputs(data: ChannelData, { transaction }: FundingSpend): Settlement {
  const { outputs, isOpener, fundingSatoshis } = data;
  const ours = finalOutputs(outputs).filter(({ spend }) => spend?.by !== 'peer');
  const balances = Transaction.fromBuffer(transaction).outs.filter(({ value }) => value !== ANCHOR_SAT);
  const costSat =
    isOpener && formatRulesOf(data).hasFeerate ? fundingSatoshis - sumOf(balances.map(({ value }) => value)) : 0n;
  return shares(fundingSatoshis, totalOf(ours) + costSat);
}

/** Returns the balance and HTLC outputs. The output of an HTLC transaction replaces the output that it spent. */
function finalOutputs(outputs: readonly OutputRow[]): OutputRow[] {
  const isSpentOn = ({ outpoint }: OutputRow): boolean =>
    outputs.some(
      ({ parent }) =>
        parent !== undefined &&
        outpoint !== undefined &&
        parent.outputIndex === outpoint.outputIndex &&
        equals(parent.txid, outpoint.txid),
    );
  return outputs.filter((row) => row.kind !== 'anchor' && row.kind !== 'no_output' && !isSpentOn(row));
}

const totalOf = (outputs: readonly { readonly amountSat: Sat }[]): Sat =>
  sumOf(outputs.map(({ amountSat }) => amountSat));

/**
 * Computes each side's share of the funds after a cooperative close. If we do not recognize the spending transaction as
 * a cooperative close, our share is 0.
 */
function withoutCommitment(data: ChannelData, { transaction }: FundingSpend): Settlement {
  const { isRecovered, fundingSatoshis, toLocalMsat, toRemoteMsat, localShutdownScript } = data;
  const closing = Transaction.fromBuffer(transaction);
  if (!isMutualClose(data, closing)) return shares(fundingSatoshis, 0n);
  if (!isRecovered) return { localMsat: toLocalMsat, remoteMsat: toRemoteMsat, pending: [] };
  return shares(
    fundingSatoshis,
    sumOf(closing.outs.filter(({ script }) => equals(script, localShutdownScript)).map(({ value }) => value)),
  );
}

const shares = (capacitySat: Sat, localSat: Sat): Settlement => ({
  localMsat: toMsat(localSat),
  remoteMsat: toMsat(capacitySat - localSat),
  pending: [],
});

/**
 * Returns how an output was spent: by preimage, timeout or penalty (BOLT 5, "HTLC Output Handling"). Returns undefined
 * for an anchor, and for an ordinary sweep by the output's owner.
 */
export function takingOf(row: OutputRow): Taking | undefined {
  const { kind, spend } = row;
  const isByUs = spend?.by === 'us';
  if (kind.startsWith('revoked') && isByUs) return 'punished';
  if (kind === 'to_local' || kind === 'second_stage') return isByUs ? undefined : 'punished';
  return kind === 'htlc' || kind === 'revoked_htlc' ? htlcTakingOf(row) : undefined;
}

export type Taking = 'claimed' | 'timedOut' | 'punished';

/** Returns how an HTLC output was spent: by preimage, timeout or penalty. */
export function htlcTakingOf({ kind, htlc, spend, paymentPreimage }: OutputRow): Taking {
  const isByUs = spend?.by === 'us';
  if (kind === 'revoked_htlc' && isByUs) return 'punished';
  if ((htlc?.direction === 'offered') === isByUs) return 'timedOut';
  // An HTLC that we offered can be spent by the peer only with the preimage or with the revocation key. If the peer's
  // spend revealed no preimage, the spend was therefore a penalty.
  return kind === 'htlc' && !isByUs && paymentPreimage === undefined ? 'punished' : 'claimed';
}
