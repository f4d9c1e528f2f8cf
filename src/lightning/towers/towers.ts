/**
 * Invariants of watchtowers and stream channels. Those marked [checked] are checked at run time.
 *
 * 1. A channel update never waits for a tower.
 * 2. When the peer revokes a commitment, we store the data for third-party towers in the same turn. If we cannot
 *    capture that data, the channel is marked as unprotected.
 * 3. Only the owner's towers get revocation keys. Third-party towers get encrypted justice data.
 * 4. [checked] If the owner's tower has a later state of a channel than we do, we do not broadcast our commitment for
 *    that channel.
 * 5. [checked] The payee of a stream channel accepts a new payment total only if the total has increased and the payer
 *    has signed it.
 * 6. The node stores a stream channel's new total before sending or acknowledging that total.
 */
import { equals } from 'uint8arrays';
import { RunnelError } from '../../../protocols/errors.ts';
import { toHostPort } from '../../../protocols/gossip/node-address.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { towerAddressText, type TowerAddress } from '../../../protocols/watchtower/tower-address.ts';
import type { AlarmCode, Alarms } from '../../common/alarms/alarms.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { TowerClientOptions } from './client-options.ts';
import { LndTowerClient } from './lnd/lnd-client.ts';
import { RevokedStates } from './lnd/revoked-states.ts';
import type { Session } from './lnd/session-store.ts';
import { OwnTowerClient } from './own/own-client.ts';
import { hasLostState, type LinkStatus, type TowerGaps, type TowerClient } from './tower-client.ts';
import { TowerStore, type TowerCheck, type TowerRecord } from './tower-store.ts';

type CoverErrorCode = 'tower_unknown' | 'tower_exists' | 'too_many_towers' | 'tower_unreachable' | 'tower_refused';

class CoverError extends RunnelError {
  declare readonly code: CoverErrorCode;

  constructor(code: CoverErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}

export const MAX_TOWERS = 16;

/** One of our towers, with its current status. */
export interface TowerStanding extends TowerRecord, LinkStatus {
  readonly awaySinceMs: number | undefined;
  readonly lastCheck: TowerCheck | undefined;
  readonly gaps: TowerGaps | undefined;
  readonly sessions: () => Session[];
  readonly covers: (channel: LiveChannel) => boolean;
}

interface Linked {
  readonly tower: TowerRecord;
  readonly link: TowerClient;
  readonly alarms: TowerAlarms;
}

/** Manages the watchtowers that protect this node while it is offline. Channel updates never wait for a tower. */
export class Towers {
  /** Must be registered as a participant in the dispatcher's turns. */
  readonly revoked: RevokedStates;
  readonly #options: TowerClientOptions;
  readonly #store: TowerStore;
  readonly #linked = new Map<number, Linked>();
  /**
   * The ids of the third-party towers. We cannot take the ids from `#linked`, because we must store revoked states for
   * these towers even before the tower clients have started.
   */
  readonly #thirdPartyIds: Set<number>;

  constructor(options: TowerClientOptions) {
    this.#options = options;
    this.#store = new TowerStore(options.database);
    this.#thirdPartyIds = new Set(this.#store.all().flatMap(({ id, isOwn }) => (isOwn ? [] : id)));
    this.revoked = new RevokedStates({
      ...options,
      isWanted: () => this.#thirdPartyIds.size > 0,
      onQueued: (feeratePerKw) => this.#linked.forEach(({ link }) => link.queued?.(feeratePerKw)),
    });
  }

  /**
   * Connects to all towers. For each tower that the node's owner runs, also compares the tower's channel states with
   * our database. Resolves once every such tower has been checked or found unreachable (see `compare`).
   */
  start(): Promise<void> {
    for (const tower of this.#store.all()) this.#link(tower);
    this.revoked.tidy();
    return this.compare();
  }

  /**
   * Compares our database with the channel states at each tower that the node's owner runs. Resolves once every such
   * tower has been checked or found unreachable.
   *
   * If a tower has a later state of a channel, an `outdated` event is queued for that channel before the promise
   * resolves. The channel therefore learns that its state is stale before it handles any event that is submitted
   * afterwards.
   */
  async compare(): Promise<void> {
    await Promise.all([...this.#linked.values()].flatMap(({ tower, link }) => (tower.isOwn ? link.reach() : [])));
  }

  /** Must be called after a change to the channel has been committed to disk. */
  changed(channel: LiveChannel): void {
    for (const { link } of this.#linked.values()) link.changed(channel);
    if (channel.isEnded) this.revoked.tidy([channel.index]);
  }

  list(): TowerStanding[] {
    return [...this.#linked.values()].map((linked) => this.#standingOf(linked));
  }

  /**
   * Finds a tower by its name, address or public key. Throws `CoverError` with the code `tower_unknown` if no tower
   * matches.
   */
  find(text: string): TowerStanding {
    const wanted = text.toLowerCase();
    const found = this.list().find(({ name, address }) =>
      [name, towerAddressText(address), hexOf(address.publicKey)].some((each) => each.toLowerCase() === wanted),
    );
    if (found === undefined) throw new CoverError('tower_unknown', `this node has no tower "${text}"`);
    return found;
  }

  /**
   * Adds a tower. The tower must be reachable now, and must accept this node. If we already have a tower with the same
   * public key, we update that tower's address instead.
   *
   * Throws `CoverError` with the code `tower_exists`, `too_many_towers`, `tower_unreachable` or `tower_refused`.
   */
  async add(wanted: Omit<TowerRecord, 'id' | 'name'> & { readonly name?: string | undefined }): Promise<TowerStanding> {
    const { address, isOwn, name = toHostPort(address) } = wanted;
    const towers = this.#store.all();
    const same = towers.find((tower) => equals(tower.address.publicKey, address.publicKey));
    if (same?.isOwn === isOwn && toHostPort(same.address) !== toHostPort(address)) return this.#move(same, address);
    if (same !== undefined) throw new CoverError('tower_exists', `this node has that tower already, as "${same.name}"`);
    if (towers.some((tower) => tower.name.toLowerCase() === name.toLowerCase()))
      throw new CoverError('tower_exists', `a tower is called "${name}" already: choose another name with --name`);
    if (towers.length >= MAX_TOWERS)
      throw new CoverError('too_many_towers', `a node has at most ${MAX_TOWERS} towers: remove one first`);
    const linked = this.#link(this.#store.add({ name, address, isOwn }));
    await linked.link.reach();
    const { status } = linked.link;
    if (status.state === 'covering') return this.#standingOf(linked);
    // Even though our own tower refused us, it may already have received the revocation keys of some channels. Ask the
    // tower to delete those keys.
    await (isOwn && status.state === 'refused' ? linked.link.leave() : linked.link.stop());
    this.#forget(linked);
    throw notTaken(status);
  }

  /** Removes a tower. Returns whether we were able to reach the tower and ask it to delete our data. */
  async remove(id: number): Promise<boolean> {
    const linked = this.#get(id);
    const isTold = await linked.link.leave();
    this.#forget(linked);
    return isTold;
  }

  check(id: number): Promise<TowerCheck> {
    return this.#get(id).link.check();
  }

  async stop(): Promise<void> {
    this.revoked.stop();
    await Promise.all([...this.#linked.values()].map(({ link }) => link.stop()));
  }

  /**
   * Changes a tower's address. We keep our existing sessions with a third-party tower, because they hold old states
   * that we can no longer resend. If the tower does not accept us at the new address, we go back to the old address.
   */
  async #move(tower: TowerRecord, address: TowerAddress): Promise<TowerStanding> {
    const linked = await this.#relink({ ...tower, address });
    await linked.link.reach();
    const { status } = linked.link;
    if (status.state === 'covering') return this.#standingOf(linked);
    if (status.problem !== undefined) await this.#relink(tower);
    throw notTaken(status);
  }

  async #relink(tower: TowerRecord): Promise<Linked> {
    const linked = this.#get(tower.id);
    await linked.link.stop();
    if (this.#get(tower.id) !== linked) throw new CoverError('tower_exists', 'another call has just moved the tower');
    linked.alarms.clear();
    this.#store.move(tower.id, tower.address);
    return this.#link(tower);
  }

  #get(id: number): Linked {
    const linked = this.#linked.get(id);
    if (linked === undefined) throw new CoverError('tower_unknown', 'the tower has just been removed');
    return linked;
  }

  #link(tower: TowerRecord): Linked {
    const alarms = new TowerAlarms(tower, this.#options.alarms, this.#options.clock);
    const onStatus = (): void => {
      const link = this.#linked.get(tower.id)?.link;
      if (link !== undefined) alarms.update(link.status, this.#store.lastCheck(tower.id));
    };
    const options = { ...this.#options, tower, store: this.#store, onStatus };
    const link = tower.isOwn ? new OwnTowerClient(options) : new LndTowerClient(options, this.revoked);
    const linked = { tower, alarms, link };
    this.#linked.set(tower.id, linked);
    if (!tower.isOwn) this.#thirdPartyIds.add(tower.id);
    return linked;
  }

  #forget({ tower, alarms }: Linked): void {
    this.#linked.delete(tower.id);
    this.#thirdPartyIds.delete(tower.id);
    this.#store.remove(tower.id);
    this.revoked.tidy();
    alarms.clear();
  }

  #standingOf({ tower, link, alarms }: Linked): TowerStanding {
    return {
      ...tower,
      ...link.status,
      awaySinceMs: alarms.awaySinceMs,
      lastCheck: this.#store.lastCheck(tower.id),
      gaps: link.gaps,
      sessions: () => link.sessions?.() ?? [],
      covers: (channel) => !hasLostState(channel) && link.covers(channel),
    };
  }
}

const notTaken = ({ state, problem = 'the node is stopping' }: LinkStatus): CoverError =>
  state === 'refused'
    ? new CoverError('tower_refused', `the tower refuses this node: ${problem}`)
    : new CoverError('tower_unreachable', `the tower is unreachable: ${problem}`);

/**
 * How long a tower may be offline or lagging before we raise an alarm. The delay gives the tower time for a restart or
 * an upgrade.
 */
const ALARM_DELAY_MS = 5 * 60_000;

const CODES = ['tower_away', 'tower_behind', 'tower_refused', 'tower_check_failed'] as const satisfies AlarmCode[];

type Code = (typeof CODES)[number];

/** Raises and clears the alarms for one of our towers. */
class TowerAlarms {
  readonly #tower: TowerRecord;
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #sinceMs = new Map<Code, number>();

  constructor(tower: TowerRecord, alarms: Pick<Alarms, 'raise' | 'clear'>, clock: Pick<Clock, 'now'>) {
    this.#tower = tower;
    this.#alarms = alarms;
    this.#clock = clock;
  }

  /** The time at which the tower became unreachable or began to reject us. Undefined while the tower is working. */
  get awaySinceMs(): number | undefined {
    return this.#sinceMs.get('tower_away') ?? this.#sinceMs.get('tower_refused');
  }

  update({ state, problem, lag }: LinkStatus, check: TowerCheck | undefined): void {
    this.#set('tower_away', 'is unreachable', state === 'away' ? problem : undefined, ALARM_DELAY_MS);
    this.#set('tower_behind', 'is behind', lag, ALARM_DELAY_MS);
    this.#set('tower_refused', 'refuses this node', state === 'refused' ? problem : undefined, 0);
    this.#set('tower_check_failed', 'has not shown that it would punish a breach', check?.failure, 0);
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
