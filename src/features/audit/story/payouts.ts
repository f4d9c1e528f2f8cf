/** Reads off the transaction that ended a channel who gets each of its satoshis. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isOwnRevoked } from '../../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../../machines/channel/opening/channel-type.ts';
import { onSpentFunding, readTransaction } from '../../../../machines/channel/resolution/found-splices.ts';
import { isMutualClose } from '../../../../machines/channel/resolution/spending.ts';
import { anchorScript, isAnchorOutput, p2wsh, SHARED_ANCHOR_SCRIPT } from '../../../../machines/commitment/scripts.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import type { OutputHtlc, OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { maxOf, sumOf, toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import { confirmedCommitment, takingOf } from '../../../lightning/channels/settlement.ts';
import { isTowerPenalty, type NodeNotes } from '../notes.ts';
import type { Party } from './types.ts';

export const END_NAMES = {
  cooperative: 'Cooperative close',
  ours: "This node's commitment",
  peers: "The peer's commitment",
  revoked: 'Revoked commitment',
  ownRevoked: 'Revoked commitment',
  unexplained: 'Unknown transaction',
} as const;

export type Ending = keyof typeof END_NAMES;

/** Returns the kind of the confirmed closing transaction, or undefined if there is none. */
export function endingOf(data: ChannelData): Ending | undefined {
  const { fundingSpend, ending, outputs } = data;
  if (fundingSpend === undefined) return undefined;
  if (ending === undefined)
    return isMutualClose(data, Transaction.fromBuffer(fundingSpend.transaction)) ? 'cooperative' : 'unexplained';
  if (ending.owner === 'local') return 'ours';
  if (ending.perCommitmentSecret === undefined) return 'peers';
  if (isOwnRevoked(data)) return 'ownRevoked';
  if (outputs.some(({ kind }) => kind === 'revoked_to_local' || kind === 'revoked_htlc')) return 'revoked';
  // Anybody can invent a secret. If the commitment pays more than this node, the secret must open some of that.
  const { outs } = Transaction.fromBuffer(fundingSpend.transaction);
  return outs.filter((output) => !isAnchorOutput(output)).length > 1 ? 'peers' : 'revoked';
}

/** Names each reason for which somebody gets an amount. */
export const REASONS = {
  balance: 'balance',
  unswept: 'balance, not swept yet',
  oldBalance: 'balance in the revoked state',
  rest: 'balance and any HTLCs',
  forfeited: 'balance and penalty',
  inFlight: 'HTLCs in flight',
  timedOut: 'HTLC that timed out',
  claimed: 'HTLC claimed on chain',
  lost: 'fulfilled HTLC that timed out',
  punished: 'penalty',
  punishedByTower: 'penalty, by a watchtower',
  punishable: 'claimable as a penalty',
  escaped: 'swept before the penalty',
  dust: 'trimmed HTLC',
  fee: 'closing fee',
  nodesFee: 'closing fee, paid by this node',
  peersFee: 'closing fee, paid by the peer',
  sweepFees: 'sweep fees, from this node',
  nodesAnchor: 'for CPFP by this node',
  peersAnchor: 'for CPFP by the peer',
  sharedAnchor: 'shared, for CPFP',
  other: 'not in the journal',
} as const;

export interface Payout {
  readonly party: Party;
  readonly reason: keyof typeof REASONS;
  readonly amountMsat: Msat;
  readonly htlc?: OutputHtlc | undefined;
  /** This node gets the amount by spending this output. */
  readonly swept?: OutputRow;
}

type Holder = Omit<Payout, 'amountMsat'>;

export const keyOf = ({ txid, outputIndex }: Outpoint): string => `${displayTxid(txid)}:${outputIndex}`;

/** Returns payouts that add up to the capacity, or none if no closing transaction is confirmed. */
export function payoutsOf(channel: ChannelData, notes?: NodeNotes): Payout[] {
  const data = onSpentFunding(channel);
  const { fundingSpend, fundingSatoshis, outputs } = data;
  if (fundingSpend === undefined) return [];
  const transaction = Transaction.fromBuffer(fundingSpend.transaction);
  const ending = endingOf(channel);
  const isCommitment = ending !== 'cooperative' && ending !== 'unexplained';
  const holders = isCommitment ? commitmentHolders(data, transaction, ending) : closeHolders(data, transaction, ending);
  const paid = holders.map((holder, at): Payout => ({
    ...holder,
    reason: holder.swept && isTowerPenalty(holder.swept, notes) ? 'punishedByTower' : holder.reason,
    amountMsat: toMsat(transaction.outs[at]?.value ?? 0n),
  }));
  const dust = (isCommitment ? outputs : [])
    .filter(({ kind }) => kind === 'no_output')
    .map(({ htlc, amountSat }): Payout => ({ party: 'miners', reason: 'dust', amountMsat: toMsat(amountSat), htlc }));
  const feeMsat = toMsat(fundingSatoshis) - sumOf([...paid, ...dust].map(({ amountMsat }) => amountMsat));
  const fee: Payout = { party: 'miners', reason: feeReason(data, ending, paid), amountMsat: feeMsat };
  // A shared anchor holds a part of the dust, which must not count twice.
  const withoutDust = (each: Payout): Payout =>
    each.reason === 'sharedAnchor' && feeMsat < 0n ? { ...each, amountMsat: each.amountMsat + feeMsat } : each;
  return [...paid.map(withoutDust), fee, ...dust].filter(({ amountMsat }) => amountMsat > 0n);
}

/** Names who paid the fee of the close, if one side paid all of it. */
function feeReason(data: ChannelData, ending: Ending | undefined, paid: readonly Payout[]): Payout['reason'] {
  const { isOpener, isRecovered, toLocalMsat, toRemoteMsat, local, remote = local } = data;
  if (isRecovered || ending === 'unexplained') return 'fee';
  if (ending === 'cooperative') {
    const lacks = (party: Party, balanceMsat: Msat): boolean =>
      balanceMsat - sumOf(paid.flatMap((each) => (each.party === party ? each.amountMsat : []))) >= toMsat(1n);
    const hasNodePaid = lacks('node', toLocalMsat);
    return hasNodePaid === lacks('peer', toRemoteMsat) ? 'fee' : hasNodePaid ? 'nodesFee' : 'peersFee';
  }
  if (!formatRulesOf(data).hasFeerate) return 'fee';
  // BOLT 3, "Fee Payment": the opener pays for a commitment. But a balance below the dust limit goes to the miners too.
  const otherMsat = isOpener ? toRemoteMsat : toLocalMsat;
  if (otherMsat > 0n && otherMsat < toMsat(maxOf(local.dustLimitSatoshis, remote.dustLimitSatoshis))) return 'fee';
  return isOpener ? 'nodesFee' : 'peersFee';
}

function closeHolders(data: ChannelData, { outs }: Transaction, ending: Ending): Holder[] {
  const ours = outs.map(({ script }) => equals(script, data.localShutdownScript));
  const paidMsat = (isOurs: boolean): Msat =>
    toMsat(sumOf(outs.flatMap(({ value }, at) => (ours[at] === isOurs ? value : []))));
  // The peer has signed the balances, and not whose each script is. A file may have swapped the scripts.
  const fitsBalances = paidMsat(true) <= data.toLocalMsat && paidMsat(false) <= data.toRemoteMsat;
  // A backup may lack the script to which the close paid this node.
  const isKnown = ending === 'cooperative' && (data.isRecovered ? ours.includes(true) : fitsBalances);
  return ours.map((isOurs) =>
    isKnown ? { party: isOurs ? 'node' : 'peer', reason: 'balance' } : { party: 'unknown', reason: 'other' },
  );
}

function commitmentHolders(data: ChannelData, transaction: Transaction, ending: Ending | undefined): Holder[] {
  const { outputs, local, remote = local } = data;
  const txid = transaction.getHash();
  const anchors = [local, remote].map(({ fundingPubkey }) => p2wsh(anchorScript(fundingPubkey)));
  const rows = new Map(outputs.flatMap((row) => (row.outpoint ? [[keyOf(row.outpoint), row] as const] : [])));
  const seconds = new Map(outputs.flatMap((row) => (row.parent ? [[keyOf(row.parent), row] as const] : [])));
  const reason = ending === 'ownRevoked' ? 'forfeited' : confirmedCommitment(data) ? 'balance' : 'rest';
  const unwatched: Holder = ending === 'revoked' ? { party: 'unknown', reason: 'other' } : { party: 'peer', reason };
  return transaction.outs.map(({ script }, outputIndex) => {
    if (equals(script, SHARED_ANCHOR_SCRIPT)) return { party: 'anchors', reason: 'sharedAnchor' };
    const anchor = anchors.findIndex((each) => equals(each, script));
    if (anchor !== -1) return { party: 'anchors', reason: anchor === 0 ? 'nodesAnchor' : 'peersAnchor' };
    const key = keyOf({ txid, outputIndex });
    const row = rows.get(key);
    if (ending === 'revoked' && row?.kind === 'to_remote') return { party: 'node', reason: 'oldBalance', swept: row };
    return row === undefined ? unwatched : holderOf(row, (row.spend && seconds.get(key)) ?? row);
  });
}

/** `last` is the output of the HTLC transaction that spent `row`, or else `row` itself. */
function holderOf(row: OutputRow, last: OutputRow): Holder {
  const { kind, htlc, spend, state } = row;
  const taker = last.spend?.by === 'us' ? ({ party: 'node', swept: last } as const) : ({ party: 'peer' } as const);
  if (last.spend !== undefined && takingOf(last) === 'punished') return { ...taker, reason: 'punished' };
  if (kind.startsWith('revoked'))
    return last.spend === undefined ? { party: 'undecided', reason: 'punishable' } : { ...taker, reason: 'escaped' };
  if (kind !== 'htlc') return { party: 'node', reason: spend === undefined ? 'unswept' : 'balance', swept: row };
  // We owned a received HTLC from the moment that we fulfilled it, so its timeout is our loss.
  const timeout = htlc?.direction === 'received' && row.paymentPreimage !== undefined ? 'lost' : 'timedOut';
  // If nobody has taken the peer's HTLC long after its expiry, it counts as the peer's.
  if (spend === undefined)
    return state === 'resolved'
      ? { party: 'peer', reason: timeout, htlc }
      : { party: 'undecided', reason: 'inFlight', htlc };
  const reason = takingOf(row) === 'timedOut' ? timeout : 'claimed';
  return spend.by === 'us' ? { party: 'node', reason, htlc, swept: last } : { party: 'peer', reason, htlc };
}

export interface SweepFees {
  readonly amountMsat: Msat;
  /** The fee of some sweep is not in the amount. One that also spends other UTXOs does not show its fee. */
  readonly isPartial: boolean;
}

/** Adds up what this node paid out of its payouts to sweep them. `spends` has the transactions, as far as known. */
export function sweepFeesOf(payouts: readonly Payout[], spends: readonly Uint8Array[]): SweepFees {
  const rows = payouts.flatMap(({ swept }) => swept ?? []);
  const amounts = new Map(rows.flatMap(({ outpoint, amountSat }) => (outpoint ? [[keyOf(outpoint), amountSat]] : [])));
  const txids = new Set(rows.flatMap(({ spend }) => (spend ? displayTxid(spend.txid) : [])));
  const commitment = rows.find(({ parent }) => parent === undefined)?.outpoint?.txid;
  const fees = new Map<string, Sat>();
  for (const sweep of spends.flatMap((bytes) => readTransaction(bytes) ?? [])) {
    // Beside its payouts, this node can spend only an anchor of the commitment, and that takes nothing from them.
    const ins = sweep.ins.flatMap(
      ({ hash, index }) =>
        amounts.get(keyOf({ txid: hash, outputIndex: index })) ?? (commitment && equals(hash, commitment) ? 0n : []),
    );
    const feeSat = sumOf(ins) - sumOf(sweep.outs.map(({ value }) => value));
    if (txids.has(sweep.getId()) && ins.length === sweep.ins.length && feeSat >= 0n) fees.set(sweep.getId(), feeSat);
  }
  return { amountMsat: toMsat(sumOf([...fees.values()])), isPartial: fees.size < txids.size };
}
