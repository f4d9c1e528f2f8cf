/**
 * Tests speak to a Lightning node of another implementation through this class, whichever it is. It uses the drivers of
 * mixed clusters, and each subclass adds what only tests need.
 */
import type {
  Channel,
  Driver,
  ForeignChain,
  Graph,
  Opening,
  Payment,
  Place,
} from '../../../src/devnet/cluster/foreign/driver.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { closingPeers } from '../channel/closing-peers.ts';
import type { ForeignProcess } from './foreign-process.ts';

export const START_TIMEOUT_MS = 240_000;
export const LIMITS = { maxFeeMsat: 100_000n, timeoutSeconds: 300 };

export interface ForeignChannel extends Channel {
  /** Whether payments may go over it now. */
  readonly isUsable: boolean;
}

export type ForeignPayment = Pick<Payment, 'status' | 'feeMsat' | 'failure'>;

/** What a program needs to start. */
export interface ForeignStart {
  readonly process: ForeignProcess;
  readonly chain: ForeignChain;
}

export abstract class ForeignNode {
  /** Its life: started, stopped, killed, and its data folder, which can be put back to an earlier state. */
  readonly process: ForeignProcess;
  /** `127.0.0.1:port`, where it speaks BOLT 8. */
  readonly address: string;
  nodeId = '';
  /** Whether it gets its money out of a channel that it knows from its backup alone. */
  readonly isPaidOnceRestored: boolean = true;
  /** Whether it passes on the channel_update that an LDK peer sends once. LDK routes through no channel that lacks one. */
  readonly relaysFirstUpdate: boolean = true;
  /**
   * Whether the wallet counts the node's own output of the peer's commitment as a coin, without a transaction that
   * fetches it.
   */
  readonly hasToRemoteAsCoin: boolean = false;
  /** Whether its backup is a copy of its whole state, with which channels go on. */
  readonly hasWholeBackup: boolean = false;
  /** The simulated peer that has to come to the same closing fees, where the feerate of a test alone decides them. */
  readonly simulatedPeer?: keyof typeof closingPeers;
  protected readonly place: Place;
  protected readonly driver: Driver;

  protected constructor({ process, chain }: ForeignStart, port: number, driver: Driver) {
    this.process = process;
    this.address = `127.0.0.1:${port}`;
    this.place = { alias: process.name, dataDir: process.dataDir, port, chain };
    this.driver = driver;
  }

  /** Starts it with what its data folder holds; resolves once its API answers. */
  abstract start(): Promise<void>;
  /**
   * Starts the node, which has stopped, on an empty data folder with what its owner has kept for this: its seed and its
   * newest backup of the channels.
   */
  abstract restore(): Promise<void>;
  /** Makes an invoice with the node's default terms. The driver would ask for route hints. */
  abstract invoice(amountMsat: bigint): Promise<string>;
  /** Begins to pay, and resolves before the outcome is known. */
  abstract pay(bolt11: string, maxFeeMsat?: bigint): Promise<void>;
  /** A payment that failed always has a `failure`. */
  abstract payment(paymentHash: string): Promise<ForeignPayment>;
  /** Resolves when the node thinks this right, where it does not ask bitcoind whenever it needs a feerate. */
  takeFeerate?(satPerKw: number): Promise<void>;
  /** Resolves when it asks that peer for gossip, where it does not ask everybody. */
  hearGossipOf?(nodeId: string): Promise<void>;
  /** Proposes a simple close at a higher feerate, in the place of the one that waits. */
  raiseClose?(fundingOutpoint: string, satPerVbyte: number): Promise<void>;

  /** The block that it has worked through last. */
  async height(): Promise<number> {
    const { isSynced, blockHeight } = await this.driver.info();
    return isSynced ? blockHeight : 0;
  }

  newAddress(): Promise<string> {
    return this.driver.newAddress();
  }

  /** What its wallet has, in blocks and in the mempool. */
  async onchainSat(): Promise<bigint> {
    const { confirmedSat, unconfirmedSat } = await this.driver.onchain();
    return confirmedSat + unconfirmedSat;
  }

  /** Resolves when both have said `init`. */
  async connect(nodeId: string, address: string): Promise<void> {
    if (await this.isConnected(nodeId)) return;
    await this.driver.connect(nodeId, address);
    await waitUntil(`${this.process.name} is connected`, START_TIMEOUT_MS, async () =>
      (await this.isConnected(nodeId)) ? undefined : 'it is not',
    );
  }

  disconnect(nodeId: string): Promise<void> {
    return this.driver.disconnect(nodeId);
  }

  async isConnected(nodeId: string): Promise<boolean> {
    return (await this.driver.peers()).some((peer) => peer.nodeId === nodeId);
  }

  /** Resolves with the funding's txid once it is broadcast. */
  open(opening: Opening): Promise<string> {
    return this.driver.open(opening);
  }

  /** Those that are neither closed nor on their way there. */
  async channels(): Promise<readonly ForeignChannel[]> {
    return (await this.driver.channels())
      .filter(({ state }) => state === 'confirming' || state === 'normal')
      .map((channel) => ({ ...channel, isUsable: channel.state === 'normal' && channel.isOnline }));
  }

  /** Pays without an invoice, and gives the hash. */
  async keysend(nodeId: string, amountMsat: bigint): Promise<string> {
    return (await this.driver.keysend(nodeId, amountMsat, LIMITS)).paymentHash;
  }

  /** Begins a cooperative close, or with `force` publishes its commitment. */
  async close(fundingOutpoint: string, { force = false } = {}): Promise<void> {
    await this.driver.close(await this.channelAt(fundingOutpoint), { force });
  }

  /** Whether the node has nothing left to do or to wait for of a channel that has ended. */
  async isOver(fundingOutpoint: string): Promise<boolean> {
    return (await this.driver.channels()).every((channel) => channel.fundingOutpoint !== fundingOutpoint);
  }

  /** How many directions of that channel gossip has told it that can be used now. */
  async policiesOf(shortChannelId: string): Promise<number> {
    const edge = await this.edge(shortChannelId);
    return [edge?.policy1, edge?.policy2].filter((policy) => policy?.disabled === false).length;
  }

  /** Undefined until a node_announcement has told it. */
  async aliasOf(nodeId: string): Promise<string | undefined> {
    return (await this.driver.graph()).nodes.find((node) => node.nodeId === nodeId)?.alias;
  }

  protected async edge(shortChannelId: string): Promise<Graph['channels'][number] | undefined> {
    return (await this.driver.graph()).channels.find((edge) => edge.shortChannelId === shortChannelId);
  }

  protected async channelAt(fundingOutpoint: string): Promise<Channel> {
    const found = (await this.driver.channels()).find((channel) => channel.fundingOutpoint === fundingOutpoint);
    if (found === undefined) throw new Error(`${this.process.name} has no channel ${fundingOutpoint}`);
    return found;
  }

  /** Resolves once the process answers. `prepare` runs before each try. */
  protected async untilUp(prepare?: () => Promise<void>): Promise<void> {
    await waitUntil(`${this.process.name} answers`, START_TIMEOUT_MS, async () => {
      this.process.assertRunning();
      await prepare?.();
      return this.driver.info().then(({ nodeId }) => void (this.nodeId = nodeId), String);
    });
  }
}
