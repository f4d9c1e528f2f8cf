import type { Transaction } from 'bitcoinjs-lib';
import { pino } from 'pino';
import { decodeOwnMessage, encodeOwnMessage, type OwnMessage } from '../../../protocols/watchtower/own-messages.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import type { Chain, ChainEvent } from '../../../src/bitcoin/chain/chain.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import type { Invitation } from '../../../src/features/tower/invitations.ts';
import { Tower } from '../../../src/features/tower/tower.ts';
import type { ListenOptions, TowerTransport } from '../../../src/lightning/network/tower-transport.ts';
import { REGTEST_CHAIN_HASH } from '../channel/pair.ts';

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A connection to a bare tower. The test is the node. */
export interface BareClient {
  /** Sends messages one after the other, and returns the answers. */
  say(...messages: readonly (OwnMessage | Uint8Array)[]): Promise<OwnMessage[]>;
  readonly isClosed: boolean;
}

/** A whole tower without a chain or a network around it: the test makes its blocks, which may hold anything. */
export class BareTower {
  readonly clock = new VirtualClock(1_000_000);
  readonly database: Database;
  readonly tower: Tower;
  readonly fatal: unknown[] = [];
  #broadcasts: Transaction[] = [];
  #height = 500;
  #listening!: ListenOptions<Invitation>;
  #tell!: (event: ChainEvent) => Promise<void>;

  private constructor(database: Database) {
    const random = new Seeded('bare tower');
    const chain: Pick<Chain, 'tip' | 'follow' | 'broadcast' | 'feeratePerKw'> = {
      tip: async () => this.#ref(this.#height),
      follow: (_from, onEvent, _onError, onCaughtUp) => {
        this.#tell = (event) => onEvent(event).then(onCaughtUp);
        onCaughtUp?.();
        return () => {};
      },
      broadcast: async (transaction) => void this.#broadcasts.push(transaction),
      feeratePerKw: async () => 253,
    };
    const transport: Pick<TowerTransport, 'listen'> = {
      listen: async (address, options) => {
        this.#listening = options as never;
        return { address, close: async () => {} };
      },
    };
    this.database = database;
    this.tower = new Tower({
      database,
      chain: chain as Chain,
      chainHash: REGTEST_CHAIN_HASH,
      transport: transport as TowerTransport,
      listen: { type: 'dns', host: 'attic', port: 9911 },
      clock: this.clock,
      randomBytes: (size) => random.bytes(size),
      logger: pino({ level: 'silent' }),
      alarms: { raise() {}, clear() {} },
      irrevocableDepth: 100,
      schedule: queueMicrotask,
      onFatal: (error) => void this.fatal.push(error),
    });
  }

  static async start(database = openDatabase({ path: ':memory:' })): Promise<BareTower> {
    const bare = new BareTower(database);
    await bare.tower.start();
    bare.tower.invitations.add('own', true);
    return bare;
  }

  /** Connects as the node with this key, which has not said `hello` yet. */
  connect(clientKey: Uint8Array): BareClient {
    let answers: OwnMessage[] = [];
    let isClosed = false;
    const connection = {
      send: (messages: readonly Uint8Array[]) => void (isClosed || answers.push(...messages.map(decodeOwnMessage))),
      close: async () => void (isClosed = true),
    };
    const { onMessage } = this.#listening.onConnection(connection, this.tower.invitations.find('own')!, clientKey);
    return {
      async say(...messages) {
        answers = [];
        for (const message of messages)
          if (!isClosed) await onMessage(message instanceof Uint8Array ? message : encodeOwnMessage(message));
        await settled();
        return answers;
      },
      get isClosed() {
        return isClosed;
      },
    };
  }

  async greeted(clientKey: Uint8Array): Promise<BareClient> {
    const client = this.connect(clientKey);
    await client.say({ type: 'hello', chainHash: REGTEST_CHAIN_HASH, alias: new Uint8Array() });
    return client;
  }

  /** A block holds these transactions. Returns what the tower broadcasts then. */
  async block(transactions: readonly Transaction[]): Promise<Transaction[]> {
    this.#broadcasts = [];
    const block = { ...this.#ref(++this.#height), previousHash: '', transactions };
    await this.#tell({ type: 'blockConnected', block });
    await settled();
    return this.#broadcasts;
  }

  async unblock(): Promise<void> {
    await this.#tell({ type: 'blockDisconnected', block: this.#ref(this.#height), below: this.#ref(--this.#height) });
    await settled();
  }

  #ref(height: number) {
    return { height, hash: `block ${height}` };
  }
}
