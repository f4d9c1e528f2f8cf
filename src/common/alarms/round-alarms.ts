import type { AlarmCode, Alarms } from './alarms.ts';

/** Raises alarms in rounds of checks. An alarm is cleared when a later round does not raise it again. */
export class RoundAlarms {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  #standing = new Map<string, { readonly code: AlarmCode; readonly key: string }>();
  #found = new Map<string, { readonly code: AlarmCode; readonly key: string }>();

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>) {
    this.#alarms = alarms;
  }

  /**
   * Raises an alarm for a channel. If one round finds several reasons for the same code, the message gives the first
   * one.
   */
  raise(code: AlarmCode, channelIndex: number, message: string): void {
    const key = `channel-${channelIndex}`;
    const id = `${code} ${key}`;
    if (this.#found.has(id)) return;
    this.#found.set(id, { code, key });
    this.#alarms.raise(code, key, { message, channelIndex });
  }

  /** Ends a round, and clears the alarms that it did not raise. */
  settle(): void {
    for (const [id, { code, key }] of this.#standing) if (!this.#found.has(id)) this.#alarms.clear(code, key);
    this.#standing = this.#found;
    this.#found = new Map();
  }
}
