/** Replaces the timers and the clock of the whole process, so that libp2p sees the same time as the nodes. */
import { Socket } from 'node:net';
import { clearTimeout as clearReal, setTimeout as setReal } from 'node:timers';
import { setImmediate as nextRound, setTimeout as sleep } from 'node:timers/promises';
import { SleepWatch } from '../../../src/common/runtime/sleep-watch.ts';

export interface Time {
  readonly numTimers: () => number;
  readonly pass: (ms: number) => Promise<void>;
}

type Callback = (...parameters: unknown[]) => void;

const timers = new Set<Timer>();

class Timer {
  dueMs = 0;
  #real: NodeJS.Timeout | undefined;
  readonly #run: () => void;
  readonly #delayMs: number;
  readonly #kind: { readonly repeats: boolean; readonly isReal: boolean };

  constructor(run: () => void, delayMs: number, kind: { readonly repeats: boolean; readonly isReal: boolean }) {
    this.#run = run;
    // Node.js fires at once if a delay is too long for it.
    this.#delayMs = delayMs < 2 ** 31 ? delayMs : 0;
    this.#kind = kind;
    this.refresh();
  }

  /** libp2p's queues and locks wait a millisecond between two jobs, which is part of their work. */
  get isShort(): boolean {
    return this.#delayMs <= 1;
  }

  refresh(): void {
    this.close();
    this.dueMs = Date.now() + this.#delayMs;
    timers.add(this);
    if (this.#kind.isReal) this.#real = setReal(() => this.fire(), this.#delayMs);
  }

  fire(): void {
    if (!timers.delete(this)) return;
    if (this.#kind.repeats) this.refresh();
    this.#run();
  }

  close(): void {
    timers.delete(this);
    clearReal(this.#real);
  }

  unref(): this {
    return this;
  }
}

function replaceTimers(isReal: boolean): void {
  const set =
    (repeats: boolean) =>
    (run: Callback, delayMs = 0, ...parameters: unknown[]): Timer =>
      new Timer(() => run(...parameters), delayMs, { repeats, isReal });
  const clear = (timer: Timer | undefined): void => timer?.close();
  Object.assign(globalThis, {
    setTimeout: set(false),
    setInterval: set(true),
    clearTimeout: clear,
    clearInterval: clear,
  });
}

const isBusy = (): boolean => process.getActiveResourcesInfo().some((name) => /Immediate|Req|ConnectWrap/.test(name));

/** Only counts the timers. */
export function realTime(): Time {
  replaceTimers(true);
  return { numTimers: () => timers.size, pass: (ms) => sleep(Math.max(0, ms)) };
}

/**
 * Time stands still while the nodes work, so the machine's speed causes no timeout. `pass` then moves it in one leap,
 * and each timer that has become due fires once.
 */
export function acceleratedTime(): Time {
  replaceTimers(false);
  let nowMs = Date.now();
  Date.now = () => nowMs;
  AbortSignal.timeout = (ms) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(new DOMException('the time is up', 'TimeoutError')), ms);
    return controller.signal;
  };
  // A node would take each leap for a sleep and connect anew, so that no connection would grow old.
  SleepWatch.prototype.check = () => false;
  let quietRounds = 0;
  const emit = Reflect.get(Socket.prototype, 'emit') as Callback;
  Reflect.set(Socket.prototype, 'emit', function (this: Socket, ...parameters: unknown[]) {
    quietRounds = 0;
    return emit.apply(this, parameters);
  });
  const rest = async (): Promise<void> => {
    for (quietRounds = 0; quietRounds < 3; quietRounds++) {
      await (quietRounds < 2 ? nextRound() : sleep(1));
      if (quietRounds === 0) continue;
      const due = [...timers].filter(({ dueMs, isShort }) => isShort || dueMs <= nowMs);
      for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) timer.fire();
      if (due.length > 0 || isBusy()) quietRounds = -1;
    }
  };
  return {
    numTimers: () => timers.size,
    async pass(ms) {
      await rest();
      nowMs += Math.max(0, Math.round(ms));
      await rest();
    },
  };
}
