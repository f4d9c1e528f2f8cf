import type { AlarmCode, Alarms } from '../../common/alarms/alarms.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LinkStatus } from './tower-link.ts';
import type { TowerCheck, TowerRecord } from './tower-store.ts';

/** A tower may be away or behind for so long without an alarm, which is enough for a restart or an upgrade. */
export const TOWER_PATIENCE_MS = 5 * 60_000;

const CODES = ['tower_away', 'tower_behind', 'tower_refused', 'tower_check_failed'] as const satisfies AlarmCode[];

type Code = (typeof CODES)[number];

/** Raises and clears the alarms about one tower of a node. */
export class TowerAlarms {
  readonly #tower: TowerRecord;
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #sinceMs = new Map<Code, number>();

  constructor(tower: TowerRecord, alarms: Pick<Alarms, 'raise' | 'clear'>, clock: Pick<Clock, 'now'>) {
    this.#tower = tower;
    this.#alarms = alarms;
    this.#clock = clock;
  }

  /** The tower has not been reached since this time. Undefined while it is. */
  get awaySinceMs(): number | undefined {
    return this.#sinceMs.get('tower_away') ?? this.#sinceMs.get('tower_refused');
  }

  update({ state, problem, lag }: LinkStatus, check: TowerCheck | undefined): void {
    this.#set('tower_away', 'is not reached', state === 'away' ? problem : undefined, TOWER_PATIENCE_MS);
    this.#set('tower_behind', 'is behind', lag, TOWER_PATIENCE_MS);
    this.#set('tower_refused', 'refuses this node', state === 'refused' ? problem : undefined, 0);
    this.#set('tower_check_failed', 'has not shown that it would punish a cheater', check?.failure, 0);
  }

  clear(): void {
    for (const code of CODES) this.#set(code, '', undefined, 0);
  }

  #set(code: Code, what: string, reason: string | undefined, patienceMs: number): void {
    const { id, name } = this.#tower;
    const key = `tower-${id}`;
    if (reason === undefined) {
      this.#sinceMs.delete(code);
      this.#alarms.clear(code, key);
      return;
    }
    const nowMs = this.#clock.now();
    const sinceMs = this.#sinceMs.get(code) ?? nowMs;
    this.#sinceMs.set(code, sinceMs);
    if (nowMs - sinceMs >= patienceMs)
      this.#alarms.raise(code, key, { message: `the tower ${name} ${what}: ${reason}` });
  }
}
