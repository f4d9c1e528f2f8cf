import type { Logger } from '../logging.ts';
import { systemClock, type Clock } from '../runtime/clock.ts';
import type { alarmAdvice } from './alarm-advice.ts';

/** The codes of the core's alarms. A feature declares its own. */
export type AlarmCode = keyof typeof alarmAdvice;

export interface AlarmDetails {
  /** Says what is wrong and what helps, for people. */
  readonly message: string;
  /** Replaces the advice for the code, where that does not fit the cause. */
  readonly advice?: string | undefined;
  readonly channelIndex?: number;
  /** True if the problem is not urgent. */
  readonly isMild?: boolean;
}

export interface Alarm extends AlarmDetails {
  readonly code: string;
  /** Distinguishes alarms with the same code, for example by channel or transaction. */
  readonly key: string;
  /** Unix time in milliseconds at which this process first raised the alarm. */
  readonly sinceMs: number;
}

export interface AlarmsOptions {
  readonly logger: Logger;
  readonly clock?: Pick<Clock, 'now'>;
  /** Called when an alarm is raised and when it is cleared. */
  readonly onChange?: (alarm: Alarm, isRaised: boolean) => void;
}

/**
 * The maximum number of active alarms per code. The limit is per code so that alarms which an attacker can trigger
 * cannot crowd out alarms about funds. It leaves room for one alarm on each channel of a large hub.
 */
const MAX_ALARMS = 10_000;

/**
 * Keeps the problems that the node cannot solve by itself and that its owner must know. They are kept in memory only:
 * the part that raised an alarm raises it again after a restart. Raising an alarm a second time only changes its
 * message, unless a mild one has become serious.
 */
export class Alarms<Code extends string = AlarmCode> {
  readonly #options: AlarmsOptions;
  readonly #standing = new Map<string, Alarm>();
  readonly #counts = new Map<string, number>();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  raise(code: Code, key: string, details: AlarmDetails): void {
    const id = `${code} ${key}`;
    const known = this.#standing.get(id);
    const count = this.#counts.get(code) ?? 0;
    if (known === undefined && count >= MAX_ALARMS) return;
    const { clock = systemClock } = this.#options;
    const alarm: Alarm = { ...details, code, key, sinceMs: known?.sinceMs ?? clock.now() };
    this.#standing.set(id, alarm);
    if (known === undefined) this.#counts.set(code, count + 1);
    else if (known.isMild !== true || details.isMild === true) return;
    this.#options.logger[details.isMild === true ? 'warn' : 'error'](
      { alarm: code, channelIndex: details.channelIndex },
      details.message,
    );
    this.#options.onChange?.(alarm, true);
  }

  /** Ends an alarm. Does nothing if it was not raised. */
  clear(code: Code, key: string): void {
    const alarm = this.#standing.get(`${code} ${key}`);
    if (alarm === undefined) return;
    this.#standing.delete(`${code} ${key}`);
    this.#counts.set(code, (this.#counts.get(code) ?? 1) - 1);
    this.#options.logger.info({ alarm: code, channelIndex: alarm.channelIndex }, `over: ${alarm.message}`);
    this.#options.onChange?.(alarm, false);
  }

  /** Returns an interface through which a feature raises its own alarms, with default advice for each code. */
  of<Own extends string>(advice: Readonly<Record<Own, string>>): Pick<Alarms<Own>, 'raise' | 'clear' | 'list'> {
    const all = this as Alarms<string>;
    return {
      raise: (code, key, details) => all.raise(code, key, { ...details, advice: details.advice ?? advice[code] }),
      clear: (code, key) => all.clear(code, key),
      list: () => all.list(),
    };
  }

  /** The alarms that are raised now, oldest first. */
  list(): Alarm[] {
    return [...this.#standing.values()];
  }
}
