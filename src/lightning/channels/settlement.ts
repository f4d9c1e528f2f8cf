import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { balancesBeside, commitmentSpec, type Version } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData, FundingSpend } from '../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../machines/channel/ending/found-splices.ts';
import { isMutualClose } from '../../../machines/channel/ending/spending.ts';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import { htlcKey, type HtlcRow, type HtlcRows } from '../../../machines/htlc/htlc-table.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { sumOf, toMsat, type Msat, type Sat } from '../../../protocols/units.ts';

/**
 * Each side's share of a channel, before the fee of the transaction that ends it. Both shares and the pending HTLCs
 * make up the capacity.
 */
export interface Settlement {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  /** The HTLCs that belong to neither side yet. */
  readonly pending: readonly HtlcRow[];
}

/**
 * Computes each side's share from a channel's data and HTLCs. Once a block holds the transaction that ends the channel,
 * the chain decides the HTLCs (BOLT 5, "HTLC Output Handling") and their rows no longer change. So a channel and any
 * moment of its journal give the same figures.
 */
export function settlementOf({ value, data }: Pick<ChannelSnapshot, 'value' | 'data'>, htlcs: HtlcRows): Settlement {
  const { fundingSpend, ending, toLocalMsat, toRemoteMsat } = data;
  if (value.lifecycle === 'abandoned') return { localMsat: toLocalMsat, remoteMsat: toRemoteMsat, pending: [] };
  if (fundingSpend === undefined) {
    const { localMsat, remoteMsat } = balancesBeside(data, htlcs);
    return { localMsat, remoteMsat, pending: [...htlcs.rows()] };
  }
  const spent = onSpentFunding(data);
  if (ending === undefined) return withoutCommitment(spent, fundingSpend);
  const confirmed = confirmedCommitment(data);
  return confirmed === undefined ? byOutputs(spent, fundingSpend) : byCommitment(data, htlcs, ...confirmed);
}

/**
 * Returns whose commitment the block holds, and its version in the channel's data. Returns undefined for one that the
 * peer had revoked, or that this node cannot rebuild.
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

/** Returns who has an HTLC of the confirmed commitment, or undefined while both may still take it. */
function holderOf(output: OutputRow | undefined): 'us' | 'peer' | undefined {
  if (output?.htlc === undefined) return undefined;
  const { kind, state, spend, htlc } = output;
  // An HTLC that is too small for an output goes to the miners, at the cost of the side that offered it.
  if (kind === 'no_output') return htlc.direction === 'offered' ? 'us' : 'peer';
  // If nobody has taken the peer's HTLC long after its expiry, it counts as the peer's.
  return spend?.by ?? (state === 'resolved' ? 'peer' : undefined);
}

/**
 * Computes the shares from the outputs of a commitment that is not in the channel's data. The opener paid its fee (BOLT
 * 3, "Fee Calculation"), and none of its HTLCs is in doubt.
 */
function byOutputs(data: ChannelData, { transaction }: FundingSpend): Settlement {
  const { outputs, isOpener, fundingSatoshis } = data;
  const isSpentOn = ({ outpoint }: OutputRow): boolean =>
    outputs.some(
      ({ parent }) =>
        parent !== undefined &&
        outpoint !== undefined &&
        parent.outputIndex === outpoint.outputIndex &&
        equals(parent.txid, outpoint.txid),
    );
  const ours = outputs.filter(
    (row) => row.kind !== 'anchor' && row.kind !== 'no_output' && row.spend?.by !== 'peer' && !isSpentOn(row),
  );
  const balances = Transaction.fromBuffer(transaction).outs.filter(({ value }) => value !== ANCHOR_SAT);
  const costSat =
    isOpener && formatRulesOf(data).hasFeerate ? fundingSatoshis - sumOf(balances.map(({ value }) => value)) : 0n;
  return shares(fundingSatoshis, sumOf(ours.map(({ amountSat }) => amountSat)) + costSat);
}

/**
 * Computes the shares after a mutual close, as both sides agreed. A transaction that this node cannot explain pays it
 * nothing.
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
 * Says by which right a spent output was taken (BOLT 5, "HTLC Output Handling"). Returns undefined if its owner swept
 * it, and for an anchor.
 */
export function takingOf(row: OutputRow): Taking | undefined {
  const { kind, spend } = row;
  const isByUs = spend?.by === 'us';
  if (kind.startsWith('revoked') && isByUs) return 'punished';
  if (kind === 'to_local' || kind === 'second_stage') return isByUs ? undefined : 'punished';
  return kind === 'htlc' || kind === 'revoked_htlc' ? htlcTakingOf(row) : undefined;
}

export type Taking = 'claimed' | 'timedOut' | 'punished';

/** Says by which right the output of an HTLC was taken. */
export function htlcTakingOf({ kind, htlc, spend, paymentPreimage }: OutputRow): Taking {
  const isByUs = spend?.by === 'us';
  if (kind === 'revoked_htlc' && isByUs) return 'punished';
  if ((htlc?.direction === 'offered') === isByUs) return 'timedOut';
  // A peer that takes our HTLC without its preimage has used the revocation key.
  return kind === 'htlc' && !isByUs && paymentPreimage === undefined ? 'punished' : 'claimed';
}
