/** Plays the steps of one seed, brings the mesh to rest, and judges it. */
import { RunnelError } from '../../../../protocols/errors.ts';
import type { ChainBackend } from '../../cluster/choices.ts';
import { MeshError } from '../mesh-error.ts';
import { journalFaults, journalHashes } from '../simulated/invariants.ts';
import { ProcessEnded } from '../simulated/process.ts';
import { closeAlone, lastingBalanceFaults } from './aftermath.ts';
import type { Guidance } from './guided.ts';
import { kindOf, type Plan } from './plan.ts';
import type { Scenario } from './scenario.ts';
import { stageInProcess, stageOnProcesses, type RunningStage } from './stages.ts';
import { holdersOf, stepText, type Step } from './step.ts';
import { relieve } from './steps/node-faults.ts';
import { decide } from './steps/workload.ts';

export interface PlayOptions {
  /** Only the steps of these numbers are done, counted from 1. The pauses of the others still pass. */
  readonly only?: readonly number[] | undefined;
  readonly processes?: boolean | undefined;
  /** With `p2p`, the node of a scenario with a world of its own is a light node. */
  readonly chainBackend?: ChainBackend | undefined;
  /** A run that passes has a story only if this is set. */
  readonly tellsStory?: boolean;
  /** A world of its own then gives the audit files of its channels. */
  readonly givesAudits?: boolean;
  /** Called with the mesh before the first step. */
  readonly prepare?: (stage: RunningStage) => void;
  /** Called with the settled mesh, before it stops. */
  readonly inspect?: (stage: RunningStage) => unknown;
}

/** An outcome is plain data, so that no mesh outlives its run. */
export interface Outcome {
  readonly seed: number;
  /** Empty if the seed has passed. */
  readonly faults: readonly string[];
  readonly numSteps: number;
  readonly numPayments: number;
  readonly numPaid: number;
  readonly simulatedMs: number;
  /** The last hash of each journal, in one process. Two runs of one seed have the same. */
  readonly journals: readonly string[];
  /** The kinds of the steps that were left out because processes cannot do them. */
  readonly skipped: readonly string[];
  /** The documented bounds within which a node has lost money. */
  readonly tolerated?: readonly string[];
  /** How often each kind of move took effect, in a world that counts them. */
  readonly effects?: Readonly<Record<string, number>>;
  readonly guidance?: Guidance;
  /** The texts of audit files, by a name for each. */
  readonly audits?: Readonly<Record<string, string>>;
  readonly story: string;
}

const MAX_ROUNDS_TO_DECIDE = 30;
const ROUND_MS = 5_000;
const SETTLE_PERCENT = 70;
/** The mesh refuses with these codes what is wrong in a step itself. Such a step would do nothing in any seed. */
const MISTAKES: ReadonlySet<string> = new Set(['node_unknown', 'needs_one_process', 'invalid_duration']);

export async function play(scenario: Scenario, plan: Plan, options: PlayOptions = {}): Promise<Outcome> {
  if (scenario.world !== undefined) return scenario.world.play(plan.seed, options);
  const stage = await (options.processes === true ? stageOnProcesses(plan) : stageInProcess(scenario, plan));
  try {
    options.prepare?.(stage);
    return await new Run(scenario, plan, stage).play(options);
  } finally {
    await stage.mesh.stop();
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

class Run {
  readonly #scenario: Scenario;
  readonly #plan: Plan;
  readonly #stage: RunningStage;
  readonly #faults: string[] = [];
  readonly #skipped: string[] = [];
  #numSteps = 0;
  #isOver = false;

  constructor(scenario: Scenario, plan: Plan, stage: RunningStage) {
    this.#scenario = scenario;
    this.#plan = plan;
    this.#stage = stage;
  }

  async play({ only, tellsStory = false, inspect }: PlayOptions): Promise<Outcome> {
    const stage = this.#stage;
    const { seed, steps } = this.#plan;
    const startMs = stage.nowMs();
    let counts = { numPayments: 0, numPaid: 0 };
    let journals: string[] = [];
    try {
      const last = only === undefined ? steps.length : Math.max(0, ...only);
      for (const [index, step] of steps.slice(0, last).entries()) {
        if (this.#hasFailed) break;
        if (only?.includes(index + 1) ?? true) await this.#do(index + 1, step);
        await this.#pause(step.pauseMs);
      }
      if (!this.#hasFailed) await this.#bringToRest();
      if (this.#faults.length === 0) this.#faults.push(...(await stage.mesh.faults()));
      if (this.#faults.length === 0) {
        counts = { numPayments: await this.#count(), numPaid: await this.#count('succeeded') };
        journals = stage.host === undefined ? [] : journalHashes(stage.host.simulation);
        this.#faults.push(...this.#unmet(counts), ...(await this.#failedChecks()));
        await inspect?.(stage);
      }
    } catch (error) {
      this.#faults.push(...(stage.host?.simulation.problems ?? []), `the run was aborted: ${messageOf(error)}`);
    }
    this.#isOver = true;
    return {
      seed,
      faults: [...this.#faults],
      numSteps: this.#numSteps,
      ...counts,
      simulatedMs: stage.nowMs() - startMs,
      journals,
      skipped: this.#skipped,
      story: this.#faults.length > 0 || tellsStory ? stage.mesh.story() : '',
    };
  }

  get #hasFailed(): boolean {
    return this.#faults.length + (this.#stage.host?.simulation.problems.length ?? 0) > 0;
  }

  #pause(durationMs: number): Promise<void> {
    return this.#stage.host?.simulation.runFor(durationMs) ?? this.#stage.mesh.wait(durationMs);
  }

  async #do(number: number, step: Step): Promise<void> {
    const stage = this.#stage;
    const kind = kindOf(this.#scenario, step.kind);
    if (kind.needsOneProcess === true && stage.host === undefined) return void this.#skipped.push(step.kind);
    this.#numSteps += 1;
    stage.tell(`step ${number}: ${stepText(step)}`);
    const done = this.#attempt(`step ${number} (${step.kind})`, () => kind.run(stage, step.fields));
    // Processes take seconds for what is one moment in a simulation, such as a start.
    if (stage.host === undefined && kind.isUnattended !== true) await done;
  }

  /** A node may refuse what it is asked, or end before it answers. Any other error is a fault. */
  async #attempt(what: string, work: () => unknown): Promise<void> {
    try {
      await work();
    } catch (error) {
      // A step that still waits is refused when the mesh stops.
      if (this.#isOver) return;
      const isMistake = error instanceof MeshError && MISTAKES.has(error.code);
      const isRefusal = (error instanceof RunnelError && !isMistake) || error instanceof ProcessEnded;
      if (isRefusal) this.#stage.tell(`${what} was refused: ${messageOf(error)}`);
      else this.#faults.push(`${what} threw: ${messageOf(error)}`);
    }
  }

  /** Ends all faults. Held payments are decided before any block, which would bring them to their expiry. */
  async #bringToRest(): Promise<void> {
    const stage = this.#stage;
    const names = stage.mesh.nodes.map(({ name }) => name);
    const holders = holdersOf(this.#plan.steps);
    const simulation = stage.host?.simulation;
    simulation?.nodes.forEach(relieve);
    if (simulation && this.#scenario.expect.closesAlone)
      this.#faults.push(...(await closeAlone(stage.mesh, simulation, this.#scenario.finalityBlocks)));
    if (this.#hasFailed) return;
    simulation?.mend();
    if (stage.host === undefined) {
      await Promise.all(names.map((name) => stage.start(name)));
      await stage.mesh.heal();
    }
    for (let round = 0; round < MAX_ROUNDS_TO_DECIDE && !this.#hasFailed; round++) {
      await this.#pause(ROUND_MS);
      simulation?.mend();
      if (simulation && round === 0) this.#faults.push(...(await lastingBalanceFaults(simulation)));
      if ((await this.#count('inFlight').catch(() => 1)) === 0) break;
      for (const name of holders) void this.#attempt('a release', () => stage.mesh.release(name));
      for (const name of names) void this.#attempt('a decision', () => decide(stage, name, SETTLE_PERCENT));
    }
    if (!this.#hasFailed) await stage.mesh.settle();
  }

  async #count(status?: 'inFlight' | 'succeeded'): Promise<number> {
    let count = 0;
    for (const { name } of this.#stage.mesh.nodes)
      count += (await this.#stage.api(name).payments({ limit: 1, ...(status && { status }) })).total;
    return count;
  }

  #unmet({ numPayments, numPaid }: Pick<Outcome, 'numPayments' | 'numPaid'>): string[] {
    const { calm, paidPercent, auditEvery } = this.#scenario.expect;
    const simulation = this.#stage.host?.simulation;
    return [
      ...(numPaid * 100 < numPayments * paidPercent
        ? [`${numPaid} of ${numPayments} payments succeeded, expected ${paidPercent}%`]
        : []),
      ...(calm ? (simulation?.hardships ?? []) : []),
      ...(simulation && this.#plan.seed % auditEvery === 0 ? journalFaults(simulation) : []),
    ];
  }

  async #failedChecks(): Promise<string[]> {
    const faults: string[] = [];
    for (const [name, check] of Object.entries(this.#scenario.checks)) {
      const found: unknown = await (async () => check(this.#stage.mesh))().catch((error: unknown) => [
        messageOf(error),
      ]);
      // No compiler keeps a check in plain JavaScript from returning false, or a line without its list.
      const isFault = found === false || (typeof found === 'string' && found !== '');
      const lines: unknown[] = Array.isArray(found) ? found : isFault ? [found] : [];
      faults.push(...lines.map((line) => `${name}: ${String(line)}`));
    }
    return faults;
  }
}
