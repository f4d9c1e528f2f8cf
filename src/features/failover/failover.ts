import { createActor, type ActorRefFrom } from 'xstate';
import { roleMachine, type RoleEvent } from '../../../machines/failover/role.machine.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Database } from '../../common/storage/database.ts';
import { DISPUTED, hasLeft, MISSING, rolledBack } from './advice.ts';
import { Follower, type Refusal, type Standing } from './follower.ts';
import { unlessAborted, type Host } from './host.ts';
import { LogError, type Head, type LogView } from './log-store.ts';
import { Term, type RunNode } from './term.ts';
import type { WorkingCopy } from './working-copy.ts';

const LOOK_INTERVAL_MS = 100;
/** A machine that cannot use the log looks this often. */
const RETRY_INTERVAL_MS = 500;
const REPORT_INTERVAL_MS = 1_000;
const PROGRESS_INTERVAL_MS = 10_000;
/** A standby with such an id reports only while it could run the node. Those of earlier versions report regardless. */
const FIT = 'fit-';

export type Role = 'leader' | 'standby' | 'paused' | 'refusing';

/** The API describes these fields: see `failoverInfo`. */
export interface FailoverStatus {
  readonly role: Role;
  readonly name: string;
  readonly problem?: string | undefined;
  readonly leader?: string | undefined;
  readonly epoch: number;
  readonly position: number;
  readonly acknowledged: number;
  readonly lagRecords: number;
  readonly lagMs: number;
  readonly standbys: { readonly name: string; readonly lagRecords: number }[];
}

/** Tells whether this machine could run the node. */
export interface Fitness {
  /** Says so if a newer version has migrated these tables. */
  versionProblem(database: Database): string | undefined;
  /** Says so if this machine's chain backend cannot be used. */
  chainProblem(): Promise<string | undefined>;
}

/** Follows a node's log, and runs the node whenever this machine's chart lets it lead. */
export class Failover {
  readonly #host: Host;
  readonly #runNode: RunNode;
  readonly #fitness: Fitness;
  readonly #follower: Follower;
  readonly #chart: ActorRefFrom<typeof roleMachine>;
  readonly #id: string;
  #view: LogView | undefined;
  #term: Term | undefined;
  #problem: string | undefined = 'PostgreSQL has not answered yet';
  #levelAtMs: number;
  /** Undefined while the leader has no report of this machine. */
  #reportedAtMs: number | undefined;
  #notedAtMs = -Infinity;
  #toldAtMs = -Infinity;
  #onChange = (): void => {};

  constructor(host: Host, runNode: RunNode, fitness: Fitness) {
    this.#host = host;
    this.#runNode = runNode;
    this.#fitness = fitness;
    this.#follower = new Follower(host, (_, bytes, totalBytes) => this.#tellRestored(bytes, totalBytes));
    this.#chart = createActor(roleMachine, { input: { leaseMs: host.leaseMs } }).start();
    this.#id = FIT + hexOf(host.randomBytes(8));
    this.#levelAtMs = host.clock.now();
  }

  get role(): Role {
    const { value } = this.#chart.getSnapshot();
    return value === 'leading' ? 'leader' : value === 'paused' || value === 'refusing' ? value : 'standby';
  }

  /** Says that this machine's tables were damaged, and restored from the log. */
  get repaired(): string | undefined {
    return this.#follower.repaired;
  }

  get status(): FailoverStatus {
    const { name, clock } = this.#host;
    const { role } = this;
    const { head, standbys = [] } = this.#view ?? {};
    const behind = (position: number): number => Math.max(0, (head?.tip.position ?? 0) - position);
    const { copy } = this.#follower;
    const [position, acknowledged] = [copy?.tip.position ?? 0, copy?.acknowledged.position ?? 0];
    const lagMs = role === 'standby' && behind(position) === 0 ? 0 : Math.max(0, clock.now() - this.#levelAtMs);
    const isOther = role === 'standby' && head?.lease === 'held' && copy?.isWriter(head.writer) !== true;
    return {
      role,
      name,
      problem: this.#term?.problem ?? this.#problem,
      leader: role === 'leader' ? name : isOther ? head.leader : undefined,
      epoch: head?.epoch ?? 0,
      ...(this.#term?.lag ?? { position, acknowledged, lagRecords: behind(position), lagMs }),
      standbys: this.#others(role === 'leader' ? standbys : []).map((standby) => ({
        name: standby.name,
        lagRecords: behind(standby.position),
      })),
    };
  }

  /**
   * Calls `onChange` whenever `status` or `repaired` may have changed. Resolves after `signal` is aborted,
   * when the node has stopped. Rejects if the node or this machine's disk fails.
   */
  async run(signal: AbortSignal, onChange: () => void = () => {}): Promise<void> {
    this.#onChange = onChange;
    signal.addEventListener('abort', () => this.#term?.resign());
    try {
      while (!signal.aborted) {
        const delayMs = await this.#step(signal).catch((error: unknown) => {
          if (signal.aborted && error === signal.reason) return 0;
          if (!(error instanceof LogError)) throw error;
          return this.#wait('unusable', error.message);
        });
        if (delayMs > 0) await sleep(this.#host.clock, delayMs, signal);
      }
    } finally {
      this.#follower.stop();
    }
    if (this.role === 'standby') await this.#report(undefined).catch(() => {});
  }

  /** Stops the node here, and resolves with the name of the standby that has taken over. */
  async handOver(signal: AbortSignal): Promise<string> {
    const { store, clock, leaseMs } = this.#host;
    const { standbys, head: before } = await store.look();
    if (this.#others(standbys).length === 0 || this.#term === undefined) {
      throw new RunnelError(
        'no_standby',
        'no standby is ready to take over, so this daemon remains the leader: a standby needs this version of ' +
          'Runnel or a later one, and a chain backend that answers',
      );
    }
    this.#term.resign();
    for (let waitedMs = 0; waitedMs < 4 * leaseMs && !signal.aborted; waitedMs += LOOK_INTERVAL_MS) {
      await sleep(clock, LOOK_INTERVAL_MS, signal);
      const head = this.#view?.head;
      if (head === undefined || head.epoch === before?.epoch) continue;
      if (this.#follower.copy?.isWriter(head.writer) !== true) return head.leader;
      break;
    }
    throw new RunnelError('no_standby', 'no standby took over in time: `runnel getinfo` shows who leads now');
  }

  /** Looks at the log once and acts on it. Returns how long to wait then. */
  async #step(signal: AbortSignal): Promise<number> {
    const { store, clock } = this.#host;
    const view = (this.#view = await unlessAborted(store.look(), signal));
    const nowMs = clock.now();
    const { head, unsafe } = view;
    if (unsafe !== undefined) return this.#wait('unusable', unsafe);
    if (head === undefined) return this.#wait('distrusted', MISSING);
    if (head.lease === 'left') {
      // A backup may be from a time at which the node had left, and this machine has run it since.
      const rollback = this.#follower.copy && (await this.#follower.rollbackOf(this.#follower.copy, head));
      return this.#wait('distrusted', rollback ? rolledBack(rollback) : hasLeft(head));
    }
    const standing: Standing = await this.#follower.step(head, signal);
    if (typeof standing === 'object') return this.#refuse(standing, head, signal);
    const { copy } = this.#follower;
    const refusal = copy && (copy.has('disputed') ? DISPUTED : this.#fitness.versionProblem(copy.database));
    if (refusal !== undefined) {
      const delayMs = await this.#refuse({ refusal }, head, signal);
      return standing === 'behind' ? 0 : delayMs;
    }
    const isLevel = standing === 'level' && copy !== undefined;
    const own = copy?.isWriter(head.writer) === true ? (copy.hasLedIn(view.history) ? 'here' : 'moved') : undefined;
    // A last leader that nobody could replace waits for its chain with the node loaded, so that its API answers.
    const isAlone = own !== undefined && this.#others(view.standbys).length === 0;
    const problem = isAlone ? undefined : await unlessAborted(this.#fitness.chainProblem(), signal);
    const isFit = problem === undefined;
    const isDue = Math.abs(nowMs - (this.#reportedAtMs ?? -Infinity)) >= REPORT_INTERVAL_MS;
    // A server without its replica answers each look, so only an acknowledged write ends a pause.
    if (this.role === 'paused' || (own === undefined && isFit && isDue))
      await unlessAborted(this.#report(copy?.tip.position ?? 0), signal);
    if (!isFit && this.#reportedAtMs !== undefined) await unlessAborted(this.#report(undefined), signal);
    if (isLevel) this.#levelAtMs = nowMs;
    const [beat, isFree] = [`${head.epoch} ${head.beat}`, head.lease === 'free'];
    this.#send({ type: 'looked', nowMs, beat, serverRun: view.run, isLevel, isFit, isFree, own }, problem);
    if (copy !== undefined && this.#chart.getSnapshot().matches('claiming'))
      return this.#claim(copy, view, head, signal);
    return isLevel ? LOOK_INTERVAL_MS : 0;
  }

  async #claim(copy: WorkingCopy, view: LogView, seen: Head, signal: AbortSignal): Promise<number> {
    const { store, name, randomBytes, logger, clock } = this.#host;
    const { history } = view;
    const isDoubted = seen.isDoubted || this.#chart.getSnapshot().matches({ claiming: 'doubtful' });
    const writer = hexOf(randomBytes(16));
    copy.claiming(writer, seen.writer);
    if (!(await store.claim({ seen, history, writer, leader: name, lease: 'held', isDoubted }))) {
      this.#send({ type: 'outrun' });
      return LOOK_INTERVAL_MS;
    }
    copy.claimed(writer, history);
    this.#follower.stop();
    const epoch = seen.epoch + 1;
    const term = new Term(this.#host, copy, { epoch, writer, history, tip: seen.tip }, isDoubted);
    this.#term = term;
    this.#view = { ...view, head: { ...seen, epoch, writer, leader: name }, standbys: [] };
    this.#send({ type: 'claimed' });
    if (isDoubted)
      logger.warn('the log may be stale: no channel is force closed until its peer or you confirm its state');
    if (signal.aborted) term.resign();
    const problem = await term
      .run(this.#runNode, (next) => {
        this.#view = next;
        this.#onChange();
      })
      .finally(() => (this.#term = undefined));
    this.#levelAtMs = clock.now();
    if (problem !== undefined) this.#wait('unusable', problem);
    else if (!signal.aborted) this.#send({ type: 'handedOver' });
    return 0;
  }

  /** Returns the standbys that could take over. A leader's own last report as a standby may still show. */
  #others(standbys: LogView['standbys']): LogView['standbys'] {
    return standbys.filter(({ id }) => id !== this.#id && id.startsWith(FIT));
  }

  async #report(position: number | undefined): Promise<void> {
    const { store, name, clock } = this.#host;
    await store.report({ id: this.#id, name, position });
    this.#reportedAtMs = position === undefined ? undefined : clock.now();
  }

  /** Keeps this machine from leading, and all others too if it knows of a rollback. */
  async #refuse({ refusal, rollback }: Refusal, head: Head, signal: AbortSignal): Promise<number> {
    const { store, clock, leaseMs } = this.#host;
    const isNews = rollback !== undefined && rollback.position > (head.rollback?.position ?? 0);
    // A leader that has claimed the log since the last note needs a moment to append the lost records again.
    if (isNews && Math.abs(clock.now() - this.#notedAtMs) >= leaseMs / 2) {
      if (await unlessAborted(store.noteRollback(head, rollback), signal)) this.#notedAtMs = clock.now();
    }
    if (this.#reportedAtMs !== undefined) await unlessAborted(this.#report(undefined), signal);
    return this.#wait('distrusted', refusal);
  }

  #tellRestored(bytes: number, totalBytes = bytes): void {
    const { clock, logger } = this.#host;
    const [done, total] = [bytes, totalBytes].map((each) => Math.round(each / 1e6));
    const progress = `this machine restores the log's snapshot: ${done} of ${total} MB are done`;
    if (this.role !== 'standby') this.#problem = progress;
    if (done === total || Math.abs(clock.now() - this.#toldAtMs) < PROGRESS_INTERVAL_MS) return;
    this.#toldAtMs = clock.now();
    logger.info(progress);
  }

  #wait(type: 'unusable' | 'distrusted', problem: string): number {
    if (problem !== this.#problem) this.#host.logger.error({ alarm: 'log_unusable' }, problem);
    this.#problem = problem;
    this.#chart.send({ type });
    this.#onChange();
    return RETRY_INTERVAL_MS;
  }

  #send(event: RoleEvent, problem?: string): void {
    const { logger } = this.#host;
    const before = this.role;
    this.#chart.send(event);
    if (problem !== undefined && problem !== this.#problem) logger.error({ alarm: 'chain_away' }, problem);
    this.#problem = problem;
    const { role } = this;
    if (role !== before)
      logger.info({ epoch: this.#view?.head?.epoch }, `this daemon is ${role === 'leader' ? 'the' : 'a'} ${role} now`);
    this.#onChange();
  }
}
