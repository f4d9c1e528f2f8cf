import type { Stepped } from '../../../machines/payment/stepping.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { InTurnPayments } from '../payments/in-turn-payments.ts';
import type { Code, CodeStore } from './code-store.ts';

/** One turn lets no more codes expire than this. The next turn takes the others. */
const EXPIRIES_PER_TURN = 100;

interface Expire {
  readonly type: 'expire';
}

export interface CodeActorsOptions<Kind extends Code, Event, Effect> {
  readonly store: Pick<CodeStore<Kind>, 'get' | 'save' | 'overdue' | 'nextExpiryMs'>;
  readonly inTurnApi: Pick<InTurnPayments, 'command' | 'afterCommit'>;
  readonly clock: Clock;
  readonly step: (code: Kind, event: Event | Expire) => Stepped<Kind['state'], Partial<Kind>, Effect>;
  /** Hears of a code that is new or has changed, once that is on disk. */
  readonly publish?: (code: Kind) => void;
}

/** Runs the charts of one kind of code. A code waits on disk, and is in memory only in a turn that changes it. */
export class CodeActors<Kind extends Code, Event, Effect> {
  readonly #options: CodeActorsOptions<Kind, Event, Effect>;
  readonly #changed = new Map<string, Kind>();
  readonly #timers: Tasks;

  constructor(options: CodeActorsOptions<Kind, Event, Effect>) {
    this.#options = options;
    // If the timer's turn is discarded, `reset` sets the timer again. If the node stops, the next start does.
    this.#timers = new Tasks(options.clock, (work) => void options.inTurnApi.command(work).catch(() => {}));
    this.#watch();
  }

  /** Returns a code as it is in the present turn. */
  get(id: string): Kind | undefined {
    return this.#changed.get(id) ?? this.#options.store.get(id);
  }

  /** Returns the codes that the present turn has changed. */
  changed(): Kind[] {
    return [...this.#changed.values()];
  }

  set(code: Kind): void {
    const { inTurnApi, publish } = this.#options;
    this.#changed.set(code.id, code);
    inTurnApi.afterCommit(() => {
      publish?.(code);
      if (code.expiresAtMs !== undefined) this.#watch();
    });
  }

  /** Gives an event to the chart of a code, and returns the effects. A code whose time is over expires first. */
  send(id: string, event: Event): readonly Effect[] {
    const expiresAtMs = this.get(id)?.expiresAtMs ?? Infinity;
    if (expiresAtMs <= this.#options.clock.now()) this.#step(id, { type: 'expire' });
    return this.#step(id, event);
  }

  persist(): void {
    for (const code of this.#changed.values()) this.#options.store.save(code);
    this.#changed.clear();
  }

  reset(): void {
    this.stop();
    this.#changed.clear();
    this.#watch();
  }

  /** Stops the timer. */
  stop(): void {
    this.#timers.clear();
  }

  #step(id: string, event: Event | Expire): readonly Effect[] {
    const code = this.get(id);
    if (code === undefined) return [];
    const { state, data, effects } = this.#options.step(code, event);
    if (state !== code.state || data !== code) this.set({ ...code, ...data, state });
    return effects;
  }

  #watch(): void {
    const { store, clock, inTurnApi } = this.#options;
    const nextMs = store.nextExpiryMs();
    if (nextMs === undefined) return this.#timers.cancel('expiry');
    this.#timers.at('expiry', nextMs, () => {
      for (const { id } of store.overdue(clock.now(), EXPIRIES_PER_TURN)) this.#step(id, { type: 'expire' });
      inTurnApi.afterCommit(() => this.#watch());
    });
  }
}
