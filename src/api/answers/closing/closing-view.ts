import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { closingRequest } from '../../../../machines/channel/closing/transaction.ts';
import { feerateOf } from '../../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isOwnRevoked, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { onSpentFunding } from '../../../../machines/channel/resolution/found-splices.ts';
import { leadingClose, simpleClosing } from '../../../../machines/channel/simple-close/closes.ts';
import { buildClosing } from '../../../../machines/commitment/closing-transaction.ts';
import { ownersAnchor, type BuiltCommitment } from '../../../../machines/commitment/commitment-transaction.ts';
import type { HtlcTable } from '../../../../machines/htlc/htlc-table.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, type DisplayTxid, type Sat } from '../../../../protocols/units.ts';
import type { CpfpTransaction } from '../../../bitcoin/wallet/types.ts';
import { memoized } from '../../../common/memoized.ts';
import { ownFeeOf } from '../../../lightning/channels/own-fee.ts';
import type { StateValue } from '../../fields.ts';
import { blocksUntil, heightOfDepth, transactionView, type Outlook, type PendingChannel } from './pending-view.ts';

export type Closing = NonNullable<PendingChannel['closing']>;
type ClosingKind = Closing['kind'];

/** A channel with what the node knows about it. */
export interface PendingSubject {
  readonly snapshot: Omit<ChannelSnapshot, 'htlcs'>;
  readonly htlcs: HtlcTable;
  /** Our latest commitment, if the channel is live and the peer has ever signed one. */
  readonly own: BuiltCommitment | undefined;
  /** The node does not broadcast that commitment, since the channel's state is unverified. */
  readonly isInDoubt?: boolean;
  /** Unix time in milliseconds of the channel's last change of state. It is looked up only if a view shows it. */
  readonly sinceMs: () => number | undefined;
  readonly alias: string | undefined;
  /** The reason why the channel is frozen, if it is. */
  readonly error: string | undefined;
}

/** The views of a channel need this from the node. */
export interface Here extends Omit<Outlook, 'cheatersDelay'> {
  /** See `withOwnCpfp`. Without a wallet nobody can tell who has spent a shared anchor. */
  readonly withOwnCpfp?: (row: OutputRow) => OutputRow;
  /** The amount that the transaction with this txid brought to the wallet. */
  readonly gainOf: (txid: DisplayTxid) => Sat | undefined;
  /** The fee that our confirmed transaction with this txid paid for taking outputs of channels. */
  readonly feeOf: (txid: DisplayTxid) => Sat | undefined;
  /** The part of that fee that falls on these outpoints. By default all of it does. */
  readonly shareOf?: (txid: DisplayTxid, feeSat: Sat, outpoints: ReadonlySet<string | undefined>) => Sat;
  /** The wallet's transaction that pays for a mutual close. The close is in the block at that height, or in none. */
  readonly childOf: (txid: DisplayTxid, blockHeight: number | undefined) => CpfpTransaction | undefined;
  /** Whether the transaction is confirmed and pays to cold storage. */
  readonly paysCold?: (txid: DisplayTxid) => boolean;
  /** Whether the node is connected to this peer. By default it is not. */
  readonly isPeerUp?: (nodeId: string) => boolean;
  readonly isWalletScript: (script: Uint8Array) => boolean;
}

/** Names each kind of closing transaction. */
export const closingText: Readonly<Record<ClosingKind, string>> = {
  mutual: 'the cooperative closing transaction',
  local: 'our commitment transaction',
  remote: "the peer's commitment transaction",
  remoteNext: "the peer's next commitment transaction",
  revoked: 'a commitment transaction that the peer had revoked: we can claim all of its funds',
  ahead: 'a commitment transaction of the peer that is newer than our stored state (data loss)',
  unknown: 'an unrecognized transaction',
};

/**
 * The kind of transaction that closes the channel, from the state of its chart, or from its data once everything is
 * over.
 */
export function closingKindOf({ value: { lifecycle }, data }: PendingSubject['snapshot']): ClosingKind | undefined {
  const [state, kind, which] = pathOf(lifecycle);
  if (state === 'failed') return data.localSignatures === undefined ? undefined : 'local';
  if (state === 'closed') return kindOfEnding(data);
  if (state !== 'closing' || kind === undefined) return undefined;
  if (kind === 'simple') return 'mutual';
  return kind === 'remote' && which === 'next' ? 'remoteNext' : (kind as ClosingKind);
}

/** The transaction that ends the channel, if there is one yet. */
export function closingOf(subject: PendingSubject, here: Here): Closing | undefined {
  const { height, sweepOf, childOf, depths, isWalletScript } = here;
  const { snapshot, own } = subject;
  const { data } = snapshot;
  const kind = closingKindOf(snapshot);
  if (kind === undefined) return undefined;
  const confirmedAt = data.fundingSpend?.blockHeight;
  const isWaiting = confirmedAt === undefined;
  const transaction = closingTransaction(subject);
  const txid = (transaction && txidOf(transaction)) ?? (data.ending && displayTxid(data.ending.txid));
  const anchor = own && ownersAnchor(own);
  const isOurs = isWaiting && kind === 'local';
  const sweep = isOurs && own && anchor ? sweepOf({ txid: own.txid, outputIndex: anchor.index }) : undefined;
  const feeSat = transaction && onSpentFunding(data).fundingSatoshis - paidBy(transaction);
  const child = isWaiting && kind === 'mutual' && txid !== undefined ? childOf(txid, undefined) : undefined;
  const bump = sweep
    ? transactionView(sweep)
    : child && transaction && childView(child, transaction.weight(), feeSat ?? 0n);
  const sinceMs = isWaiting ? subject.sinceMs() : undefined;
  const confirmationsNeeded = depths.irrevocableDepth;
  return {
    kind,
    ...(txid !== undefined && { txid }),
    ...(feeSat !== undefined && { feeSat }),
    ...(kind === 'mutual' && transaction && !data.isRecovered && { ownFeeSat: ownFeeOf(data, transaction) }),
    ...(kind === 'mutual' && !data.isRecovered && !isWalletScript(data.localShutdownScript) && { toOtherWallet: true }),
    confirmations: isWaiting ? 0 : Math.max(0, height - confirmedAt + 1),
    confirmationsNeeded,
    blocksLeft: isWaiting ? confirmationsNeeded : blocksUntil(heightOfDepth(confirmedAt, confirmationsNeeded), height),
    ...(sinceMs !== undefined && { sinceMs }),
    ...(kind === 'local' && { feeratePerKw: feerateOf(data, 'local', 'latest') }),
    ...(bump && { bump }),
    text: isOwnRevoked(data) ? 'a commitment transaction that this node had revoked' : closingText[kind],
  };
}

/** The feerate is that of both transactions together, since miners take them together. */
function childView(
  { txid, feeSat, weight }: CpfpTransaction,
  parentWeight: number,
  parentFeeSat: Sat,
): NonNullable<Closing['bump']> {
  return { txid, feeSat, feeratePerKw: Number(((feeSat + parentFeeSat) * 1_000n) / BigInt(weight + parentWeight)) };
}

// A balance has the view of each pending close, and the views only read these transactions.
export const parsedClose: (bytes: Uint8Array) => Transaction = memoized((bytes: Uint8Array) =>
  Transaction.fromBuffer(bytes),
);
export const txidOf: (transaction: Transaction) => DisplayTxid = memoized((transaction) => transaction.getId());

/** The transaction that ends the channel, if it is known: one in a block, or one that waits for a block. */
export function closingTransaction({ snapshot: { data, value }, own }: PendingSubject): Transaction | undefined {
  if (data.fundingSpend !== undefined) return parsedClose(data.fundingSpend.transaction);
  return lifecycleOf(value) === 'failed' ? own?.transaction : mutualClose(data)?.transaction;
}

function mutualClose(data: ChannelData) {
  const leading = leadingClose(data);
  if (data.agreedClosing === undefined) return leading && simpleClosing(data, leading);
  const { parameters, feeSatoshis } = closingRequest(negotiated(data), data.agreedClosing.feeSatoshis, 'remote');
  return buildClosing(parameters, feeSatoshis);
}

/** Our output of the closing transaction that both peers signed. */
export function mutualShare(data: ChannelData): Sat {
  const { fundingSpend, localShutdownScript } = data;
  if (fundingSpend === undefined) {
    const ours = mutualClose(data)?.outputs.filter(({ payee }) => payee === 'local') ?? [];
    return sumOf(ours.map(({ amountSat }) => amountSat));
  }
  const { outs } = parsedClose(fundingSpend.transaction);
  return sumOf(outs.filter(({ script }) => equals(script, localShutdownScript)).map(({ value }) => value));
}

function kindOfEnding({ ending, fundingSpend, remoteShutdownScript }: ChannelData): ClosingKind | undefined {
  if (fundingSpend === undefined) return undefined;
  if (ending === undefined) return remoteShutdownScript === undefined ? 'unknown' : 'mutual';
  if (ending.owner === 'local') return 'local';
  if (ending.perCommitmentSecret !== undefined) return 'revoked';
  return ending.perCommitmentPoint === undefined ? 'ahead' : 'remote';
}

/** The names of the states, outermost first. */
function pathOf(value: StateValue): string[] {
  if (typeof value === 'string') return [value];
  const [first] = Object.entries(value);
  return first === undefined ? [] : [first[0], ...pathOf(first[1])];
}

const paidBy = (transaction: Transaction): Sat => sumOf(transaction.outs.map(({ value }) => value));
