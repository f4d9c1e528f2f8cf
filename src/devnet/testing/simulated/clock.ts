import type { Clock } from '../../../common/runtime/clock.ts';
import { MeshError } from '../mesh-error.ts';
import { VirtualClock } from '../virtual-clock.ts';

/** A timer that is shorter than this is part of some work, such as a turn. A longer one waits, as a timeout does. */
const WORK_MS = 1_000;

/** The virtual clock of a mesh. It tells work from waiting, so that `Pace` can let the one pass faster than the other. */
export class MeshClock extends VirtualClock {
  /** Each timer of this clock counts as work, however long: a message is under way, also on a slow link. */
  readonly forWork: Clock = {
    now: () => this.now(),
    setTimer: (delayMs, callback) => this.#setWork(delayMs, callback),
  };
  /** No timer of this clock counts as work, however short. */
  readonly forWaiting: Clock = {
    now: () => this.now(),
    setTimer: (delayMs, callback) => super.setTimer(delayMs, callback),
  };
  /** Called when a timer is set that counts as work. */
  onWork: () => void = () => {};
  /** Called before each timer of a run. It returns true if it has resolved promises, whose jobs must come first. */
  beforeTimer: () => boolean = () => false;
  #work = 0;
  #runs = 0;
  #isStopped = false;

  /** Whether all timers that are left are those that wait. */
  get isQuiet(): boolean {
    return this.#work === 0 || this.#isStopped;
  }

  /** Whether a call of `run` moves the clock now. */
  get isRunning(): boolean {
    return this.#runs > 0;
  }

  override setTimer(delayMs: number, callback: () => void): () => void {
    return delayMs < WORK_MS ? this.#setWork(delayMs, callback) : super.setTimer(delayMs, callback);
  }

  override async run(limits: Parameters<VirtualClock['run']>[0] = {}): Promise<number> {
    const { until = () => false, maxTimers = Infinity } = limits;
    this.#runs += 1;
    try {
      let count = 0;
      let isInterrupted = false;
      const ends = (): boolean => this.#isStopped || (isInterrupted = this.beforeTimer()) || until();
      for (;;) {
        count += await super.run({ ...limits, until: ends, maxTimers: maxTimers - count });
        this.assertGoing();
        if (!isInterrupted) return count;
      }
    } finally {
      this.#runs -= 1;
      this.onWork();
    }
  }

  /** Throws once the mesh has ended: its databases may then be another mesh's. */
  assertGoing(): void {
    if (this.#isStopped)
      throw new MeshError('mesh_stopped', 'the mesh was stopped or reverted while this was under way');
  }

  /** Ends all runs for good. They reject as `assertGoing` does. */
  stop(): void {
    this.#isStopped = true;
  }

  #setWork(delayMs: number, callback: () => void): () => void {
    let isPending = true;
    const end = (): void => {
      if (isPending) this.#work -= 1;
      isPending = false;
    };
    const cancel = super.setTimer(delayMs, () => {
      end();
      callback();
    });
    this.#work += 1;
    this.onWork();
    return () => {
      end();
      cancel();
    };
  }
}
