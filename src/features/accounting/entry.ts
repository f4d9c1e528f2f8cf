/** Defines the lines of a node's books, and the accounts in which they stand. */
import type { DisplayTxid, Msat } from '../../../protocols/units.ts';
import type { FiatPrice } from '../../common/currencies.ts';
import type { ExchangeRate } from '../../lightning/rates/rate.ts';

/** The kinds of entries, in the order in which a report lists them. docs/operating/accounting.md explains each. */
export const entryKinds = [
  'receipt',
  'payment',
  'paymentFee',
  'forwardFee',
  'forwardLoss',
  'rebalanceFee',
  'liquidityFee',
  'liquidityIncome',
  'deposit',
  'withdrawal',
  'coldStorage',
  'push',
  'penalty',
  'penaltyLoss',
  'htlcOnChain',
  'fundingLost',
  'openFee',
  'spliceFee',
  'closeFee',
  'sweepFee',
  'walletFee',
  'dust',
  'forward',
  'rebalance',
  'channelOpen',
  'spliceIn',
  'spliceOut',
  'channelClose',
  'sweep',
] as const;
export type EntryKind = (typeof entryKinds)[number];

/** The account of the on-chain wallet. A channel's account is named by its channel id. */
export const WALLET = 'wallet';
/** This account takes receipts whose channels the node no longer knows. */
export const UNASSIGNED = 'unassigned';
/** The description of a receipt that has no invoice, since a hook has settled a forward. */
export const SETTLED_BY_HOOK = 'settled by a hook';

/** One amount that came into an account (positive) or left it (negative). */
export interface BookEntry {
  readonly timeMs: number;
  readonly account: string;
  readonly kind: EntryKind;
  readonly amountMsat: Msat;
  /** A node id, or the shop or server of a stream channel. Deposits and withdrawals have none. */
  readonly counterparty?: string | undefined;
  /** The payment hash, or the txid of an entry with a `blockHeight` or of a funding. */
  readonly reference: string;
  readonly blockHeight?: number | undefined;
  readonly description?: string | undefined;
  readonly label?: string | undefined;
  /** Of the parts of one payment only the first has the price, so that prices can be added up. All have the rate. */
  readonly price?: FiatPrice | undefined;
  readonly exchangeRate?: ExchangeRate | undefined;
  /** Given if this is the sum of so many archived entries. */
  readonly numArchived?: number;
}

/** An entry that a transaction causes. Its time is that of its block, which is asked for later. */
export interface ChainEntry extends Omit<BookEntry, 'timeMs'> {
  readonly reference: DisplayTxid;
  readonly blockHeight: number;
}

/** A transaction in a block. */
export type Confirmed = Pick<ChainEntry, 'reference' | 'blockHeight'>;

/** Whether a block up to `height` holds what happened at `blockHeight`, if it happened at all. */
export const isBy = (height: number, blockHeight: number | undefined): boolean =>
  blockHeight !== undefined && blockHeight <= height;
