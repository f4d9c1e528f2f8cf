/** Tests speak to a Lightning node of another implementation through this interface, whichever it is. */
import type { closingPeers } from '../channel/closing-peers.ts';
import type { ForeignProcess } from './foreign-process.ts';

export interface ForeignOpen {
  readonly nodeId: string;
  readonly fundingSat: bigint;
  readonly pushMsat: bigint;
}

export interface ForeignChannel {
  readonly nodeId: string;
  /** `txid:index`, as Runnel writes it. */
  readonly fundingOutpoint: string;
  /** Whether payments may go over it now. */
  readonly isUsable: boolean;
  /** In both directions. */
  readonly numHtlcs: number;
  /**
   * The balance of the side that did not open the channel, in whole satoshis. The opener has the rest, and pays the
   * commitment's fee of it.
   */
  readonly accepterSat: bigint;
}

export interface ForeignPayment {
  readonly status: 'inFlight' | 'succeeded' | 'failed';
  readonly feeMsat: bigint;
  /** What the node says of a payment that failed. */
  readonly failure?: string;
}

export interface PayOptions {
  readonly maxFeeMsat?: bigint;
}

export interface ForeignNode {
  /** Its life: started, stopped, killed, and its data folder, which can be put back to an earlier state. */
  readonly process: ForeignProcess;
  readonly nodeId: string;
  /** `127.0.0.1:port`, where it speaks BOLT 8. */
  readonly address: string;
  /** Whether it gets its money out of a channel that it knows from its backup alone. */
  readonly isPaidOnceRestored: boolean;
  /** Whether it passes on the channel_update that an LDK peer sends once. LDK routes through no channel that lacks one. */
  readonly relaysFirstUpdate: boolean;
  /**
   * Whether the wallet counts the node's own output of the peer's commitment as a coin, without a transaction that
   * fetches it.
   */
  readonly hasToRemoteAsCoin: boolean;
  /** Whether its backup is a copy of its whole state, with which channels go on. */
  readonly hasWholeBackup: boolean;
  /** The simulated peer that has to come to the same closing fees, where the feerate of a test alone decides them. */
  readonly simulatedPeer?: keyof typeof closingPeers;
  /** Starts it with what its data folder holds; resolves once its API answers. */
  start(): Promise<void>;
  /** Resolves when the node thinks this right, where it does not ask bitcoind whenever it needs a feerate. */
  takeFeerate?(satPerKw: number): Promise<void>;
  /** Resolves when it asks that peer for gossip, where it does not ask everybody. */
  hearGossipOf?(nodeId: string): Promise<void>;
  /** The block that it has worked through last. */
  height(): Promise<number>;
  newAddress(): Promise<string>;
  /** What its wallet has, in blocks and in the mempool. */
  onchainSat(): Promise<bigint>;
  /** Resolves when both have said `init`. */
  connect(nodeId: string, address: string): Promise<void>;
  disconnect(nodeId: string): Promise<void>;
  isConnected(nodeId: string): Promise<boolean>;
  /** Opens an announced channel; resolves with the funding's txid once it is broadcast. */
  open(options: ForeignOpen): Promise<string>;
  /** Those that are neither closed nor on their way there. */
  channels(): Promise<readonly ForeignChannel[]>;
  invoice(amountMsat: bigint): Promise<string>;
  /** Begins to pay, and resolves before the outcome is known. */
  pay(bolt11: string, options?: PayOptions): Promise<void>;
  payment(paymentHash: string): Promise<ForeignPayment>;
  /** Pays without an invoice, and gives the hash. */
  keysend(nodeId: string, amountMsat: bigint): Promise<string>;
  /** Begins a mutual close. */
  close(fundingOutpoint: string): Promise<void>;
  /** Proposes a simple close at a higher feerate, in the place of the one that waits. */
  raiseClose?(fundingOutpoint: string, satPerVbyte: number): Promise<void>;
  /** Publishes its commitment. */
  forceClose(fundingOutpoint: string): Promise<void>;
  /** Whether the node has nothing left to do or to wait for of a channel that has ended. */
  isOver(fundingOutpoint: string): Promise<boolean>;
  /**
   * Starts the node, which has stopped, on an empty data folder with what its owner has kept for this: its seed and its
   * newest backup of the channels.
   */
  restore(): Promise<void>;
  /**
   * How many directions of that channel, named as `block x transaction x output`, gossip has told it that can be used
   * now.
   */
  policiesOf(shortChannelId: string): Promise<number>;
  /** Undefined until a node_announcement has told it. */
  aliasOf(nodeId: string): Promise<string | undefined>;
}

/** What a program needs to start. */
export interface ForeignStart {
  readonly process: ForeignProcess;
  readonly chain: ForeignChain;
}

/** The bitcoind that all share, as a foreign program wants to be told of it. */
export interface ForeignChain {
  /** Of the relay that answers for fees. */
  readonly rpcPort: number;
  readonly cookieFile: string;
  readonly dataDir: string;
  /** The program that Core Lightning asks it through. */
  readonly bitcoinCli: string;
  /** Blocks and transactions are published at an address each. */
  readonly zmqBlock: string;
  readonly zmqTransaction: string;
}
