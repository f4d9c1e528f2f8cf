import { createActor, type ActorRefFrom, type AnyActorRef, type SnapshotFrom } from 'xstate';
import type { Msat } from '../../protocols/units.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { htlcStates, isSettled, isUncommitted, isUnsigned, statesMovedBy, type CommitmentStep } from './htlc-states.ts';
import { HtlcTally } from './htlc-tally.ts';
import { htlcMachine, type HtlcDetails, type HtlcEvent, type HtlcRemoval, type HtlcState } from './htlc.machine.ts';

/** An HTLC as plain data, without its actor. Both the database and the rest of the channel code use this form. */
export interface HtlcRow {
  readonly details: HtlcDetails;
  readonly state: HtlcState;
  readonly removal: HtlcRemoval | undefined;
}

/**
 * The stored state of an HTLC before and after a batch of events. `before` is undefined if the HTLC is new. `after` is
 * undefined if the HTLC was removed.
 */
export interface HtlcChange {
  readonly key: string;
  readonly before: HtlcRow | undefined;
  readonly after: HtlcRow | undefined;
}

/** Read-only access to HTLCs, backed by either a live `HtlcTable` or rows from the database. */
export interface HtlcRows {
  rows(): Iterable<HtlcRow>;
}

interface Slot {
  readonly actor: ActorRefFrom<typeof htlcMachine>;
  key: string;
  row: HtlcRow | undefined;
}

/**
 * Returns a key that identifies an HTLC within its channel. The id alone is not unique, because offered and received
 * HTLCs are numbered separately.
 */
export const htlcKey = (direction: HtlcDetails['direction'], id: bigint): string => `${direction}:${id}`;

const keyOf = (details: HtlcDetails): string => htlcKey(details.direction, details.id);

const UNSIGNED = htlcStates.filter(isUnsigned);
const UNCOMMITTED = htlcStates.filter(isUncommitted);
const SETTLED = htlcStates.filter(isSettled);

const byId = (a: HtlcRow, b: HtlcRow): number => (a.details.id < b.details.id ? -1 : 1);

/**
 * Holds the running HTLC actors of one channel. Each actor occupies a slot, which is reused for a new HTLC once the
 * previous HTLC is gone. The table only sends events to the actors and indexes the actors by state. The HTLC statechart
 * decides which transitions are allowed.
 *
 * The channel's actor owns the table and mutates it in place. If a turn fails, the table is rebuilt from the stored
 * rows.
 */
export class HtlcTable implements HtlcRows {
  #parent: AnyActorRef | undefined;
  readonly #slots = new Map<string, Slot>();
  readonly #free: Slot[] = [];
  readonly #byState = new Map<HtlcState, Set<Slot>>();
  /**
   * The HTLCs that have changed since the last call of `takeChanges`. Each value is the HTLC's row as it was before the
   * changes.
   */
  readonly #changed = new Map<string, HtlcRow | undefined>();
  /** Running totals of the HTLCs. There is one `HtlcTally` per dust limit, created on first use. */
  readonly #tallies: HtlcTally[] = [];
  #slotsMade = 0;
  #settledMsat: Msat = 0n;

  readonly #stored: readonly HtlcRow[];

  constructor(rows: readonly HtlcRow[] = []) {
    this.#stored = rows;
  }

  /**
   * Starts an actor for each stored HTLC, as a child of the channel's actor `parent`. Call this method once, before any
   * other method. It is separate from the constructor because the table is created before the channel's actor.
   */
  attach(parent: AnyActorRef): void {
    this.#parent = parent;
    for (const row of this.#stored) {
      const snapshot = cachedLogic(htlcMachine).resolveState({
        value: row.state,
        context: { details: row.details, removal: row.removal },
      });
      const slot = this.#makeSlot(snapshot);
      slot.row = row;
      slot.key = keyOf(row.details);
      this.#slots.set(slot.key, slot);
      this.#index(row.state).add(slot);
    }
  }

  get size(): number {
    return this.#slots.size;
  }

  /**
   * The net amount that we have gained from settled HTLCs: fulfilled incoming HTLCs minus fulfilled outgoing HTLCs. An
   * HTLC is counted when it leaves this table. `brokenInvariant` uses the amount to verify changes in our balance.
   */
  get settledMsat(): Msat {
    return this.#settledMsat;
  }

  get(direction: HtlcDetails['direction'], id: bigint): HtlcRow | undefined {
    return this.#slots.get(htlcKey(direction, id))?.row;
  }

  *rows(): IterableIterator<HtlcRow> {
    for (const slot of this.#slots.values()) if (slot.row !== undefined) yield slot.row;
  }

  /**
   * Returns running totals of the HTLCs, using `dustLimitMsat` to decide which HTLCs are dust. The returned object
   * stays up to date as HTLCs change.
   */
  tally(dustLimitMsat: Msat): HtlcTally {
    let tally = this.#tallies.find((each) => each.dustLimitMsat === dustLimitMsat);
    if (tally === undefined) this.#tallies.push((tally = new HtlcTally(dustLimitMsat, this.rows())));
    return tally;
  }

  /** Returns the HTLCs that are in `state`. We sort them by id so that the order is the same after a restart. */
  inState(state: HtlcState): HtlcRow[] {
    return [...(this.#byState.get(state) ?? [])].flatMap((slot) => slot.row ?? []).sort(byId);
  }

  /** Returns whether any HTLC addition or removal is waiting for our next commitment_signed. */
  get hasUnsigned(): boolean {
    return this.#some(UNSIGNED);
  }

  /** Returns whether any HTLC addition or removal is waiting for the peer's next commitment_signed. */
  get hasUncommitted(): boolean {
    return this.#some(UNCOMMITTED);
  }

  /** Adds a new HTLC. Reuses the actor of a finished HTLC if such an actor is available. */
  add(details: HtlcDetails): void {
    const slot = this.#free.pop() ?? this.#makeSlot();
    slot.key = keyOf(details);
    this.#slots.set(slot.key, slot);
    this.#send(slot, { type: details.direction === 'offered' ? 'offer' : 'receive', details });
  }

  /**
   * Fulfills or fails an HTLC. The caller must have checked that the HTLC is irrevocably committed. In any other state,
   * the HTLC's statechart ignores the event.
   */
  remove(direction: HtlcDetails['direction'], id: bigint, removal: HtlcRemoval): void {
    const slot = this.#slots.get(htlcKey(direction, id));
    if (slot !== undefined) this.#send(slot, { type: 'remove', removal });
  }

  /** Advances every HTLC that is affected by this commitment_signed or revoke_and_ack. */
  dance(step: CommitmentStep): void {
    for (const state of statesMovedBy(step)) {
      for (const slot of this.#byState.get(state) ?? []) this.#send(slot, { type: step });
    }
  }

  /**
   * Rolls back unsigned updates after a disconnect (BOLT 2, "Message Retransmission"). Drops and returns every offered
   * or received HTLC whose addition was not signed yet. The dropped HTLCs always have the highest ids, so the caller
   * can reuse their ids without leaving a gap.
   */
  disconnect(): HtlcRow[] {
    const undone = (['RCVD_ADD_HTLC', 'SENT_ADD_HTLC'] as const).flatMap((state) => this.inState(state));
    for (const state of ['RCVD_ADD_HTLC', 'SENT_ADD_HTLC', 'RCVD_REMOVE_HTLC'] as const) {
      for (const slot of this.#byState.get(state) ?? []) this.#send(slot, { type: 'disconnected' });
    }
    return undone;
  }

  /** Undoes `commitSent` for the HTLCs that we offer, because our validating signer has not signed the commitment. */
  unsignOffers(): void {
    for (const slot of this.#byState.get('SENT_ADD_COMMIT') ?? []) this.#send(slot, { type: 'signatureRefused' });
  }

  /**
   * Drops the HTLCs whose removal is irrevocable, and frees their actors for reuse. Returns the dropped HTLCs, grouped
   * by state and sorted by id within each state.
   */
  releaseSettled(): HtlcRow[] {
    const ended = SETTLED.flatMap((state) => this.inState(state));
    for (const { details, removal } of ended) {
      if (removal?.kind === 'fulfilled')
        this.#settledMsat += details.direction === 'received' ? details.amountMsat : -details.amountMsat;
      const slot = this.#slots.get(keyOf(details));
      if (slot !== undefined) this.#send(slot, { type: 'release' });
    }
    return ended;
  }

  /** Returns the HTLCs that changed since the last call. */
  takeChanges(): HtlcChange[] {
    const changes: HtlcChange[] = [];
    for (const [key, before] of this.#changed) changes.push({ key, before, after: this.#slots.get(key)?.row });
    this.#changed.clear();
    return changes;
  }

  #some(states: readonly HtlcState[]): boolean {
    return states.some((state) => this.#index(state).size > 0);
  }

  #index(state: HtlcState): Set<Slot> {
    let slots = this.#byState.get(state);
    if (slots === undefined) this.#byState.set(state, (slots = new Set()));
    return slots;
  }

  #makeSlot(snapshot?: SnapshotFrom<typeof htlcMachine>): Slot {
    const options = {
      ...(this.#parent && { parent: this.#parent }),
      id: `htlc-${this.#slotsMade++}`,
      ...(snapshot && { snapshot }),
    };
    return { actor: createActor(cachedLogic(htlcMachine), options).start(), key: '', row: undefined };
  }

  #send(slot: Slot, event: HtlcEvent): void {
    const { actor, key, row: before } = slot;
    actor.send(event);
    const { value, context } = actor.getSnapshot();
    if (!this.#changed.has(key)) this.#changed.set(key, before);
    if (before !== undefined) {
      this.#index(before.state).delete(slot);
      for (const tally of this.#tallies) tally.count(before, -1);
    }
    if (context.details === undefined) {
      this.#slots.delete(key);
      slot.row = undefined;
      this.#free.push(slot);
      return;
    }
    slot.row = { details: context.details, state: value, removal: context.removal };
    this.#index(value).add(slot);
    for (const tally of this.#tallies) tally.count(slot.row, 1);
  }
}
