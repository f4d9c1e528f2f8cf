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

/** Events that channels and the chain send to the payment actors, which send, receive and forward payments. */
export type PaymentsEvent =
  | { readonly type: 'htlcNotice'; readonly channelIndex: number; readonly notice: HtlcNotice }
  | { readonly type: 'blockHeight'; readonly height: number }
  /** Sent after the turn's other events, so that channels that were full or quiescent can accept queued payments. */
  | { readonly type: 'continueQueued' };

/**
 * A turn begins when the dispatcher takes external events off the queue, and ends with the database commit. Messages
 * and transactions may leave the node only through `afterCommit`, so that everything is on disk before it is sent.
 */
export interface Turn {
  /** Queues an event for this same turn, behind those that already wait. */
  dispatch(event: TurnEvent): void;
  /**
   * Runs `action` once the turn is written, in the order of the calls. If the turn is discarded, `action` never runs.
   * `action` must not throw.
   */
  afterCommit(action: () => void): void;
}

/** A participant holds live actors and writes their rows. */
export interface TurnParticipant<E> {
  handle(event: E, turn: Turn): void;
  /** Called when the turn's queue is empty, before `persist`. It may dispatch more events. */
  endTurn?(turn: Turn): void;
  /** Writes what changed in this turn. Called inside the turn's transaction. */
  persist(): void;
  /** Called when the turn is written, before any output is sent. It must not throw. */
  committed?(): void;
  /**
   * Called when the turn was discarded: drops the state in memory and loads it from disk. If `isRepeated`, one actor
   * was at fault, and all messages of the turn are handled again.
   */
  reset(isRepeated?: boolean): void;
}
