import type { Transaction } from 'bitcoinjs-lib';
import { defaultPolicy, type ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../../../protocols/wire/messages.ts';
import { loadScriptVerifier } from '../../../adapters/bitcore/load-verifier.ts';
import { packageVersion } from '../../../adapters/process/version.ts';
import { imageOf } from '../../../adapters/sqlite/database-image.ts';
import { EventHub } from '../../../api/events.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import type { Database } from '../../../common/storage/database.ts';
import { createNode, type Node, type NodeOptions } from '../../../features/all/node.ts';
import type { Recovery } from '../../../lightning/backup/backups.ts';
import { UnverifiedStore } from '../../../lightning/channels/unverified-store.ts';
import type { SignatureChecker } from '../../../lightning/gossip/verify/signature-checker.ts';
import type { Network } from '../../../lightning/network/network.ts';
import type { ChosenPolicy } from '../../../lightning/policies/forwarding-policies.ts';
import type { StreamMargins } from '../../../lightning/streams/margins.ts';
import type { MemoryHub } from '../network/memory-network.ts';
import type { Seeded } from '../seeded.ts';
import { Conduct } from './conduct.ts';
import type { DatabaseLoans } from './databases.ts';
import { SeenIndexes } from './invariants/indexes.ts';
import type { MeshProcess } from './process.ts';
import { MeshProgram, type Launched, type ProgramWorld } from './program.ts';
import { signerOf } from './signers.ts';

const VERSION = packageVersion();

/** All nodes of a mesh share these. */
export interface MeshWorld extends ProgramWorld {
  readonly hub: MemoryHub;
  readonly databases: DatabaseLoans;
  readonly signatures: SignatureChecker;
  /** Returns a node's name, or the first digits of an id that no node of the mesh has. */
  readonly nameOf: (nodeId: NodeId) => string;
  readonly policyOf: (name: string) => Partial<ChannelPolicy>;
  readonly streamMargins: Partial<StreamMargins>;
  /** If true, a breach of the rules of `Conduct` is a problem. A test in which a node plays an attacker breaks them. */
  readonly watchesConduct: boolean;
}

/** These odd fees tell one hop from another, so that a wrong one does not cancel out. */
export const MESH_FORWARDING = { feeBaseMsat: 1_001, feeProportionalMillionths: 1_003, cltvExpiryDelta: 34 };
/** Fees that follow balances change often enough to be met with in a short life. */
export const MESH_FEE_UPDATE_RATE = { intervalMs: 60_000, burst: 2 };
/** One block is deep enough where nobody cheats; the rest is what a daemon has. */
export const MESH_POLICY = { ...defaultPolicy, minimumDepth: 1, reasonableDepth: 2, irrevocableDepth: 3 };

/** Simulates one node through all its processes. Its fields stand for the data folder and the settings. */
export class MeshNode extends MeshProgram<Node> {
  readonly nodeId: NodeId;
  /** All keys of the seed, even if the node's processes leave them to a validating signer. */
  readonly keys: Signer;
  /** The next process has these options in place of the simulation's. */
  options: Partial<NodeOptions> = {};
  /** The next process restores this. */
  recovery: Recovery | undefined;
  /** The next process asks this for forwarding, in place of `MESH_FORWARDING`. */
  forwarding: Partial<ChosenPolicy> = {};
  /** The next process takes zero-conf channels from these peers. */
  zeroConfPeers: readonly NodeId[] = [];
  /** The next process has this as `TowerClientOptions.minGainSat`. */
  towerMinGainSat = 0n;
  /** The next process does not offer option_simple_close. */
  legacyClose = false;
  /** The next process opens channels with zero-fee commitments. */
  opensZeroFee = false;
  /** Decides for each message that leaves whether it is lost. */
  loses: (type: string, to: NodeId) => boolean = () => false;
  validatingSigner: MeshProgram<unknown> | undefined;
  /** Changes the options of each process last. `MeshSigner` uses it to take the node's keys away. */
  adapt: (options: NodeOptions, process: MeshProcess) => NodeOptions = (options) => options;
  readonly #world: MeshWorld;
  #database: Database | undefined;
  #backup: string | (() => string) | undefined;
  #conduct: Conduct | undefined;
  #indexes = new SeenIndexes();
  /** The last process has ended in order. */
  #hasStopped = true;

  constructor(name: string, world: MeshWorld, random: Seeded, signer = signerOf(name)) {
    super(name, world, random);
    this.#world = world;
    this.keys = signer;
    this.nodeId = hexOf(this.keys.node.nodeId);
  }

  get database(): Database {
    return (this.#database ??= this.#world.databases.take());
  }

  /** The next process finds this database in its data folder. */
  set database(database: Database) {
    this.#database = database;
    this.#indexes = new SeenIndexes();
  }

  /** This text stands for the channel backup in the data folder. */
  get backup(): string | undefined {
    return typeof this.#backup === 'function' ? (this.#backup = this.#backup()) : this.#backup;
  }

  set backup(text: string | undefined) {
    this.#backup = text;
  }

  /** Returns the node of the present process. Throws while the node is down. */
  get node(): Node {
    return this.running;
  }

  get tipHash(): string | undefined {
    return this.node.feed.tip?.hash;
  }

  /** Empties the data folder, all but the seed. The node must be down. */
  loseData(): void {
    this.#database = undefined;
    this.#indexes = new SeenIndexes();
    this.#hasStopped = true;
    this.backup = undefined;
  }

  /** Returns a copy of the database as it is now, which a test may put back later. */
  copyDatabase(): Database {
    return this.#world.databases.take(imageOf(this.database));
  }

  /** Returns what has been wrong with the indexes of invoices and payments, now or at any start. */
  indexFaults(): string[] {
    return this.#indexes.look(this.node.options.database).map((fault) => `${this.name}: ${fault}`);
  }

  protected launch(process: MeshProcess): Launched<Node> {
    if (this.#world.watchesConduct) this.#conduct = new Conduct(this, this.#world);
    // A simulated crash is that of the whole machine, which a daemon cannot tell from the start of a snapshot.
    if (!this.#hasStopped && this.options.database === undefined)
      new UnverifiedStore(this.database).markAllUnverified('unconfirmed');
    this.#hasStopped = false;
    const node = this.#make(process);
    if (this.#world.isStrict) this.#indexes.look(node.options.database);
    // The sockets to Nostr relays are real, and must end with the simulated process.
    this.endListeners.add(() => node.features.nwc.stop());
    this.endListeners.add(() => node.features.lnurl.zaps.stop());
    return {
      running: node,
      start: () => node.start(),
      stop: () => node.stop().then(() => void (this.#hasStopped = process.isAlive)),
    };
  }

  protected override ended(): void {
    this.#world.hub.crash(this.nodeId);
  }

  protected override answered(transactions: readonly Transaction[], answer: string): void {
    this.#conduct?.broadcast(transactions, answer);
  }

  #make(process: MeshProcess): Node {
    const { hub, towers, signatures, problem, isStrict } = this.#world;
    const { name } = this;
    const database = this.#databaseIn(process);
    const options: NodeOptions = {
      version: VERSION,
      loadScriptVerifier,
      ...this.surroundings(process),
      database,
      signer: this.keys,
      chain: this.chainOf(process, database, (reason) => node.chainAlarms.away(reason?.message)),
      hasClusterMempool: () => this.#world.chain.embedded.mempool.kind === 'cluster',
      chainName: 'regtest',
      chainHash: Buffer.from(CHAIN_HASHES.regtest, 'hex'),
      network: process.network(this.#traced(hub.network(this.nodeId))),
      towerTransport: towers.transport(process),
      towerMinGainSat: this.towerMinGainSat,
      signatures,
      events: new EventHub((error) => problem(`${name}: a listener threw ${String(error)}`)),
      channelPolicy: { ...MESH_POLICY, ...this.#world.policyOf(name) },
      fitsHtlcsToWallet: this.#world.policyOf(name).maxAcceptedHtlcs === undefined,
      zeroConfPeers: this.zeroConfPeers,
      legacyClose: this.legacyClose,
      opensZeroFee: this.opensZeroFee,
      streamMargins: this.#world.streamMargins,
      forwardingPolicy: { ...MESH_FORWARDING, ...this.forwarding },
      feeUpdateRate: MESH_FEE_UPDATE_RATE,
      // Checkpoints come often, so that a short life checks many against the journal before them.
      journalLimits: { checkpointEntries: 12, keepEntries: 0 },
      profile: { alias: name, rgbColor: Uint8Array.of(1, 2, 3), announce: [] },
      addressGap: 4,
      backupFile: {
        read: () => this.backup,
        // An app's test reads few of the backups, so its mesh encodes only those.
        write: (encode) => void (this.#backup = isStrict ? encode() : encode),
        setAside: () => 'aside',
      },
      ...(this.recovery && { recovery: this.recovery }),
      ...this.options,
    };
    const node: Node = createNode(this.adapt(options, process));
    process.muteWrites(node.database);
    return node;
  }

  #databaseIn(process: MeshProcess): Database {
    const { database } = this;
    const migrate: Database['migrate'] = (component, migrations) => {
      if (!this.#world.databases.hasMigrated(database, component, migrations)) database.migrate(component, migrations);
    };
    return Object.assign(process.database(database), { migrate });
  }

  #traced(network: Network): Network {
    const { trace, problem, isStrict, nameOf } = this.#world;
    const send = (nodeId: NodeId, messages: readonly Uint8Array[]): void => {
      const leaving = messages
        .filter((message) => this.#conduct?.admits(typeOf(message), message, nodeId) ?? true)
        .filter((message) => !this.loses(typeOf(message), nodeId));
      for (const message of leaving) {
        const type = typeOf(message);
        trace(() => `${this.name} sends ${type} to ${nameOf(nodeId)}`);
        if (type !== 'error' && type !== 'warning') continue;
        const text = Buffer.from(message.subarray(36)).toString();
        const line = `${this.name} sends ${type} to ${nameOf(nodeId)}: ${text}`;
        // A peer that was offline while its channel closed still asks for that channel.
        if (isStrict && text !== 'unknown channel') problem(line);
        else trace(() => line);
      }
      if (leaving.length > 0) network.send(nodeId, leaving);
    };
    return new Proxy(network, { get: (target, key) => (key === 'send' ? send : bound(target, key)) });
  }
}

const names = new Map(Object.entries(MESSAGE_TYPE_NUMBERS).map(([name, number]) => [number, name]));

export const typeOf = (message: Uint8Array): string => {
  const number = ((message[0] ?? 0) << 8) | (message[1] ?? 0);
  return names.get(number) ?? String(number);
};

function bound(target: object, key: string | symbol): unknown {
  const value: unknown = Reflect.get(target, key, target);
  return typeof value === 'function' ? value.bind(target) : value;
}
