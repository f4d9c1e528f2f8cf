import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { ClusterControl } from '../cluster/control/control.ts';
import type { Step } from './contract.ts';
import { MAX_STEPS, MAX_TIMERS } from './limits.ts';
import type { World } from './world.ts';

const CHECK_DIGITS = 6;

const digestOf = (facts: unknown): string =>
  hexOf(sha256(new TextEncoder().encode(JSON.stringify(facts)))).slice(0, CHECK_DIGITS);

/** Keeps the steps that lead to the present situation. Places are taken between two timers. */
export class Recorder {
  readonly #world: World;
  readonly #control: ClusterControl;
  readonly #onFull: () => void;
  readonly #steps: Step[] = [];
  /** The place to which the mesh has gone by itself after the last step. */
  #end: Step | undefined;
  #outcomes = '';
  #events = 0;
  #isFull = false;

  constructor(world: World, control: ClusterControl, onFull: () => void) {
    this.#world = world;
    this.#control = control;
    this.#onFull = onFull;
    control.subscribe((message) => (this.#events += Number('event' in message)));
  }

  get steps(): Step[] {
    return this.#end === undefined ? [...this.#steps] : [...this.#steps, this.#end];
  }

  /** Returns a digest of the situation. It leaves the time out, so it stays the same while the mesh rests. */
  check(): string {
    const { simulation, nodes, gate } = this.#world;
    const { links, lesson, traffic, chainRules } = this.#control.lastMesh;
    const journals = nodes.map(({ name, state, simulated }) => {
      const store = state === 'up' ? new ChannelStore(simulated.database) : undefined;
      return [name, store?.indexes('live').map((index) => store.journalHead(index)?.hash)];
    });
    const progress = [lesson?.state, lesson?.steps.length, traffic, this.#events, this.#outcomes];
    return digestOf([simulation.chain.tipHash, chainRules, journals, links, gate.shown, progress]);
  }

  add(step: Omit<Step, 'at'>): void {
    // One place stays free for the end.
    if (!this.#hasRoom(2)) return;
    this.#steps.push({ at: this.#world.timeline.position, ...step });
    this.#end = undefined;
  }

  /** Makes the status of a step's answer part of all later checks. */
  noteOutcome(status: number): void {
    this.#outcomes = digestOf([this.#outcomes, status]);
  }

  /** Lets the steps end here, if something has happened since their end. Returns whether it has. */
  markEnd(): boolean {
    if (this.#steps.length === 0) return false;
    const check = this.check();
    if (check === this.#end?.check || !this.#hasRoom(1)) return false;
    this.#end = { at: this.#world.timeline.position, check };
    return true;
  }

  #hasRoom(steps: number): boolean {
    if (this.#isFull) return false;
    this.#isFull = this.#steps.length + steps > MAX_STEPS || this.#world.timeline.position > MAX_TIMERS;
    if (this.#isFull) this.#onFull();
    return !this.#isFull;
  }
}
