/** Runs the node `alice` of a simulated mesh on several machines, which share a log. */
import { hexOf } from '../../../protocols/hex.ts';
import { imageOf, restoreImage } from '../../../src/adapters/sqlite/database-image.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import type { Clock } from '../../../src/common/runtime/clock.ts';
import { Gate } from '../../../src/common/runtime/gate.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { versionProblem } from '../../../src/daemon/failover/start-failover.ts';
import { faultsOf } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import type { NodeApi } from '../../../src/features/all/contract.ts';
import { digestOf } from '../../../src/features/failover/dump.ts';
import { Failover } from '../../../src/features/failover/failover.ts';
import type { CopyFolder, Host } from '../../../src/features/failover/host.ts';
import type { LogStore } from '../../../src/features/failover/log-store.ts';
import { moveToLog } from '../../../src/features/failover/move.ts';
import type { Lead } from '../../../src/features/failover/term.ts';
import { apiOfNode } from '../api/api-of.ts';
import { MemoryLog, unreachable } from './memory-log.ts';

export const LEASE_MS = 5_000;
const never = (): Promise<never> => new Promise(() => {});

export function memoryFolder(database?: Database): CopyFolder & { database: Database | undefined; restores: number } {
  const folder = {
    database,
    restores: 0,
    freeze() {
      const frozen = openDatabase({ path: ':memory:' });
      restoreImage(frozen, imageOf(folder.database!));
      return frozen;
    },
    scratch() {
      const scratch = openDatabase({ path: ':memory:' });
      const adopt = (): void => {
        folder.database = scratch;
        folder.restores += 1;
      };
      return { database: scratch, adopt, discard: () => scratch.close() };
    },
  };
  return folder;
}

/** The moments of an append with records, at which a machine can be killed. */
export type Moment = 'before the append' | 'before the answer' | 'before the release';

export class Machine {
  readonly name: string;
  /** This stands for the node's part of the process. */
  readonly program: MeshNode;
  folder = memoryFolder();
  failover!: Failover;
  loses: 'nothing' | 'answers' | 'all' = 'nothing';
  chainProblem: string | undefined;
  onMoment: (moment: Moment) => void = () => {};
  readonly #site: Machines;
  #life = { isAlive: false };
  #lives = 0;
  /** The timers that came due while the machine's clock stood still. */
  #stalled: (() => void)[] | undefined;

  constructor(site: Machines, name: string) {
    const { mesh } = site;
    this.#site = site;
    this.name = name;
    // The alarm is how a node should meet a log that may be old, and the tests ask for it where it matters.
    const problem = (what: string): void => (what.includes('state_unconfirmed') ? undefined : mesh.world.problem(what));
    // Peers reach the machine that began to listen last.
    const hub = {
      ...mesh.hub,
      network: (nodeId: string) => {
        mesh.hub.crash(nodeId);
        site.listener = this;
        return mesh.hub.network(nodeId);
      },
      crash: (nodeId: string) => (site.listener === this ? mesh.hub.crash(nodeId) : undefined),
    };
    this.program = new MeshNode('alice', { ...mesh.world, hub, problem }, mesh.random.fork(name), signerOf('alice'));
  }

  get isAlive(): boolean {
    return this.#life.isAlive;
  }

  get role(): string {
    return this.isAlive ? this.failover.role : 'dead';
  }

  get api(): NodeApi {
    return apiOfNode(this.program.node);
  }

  start(): this {
    const life = (this.#life = { isAlive: true });
    const fitness = { versionProblem, chainProblem: async () => this.chainProblem };
    const failover = (this.failover = new Failover(this.host(life), (lead) => this.#runNode(lead, life), fitness));
    failover.run(new AbortController().signal).catch((error: Error) => {
      if (life.isAlive) this.#site.mesh.problems.push(`${this.name} ends: ${error.stack}`);
    });
    return this;
  }

  kill({ losesDisk = false } = {}): void {
    this.#life.isAlive = false;
    this.#stalled = undefined;
    this.onMoment = () => {};
    this.program.crash();
    if (!losesDisk) return;
    this.folder = memoryFolder();
    this.program.backup = undefined;
  }

  /** Stops the machine's view of the log and of time, while its node runs on. That is worse than SIGSTOP. */
  stall(): void {
    this.#stalled ??= [];
  }

  wake(): void {
    const due = this.#stalled ?? [];
    this.#stalled = undefined;
    for (const run of due) run();
  }

  /** Returns what a process of this machine has of the world. */
  host(life = { isAlive: true }): Host {
    const { mesh, log, snapshotAfterBytes } = this.#site;
    const { folder, program } = this;
    const random = mesh.random.fork(`${this.name} ${(this.#lives += 1)}`);
    const clock: Clock = {
      now: () => mesh.clock.now(),
      setTimer(delayMs, callback) {
        return mesh.clock.forWaiting.setTimer(delayMs, () => whenAwake(() => life.isAlive && callback()));
      },
    };
    const whenAwake = (run: () => unknown): unknown => (this.#stalled === undefined ? run() : this.#stalled.push(run));
    const wait = (delayMs: number) => new Promise<void>((resolve) => clock.setTimer(delayMs, resolve));
    const timeout = (): Promise<never> => wait(LEASE_MS).then(() => Promise.reject(unreachable('timeout')));
    const call = async (method: keyof LogStore, input: unknown[]): Promise<unknown> => {
      const hasRecords = method === 'append' && (input[0] as { records: unknown[] }).records.length > 0;
      const pass = async (moment: Moment): Promise<void> => {
        if (hasRecords) this.onMoment(moment);
        if (!life.isAlive) await never();
      };
      await wait(random.between(1, 10));
      await pass('before the append');
      if (this.loses === 'all') return timeout();
      if (log.isDown) throw unreachable('connection refused');
      const answer = await (log[method] as (...input: unknown[]) => Promise<unknown>)(...input);
      await pass('before the answer');
      if (this.loses !== 'nothing') return timeout();
      await wait(random.between(1, 10));
      await pass('before the release');
      return answer;
    };
    const note = (fields: unknown, message?: string): void => mesh.trace(() => `${this.name}: ${message ?? fields}`);
    return {
      name: this.name,
      store: new Proxy(log, {
        get:
          (_, method: keyof LogStore) =>
          (...input: unknown[]) =>
            call(method, input),
      }),
      folder: {
        get database() {
          return folder.database;
        },
        freeze: () => folder.freeze(),
        scratch() {
          const scratch = folder.scratch();
          const adopt = (): void => {
            if (!life.isAlive) return;
            // A daemon sets its channel backup aside as well.
            program.backup = undefined;
            scratch.adopt();
          };
          return { ...scratch, adopt };
        },
      },
      clock,
      cipher: signerOf('alice').log,
      randomBytes: (size) => random.bytes(size),
      logger: { debug: note, info: note, warn: note, error: note } as unknown as Host['logger'],
      leaseMs: LEASE_MS,
      snapshotAfterBytes,
    };
  }

  async #runNode({ database, gate, signal }: Lead, life: { isAlive: boolean }): Promise<void> {
    const { program } = this;
    program.database = database;
    program.options = { ...this.#site.optionsOf(this), gate: this.#site.hasGate ? gate : new Gate() };
    program.start();
    await new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => resolve());
      // The node's process may end at any of its effects, and the machine's process is the same one.
      program.endListeners.add(() => (signal.aborted || !life.isAlive ? undefined : this.kill()));
    });
    if (!life.isAlive) await never();
    await program.stop();
  }
}

/** Bob and Carol each have a channel with Alice, so she pays, is paid, and forwards. */
export class Machines {
  readonly mesh: Mesh;
  readonly log: MemoryLog;
  readonly all: Machine[] = [];
  listener: Machine | undefined;
  /** Without the gate, outputs leave at once. The tests must fail then. */
  hasGate = true;
  snapshotAfterBytes = 2_000_000;
  /** A machine's node has these options in place of the simulation's. */
  optionsOf: (machine: Machine) => MeshNode['options'] = () => ({});
  /** Somebody was told that these payments succeeded. */
  readonly told = new Set<string>();
  /** Alice's API gave out these invoices. */
  readonly #issued = new Set<string>();
  #isBusy = false;

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.log = new MemoryLog(() => mesh.clock.now());
  }

  /** Moves Alice to the log, and starts that many machines. */
  static async create(seed: string, count = 2, change: (site: Machines) => void = () => {}): Promise<Machines> {
    const mesh = await Mesh.create({ seed, nodes: ['alice', 'bob', 'carol'], chainBackend: 'bitcoind' });
    const [alone, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
    for (const peer of [bob, carol])
      await mesh.outcome(mesh.openChannel(alone, peer, 2_000_000n, { pushMsat: 10n ** 9n }));
    await mesh.mine(6);
    await mesh.settle();
    await mesh.outcome(alone.stop());
    const site = new Machines(mesh);
    change(site);
    const first = site.add();
    first.folder = memoryFolder(memoryFolder(alone.database).freeze());
    await mesh.outcome(moveToLog(first.host(), first.folder.database!));
    Object.defineProperty(mesh, 'nodes', { get: () => [(site.listener ?? first).program, bob, carol] });
    first.start();
    await site.untilLeader();
    while (site.all.length < count) site.add().start();
    await site.untilWitnessed();
    return site;
  }

  add(): Machine {
    const machine = new Machine(this, `machine ${this.all.length + 1}`);
    this.all.push(machine);
    return machine;
  }

  get leader(): Machine | undefined {
    const { listener } = this;
    return listener?.role === 'leader' && listener.program.isReady ? listener : undefined;
  }

  get standbys(): Machine[] {
    return this.all.filter(({ role }) => role === 'standby');
  }

  async untilLeader(but?: Machine): Promise<Machine> {
    await this.mesh.until('a machine leads', () => this.leader !== undefined && this.leader !== but);
    return this.leader!;
  }

  /** Waits until each living machine leads, or has seen the leader write. */
  async untilWitnessed(): Promise<void> {
    await this.untilLeader();
    await this.mesh.until('all follow', () => this.all.every(({ role }) => !['paused', 'refusing'].includes(role)));
    await this.mesh.runFor(2_500);
  }

  /** Begins a payment every `everyMs`, between any two of the three nodes and through their APIs. */
  startTraffic(everyMs = 150): void {
    const { mesh } = this;
    const random = mesh.random.fork('traffic');
    const pay = async (): Promise<void> => {
      const [payer, payee] = random.shuffled(mesh.nodes) as [MeshNode, MeshNode];
      const amountMsat = random.pick([1_000n, 21_000n, 700_000n]);
      if (!payer.isReady || !payee.isReady) return;
      const { invoice, paymentHash } = await apiOfNode(payee.node).invoice({ amountMsat, description: 'load' });
      if (payee.name === 'alice') this.#issued.add(paymentHash);
      const { node } = payer;
      const unsubscribe = node.options.events.subscribe((event) => {
        if (event.type !== 'payment' || event.paymentHash !== paymentHash || event.status === 'inFlight') return;
        if (event.status === 'succeeded' && payer.isUp) this.told.add(paymentHash);
        unsubscribe();
      });
      await apiOfNode(node).pay({ invoice, timeoutSeconds: 5 });
    };
    const next = (): void => {
      if (!this.#isBusy) return;
      pay().catch(() => {});
      mesh.clock.forWaiting.setTimer(random.between(1, 2 * everyMs), next);
    };
    this.#isBusy = true;
    next();
  }

  stopTraffic(): void {
    this.#isBusy = false;
  }

  async paymentsGoOn(count = 4): Promise<void> {
    const wanted = this.told.size + count;
    await this.mesh.until('payments go on', () => this.told.size >= wanted || this.mesh.problems.length > 0);
  }

  /** Lets everything end, and returns what is wrong: with money, payments, channels, answers or the standbys' tables. */
  async faults(channels = 2): Promise<string[]> {
    const { mesh } = this;
    this.stopTraffic();
    if (mesh.problems.length > 0) return mesh.problems;
    await this.untilWitnessed();
    await mesh.settle();
    const faults = faultsOf(mesh);
    const [alice] = mesh.nodes as [MeshNode];
    const open = [...alice.node.channels.all()].filter(({ isUsable }) => isUsable);
    if (open.length !== channels) faults.push(`${open.length} channels are usable`);
    const hashes = (node: MeshNode, sql: string): string[] =>
      node.database.all<{ payment_hash: Uint8Array }>(sql).map(({ payment_hash: hash }) => hexOf(hash));
    const paid = new Set(
      mesh.nodes.flatMap((node) => hashes(node, "SELECT * FROM payments WHERE state = 'succeeded'")),
    );
    const known = new Set(hashes(alice, 'SELECT payment_hash FROM invoices'));
    for (const hash of this.told) if (!paid.has(hash)) faults.push(`the success of ${hash} is forgotten`);
    for (const hash of this.#issued) if (!known.has(hash)) faults.push(`the invoice ${hash} is forgotten`);
    const living = this.all.filter(({ isAlive }) => isAlive);
    await mesh.until('all are level', () => new Set(living.map(({ failover }) => failover.status.position)).size === 1);
    const digests = await Promise.all(living.map(({ folder }) => digestOf(folder.freeze())));
    if (new Set(digests).size > 1) faults.push('the tables of the machines differ');
    return faults;
  }

  end(): void {
    for (const machine of this.all) machine.kill();
    this.mesh.end();
  }
}
