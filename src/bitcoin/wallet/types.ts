import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import type { ColdWallet } from '../cold/cold-addresses.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { Enforcement, HeldSat } from '../sweep/enforcement.ts';
import type { Payment } from './coin-selection.ts';
import type { Movement } from './history.ts';
import type { Outpoint, Replaceable } from './records.ts';

/** The wallet's balance. Each unspent output counts in exactly one field. */
export interface WalletBalance {
  /** Coins in blocks that are free to spend. */
  readonly confirmedSat: Sat;
  readonly unconfirmedSat: Sat;
  /** Coins reserved for transactions in the making, with the change that these give back. */
  readonly reservedSat: Sat;
  /** Coins mined less than 100 blocks ago. */
  readonly immatureSat: Sat;
}

/** The amount that is kept for the fees of channels that end on chain. */
export interface FeeReserve {
  readonly neededSat: Sat;
  /** What the free confirmed coins can pay in fees now: see `worthForFees`. */
  readonly availableSat: Sat;
}

/** A transaction of the wallet that pays for another one by spending its output. */
export interface PayingChild {
  readonly txid: DisplayTxid;
  readonly feeSat: Sat;
  readonly weight: number;
}

export interface UnspentCoin {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly address: string;
  /** 0 while no block holds the transaction. */
  readonly confirmations: number;
  readonly reserved: boolean;
}

/** A signed transaction whose coins are reserved under `reference`. */
export interface FundedTransaction {
  readonly transaction: Transaction;
  readonly txid: DisplayTxid;
  /** The index of each requested output, in the order of the request. */
  readonly outputIndexes: readonly number[];
  readonly feeSat: Sat;
  readonly changeSat: Sat;
  /** The index of the change, if there is any. */
  readonly changeIndex: number | undefined;
  readonly reference: string;
}

export interface FundingRequest {
  readonly outputs: readonly Payment[];
  readonly feeratePerKw: number;
  /** The transaction funds a zero-conf channel, so it gets a coin with which a child can raise its fee. */
  readonly needsChange?: boolean;
  /** Names the reservation. No other present reservation may have the same name. */
  readonly reference: string;
}

export interface SendRequest {
  readonly address: string;
  /** `all` means every free confirmed coin that is worth its fee, minus the fee and the fee reserve. */
  readonly amountSat: Sat | 'all';
  readonly feeratePerKw: number;
  readonly reference: string;
}

export interface MergeRequest {
  /** Only smaller coins are merged. By default their size does not matter. */
  readonly belowSat?: Sat | undefined;
  readonly feeratePerKw: number;
  readonly reference: string;
}

/** The only output of a merge is its change. */
export interface Merge extends FundedTransaction {
  /** So many more coins would have been merged, if one transaction had room for them. */
  readonly numLeft: number;
}

/** A full transaction and its fee. */
export interface PaidTransaction {
  readonly transaction: Transaction;
  readonly feeSat: Sat;
}

/** A deadline depends on the transaction whose fee is raised. The bump may use the whole reserve, up to its budget. */
export interface Urgency {
  readonly budgetSat: Sat;
}

/** A transaction of the wallet that waits for a block, together with its unconfirmed ancestors. */
export interface WaitingPackage {
  readonly weight: number;
  readonly feeSat: Sat;
  /** Miners get this feerate for the transaction, with the help of its best descendant. */
  readonly feeratePerKw: number;
  readonly numAncestors: number;
  /** These of its unconfirmed ancestors have none themselves. */
  readonly firstAncestors: readonly DisplayTxid[];
}

/** The recorded transaction that raises another one's fee, ready to be broadcast. */
export interface FeeBump {
  /**
   * `replacement`: it replaces `bumpedTxid` (BIP 125). `child`: it spends the change of `bumpedTxid` and pays for both.
   */
  readonly kind: 'replacement' | 'child';
  /** The transaction that the caller named, or the last of its descendants. */
  readonly bumpedTxid: DisplayTxid;
  readonly transaction: Transaction;
  readonly txid: DisplayTxid;
  readonly feeSat: Sat;
  /** The replaced transaction, so that the replacement can be undone. */
  readonly replaced: { readonly transaction: Transaction; readonly replaceable: Replaceable } | undefined;
}

export interface WalletOptions {
  readonly database: Database;
  readonly signer: OnchainSigner;
  /** The chain's name, in bitcoind's words. */
  readonly network: string;
  /** The number of addresses that are watched on each chain beyond those given out (BIP44: 20). */
  readonly gapLimit?: number;
  /** The amount that payments leave for the fees of channels. The default is 0. */
  readonly reserveSat?: () => Sat;
  /** Says what the HTLCs in flight need of the reserve. By default there are none. */
  readonly enforcement?: (heldSat?: HeldSat) => Enforcement;
  /** So many UTXOs can pay for a commitment of any of the node's channels: see `maxFeeInputs`. */
  readonly maxFeeInputs?: () => number;
  /** The txids of the node's own zero-conf fundings that wait for a block. By default there are none. */
  readonly zeroConfFundings?: () => readonly DisplayTxid[];
  /** A peer can still spend these UTXOs by a transaction that this node has signed. By default there are none. */
  readonly contestedUtxos?: () => readonly Outpoint[];
  /** The change that dual fundings make of reserved coins once a block holds them. The default is 0. */
  readonly awaitedChangeSat?: () => Sat;
  /** The feerate that the reserve is made for. The default is 0, at which every coin counts. */
  readonly reserveFeeratePerKw?: () => number;
  /**
   * The mutual closes of channels that wait for a block. They may pay this wallet, which cannot know their fees itself.
   */
  readonly waitingCloses?: () => readonly PaidTransaction[];
  readonly cold?: ColdWallet | undefined;
}

/** A transaction of the wallet in a block, with its outputs that pay the wallet. */
export interface BlockMovement extends Movement {
  readonly outputs: readonly { readonly outpoint: string; readonly address: string; readonly amountSat: Sat }[];
}

export type Withdrawal = Pick<FundedTransaction, 'transaction' | 'txid' | 'changeIndex' | 'outputIndexes'>;
