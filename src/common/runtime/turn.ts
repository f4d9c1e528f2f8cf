import type { HtlcNotice } from '../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { RunnelError } from '../../../protocols/errors.ts';

/**
 * Thrown when a single actor caused a turn to fail. That actor has been stopped, so the turn's other events can be
 * retried.
 */
export class ActorFaultError extends RunnelError {}

/** An event for an actor of this node. Every event goes through the dispatcher's queue. */
export type TurnEvent =
  | {
      readonly to: 'channel';
      readonly channelIndex: number;
      readonly event: ExternalChannelEvent;
      readonly bytes?: Uint8Array;
    }
  | { readonly to: 'payments'; readonly event: PaymentsEvent };

export type ChannelTurnEvent = Extract<TurnEvent, { readonly to: 'channel' }>;

/** Events for the actors that send, receive and forward payments. The events come from the channels and the chain. */
export type PaymentsEvent =
  | { readonly type: 'htlcNotice'; readonly channelIndex: number; readonly notice: HtlcNotice }
  | { readonly type: 'blockHeight'; readonly height: number }
  /**
   * Retries the payments that were queued because a channel was full or quiescent. This event is dispatched after the
   * turn's other events.
   */
  | { readonly type: 'continueQueued' };

/**
 * A turn begins when the dispatcher takes external events off the queue, and ends with the database commit. Always use
 * `afterCommit` to send a message or broadcast a transaction, so that the turn's changes are on disk first.
 */
export interface Turn {
  /** Queues an event to be handled in the current turn, after the events that were dispatched earlier. */
  dispatch(event: TurnEvent): void;
  /**
   * Runs `action` once the turn is written to the database. Actions run in the order in which they were registered. If
   * the turn is discarded, `action` never runs. `action` must not throw.
   */
  afterCommit(action: () => void): void;
}

/** A component that takes part in turns. It keeps actors in memory and writes their state to the database. */
export interface TurnParticipant<E> {
  handle(event: E, turn: Turn): void;
  /**
   * Called after all of the turn's events have been handled, and before `persist`. This hook may dispatch more events.
   */
  endTurn?(turn: Turn): void;
  /** Writes the changes of this turn. Called inside the turn's database transaction. */
  persist(): void;
  /** Called after the turn is written to the database, and before any output is sent. Must not throw. */
  committed?(): void;
  /**
   * Called after a turn is discarded. Drops the in-memory state and reloads it from disk. `isRepeated` is true if a
   * single actor caused the failure and all of the turn's messages will be handled again.
   */
  reset(isRepeated?: boolean): void;
}
