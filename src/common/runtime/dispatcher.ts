/**
 * The dispatcher processes events in batches, called turns. The following invariants hold for every turn. The structure
 * of this file and of the `Gate` guarantees them, so they need no run-time checks.
 *
 * 1. A turn's changes are written atomically, in one database transaction.
 * 2. A turn's messages, broadcasts and API responses are sent only after that transaction is durable.
 * 3. After a turn is rolled back, every component that took part is back in its stored state.
 * 4. A peer's messages are handled in order of arrival, even when they are retried after a rollback.
 * 5. The dispatcher retries an event at most once, so a fault cannot cause an endless loop.
 */
import { RunnelError } from '../../../protocols/errors.ts';
import type { Database } from '../storage/database.ts';
import { UndoneWriteError } from '../storage/errors.ts';
import { currentActivity, during, type Activity } from './activity.ts';
import { STEPS_PER_SLICE } from './slices.ts';
import {
  ActorFaultError,
  type ChannelTurnEvent,
  type PaymentsEvent,
  type Turn,
  type TurnEvent,
  type TurnParticipant,
} from './turn.ts';

export interface DispatcherOptions {
  readonly database: Pick<Database, 'reading' | 'transaction'>;
  /**
   * Calls `run` soon, but never synchronously. Events that arrive in the meantime share one turn and one disk write.
   */
  readonly schedule: (run: () => void) => void;
}

/** The components that take part in every turn, and the callbacks that report failures. */
export interface TurnHandlers {
  readonly channels: TurnParticipant<ChannelTurnEvent>;
  readonly payments: TurnParticipant<PaymentsEvent>;
  /**
   * Components that receive no events, but are persisted as part of a turn. Examples are the wallet and the node's
   * position in the chain.
   */
  readonly others?: readonly Pick<TurnParticipant<never>, 'persist' | 'committed' | 'reset'>[];
  /** Called after a turn is discarded. A discarded turn has written nothing and sent nothing. */
  readonly onDiscarded: (error: unknown) => void;
  /** Called when a turn is discarded, before the participants reload their state from the database. */
  readonly beforeReset?: (error: unknown) => void;
  /** Called when an `afterCommit` action throws, which indicates a bug. The remaining actions still run. */
  readonly onReleaseFailed: (error: unknown) => void;
}

/** The turn could not be committed, so none of its requests took effect. */
export class TurnDiscardedError extends RunnelError {
  constructor(cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super('turn_discarded', `nothing was done, since the turn could not be completed: ${reason}`, {}, { cause });
  }
}

interface Work {
  readonly run: (turn: Turn) => void;
  /** The activity that queued this work. */
  readonly activity: Activity | undefined;
  /**
   * Tells the code that queued this work that the turn was rolled back. If this callback is absent, nobody else can
   * retry the work, so the dispatcher itself retries it once.
   */
  readonly discarded?: (error: unknown) => void;
  readonly isRetry?: boolean;
  readonly mayWait?: boolean;
  readonly isUrgent?: boolean;
  /**
   * If true, urgent work (such as processing a block) must not overtake this event. For example, the event might tell a
   * channel that broadcasting our commitment is unsafe. The channel must get this warning before it reacts to a block.
   */
  readonly isBarrier?: boolean;
}

/** Limits the size of a turn, so that a steady stream of peer messages cannot keep delaying the database commit. */
const MAX_EVENTS_PER_TURN = 256;
/**
 * A turn takes no further event once this many channels have received one. Signing and writing a channel costs far more
 * than an event, and a new feerate or a restart has an event for every channel.
 */
export const CHANNELS_PER_TURN = STEPS_PER_SLICE;
/**
 * The maximum number of deferrable requests (`mayWait`), such as new payments, in one turn. Spreading a burst of
 * payments over several turns lets the payer and the payee work in parallel. If the whole burst were handled in one
 * turn, the payee would sit idle while the payer processed it, and vice versa.
 */
const MAX_REQUESTS_PER_TURN = 16;

/**
 * The node's only event queue. In each turn, the dispatcher:
 *
 * 1. Delivers external events to their actors in order of arrival (`inTurn` describes the exceptions), and
 *    synchronously processes all resulting events.
 * 2. Writes all changes in one database transaction.
 * 3. Sends the turn's output.
 *
 * Because the write comes before the output, a crash can never make the node forget a state that it has agreed with a
 * peer.
 *
 * If an actor throws or the write fails, the whole turn is discarded, and the actors are reloaded from disk. If a
 * channel's actor threw or broke an invariant, that channel is frozen. The turn's other events, such as peer messages
 * and disconnections, are retried once, each in a separate turn.
 */
export class Dispatcher {
  readonly #options: DispatcherOptions;
  #handlers: TurnHandlers | undefined;
  #queue: Work[] = [];
  #scheduled = false;
  #stopped = false;

  constructor(options: DispatcherOptions) {
    this.#options = options;
  }

  /**
   * Starts processing turns, including any events already queued. `handlers` cannot be passed to the constructor,
   * because the handlers themselves depend on the dispatcher.
   */
  start(handlers: TurnHandlers): void {
    this.#handlers = handlers;
    this.#scheduleDrain();
  }

  submit(event: TurnEvent): void {
    this.#enqueue({ run: (turn) => turn.dispatch(event), activity: currentActivity(), isBarrier: true });
  }

  /**
   * Queues `work` to run inside a turn. Whereas `submit` takes a fixed event, `work` can decide during the turn which
   * events to dispatch.
   */
  run(work: (turn: Turn) => void): void {
    this.#enqueue({ run: work, activity: currentActivity() });
  }

  /**
   * Runs `work` in a turn, and resolves with the result of `work` once the turn is written to the database. The write
   * may not be durable yet, so the result must pass through the `Gate` before it leaves the node.
   *
   * Rejects with `TurnDiscardedError` if the turn is rolled back. If `work` throws a `RunnelError`, the promise rejects
   * with that error, but the turn is not rolled back. `work` may therefore throw a `RunnelError` only before it has
   * changed anything.
   *
   * `mayWait` marks `work` as deferrable. Deferrable work runs in the order in which it was queued, but during a burst
   * other events may overtake it. If an `ActorFaultError` rolls back the turn, deferrable work is retried once. It may
   * therefore make only changes that the `reset` methods of the turn's participants can undo.
   *
   * `isUrgent` lets `work` jump the queue if the next turn is already full. Block processing is one example. Urgent
   * work may overtake peer messages. That is safe because a slower network could have delayed those messages in the
   * same way. Urgent work never overtakes other urgent work, or events from `submit`.
   */
  inTurn<T>(work: (turn: Turn) => T, { mayWait = false, isUrgent = false } = {}): Promise<T> {
    return new Promise((resolve, reject) => {
      const run = (turn: Turn): void => {
        let result: T;
        try {
          result = work(turn);
        } catch (error) {
          if (!(error instanceof RunnelError)) throw error;
          turn.afterCommit(() => reject(error));
          return;
        }
        turn.afterCommit(() => resolve(result));
      };
      const discarded = (error: unknown): void => reject(new TurnDiscardedError(error));
      this.#enqueue({ run, activity: currentActivity(), mayWait, isUrgent, discarded });
    });
  }

  /** Stops processing turns. Queued events are dropped, as a crash would drop them. */
  stop(): void {
    this.#stopped = true;
    const dropped = this.#queue;
    this.#queue = [];
    for (const work of dropped) work.discarded?.(new RunnelError('node_stopping', 'the node is stopping'));
  }

  #enqueue(work: Work): void {
    if (this.#stopped) {
      work.discarded?.(new RunnelError('node_stopping', 'the node is stopping'));
      return;
    }
    if (work.isUrgent === true && this.#queue.length >= MAX_EVENTS_PER_TURN) {
      const last = this.#queue.findLastIndex(({ isBarrier, isRetry, isUrgent }) =>
        [isBarrier, isRetry, isUrgent].includes(true),
      );
      this.#queue.splice(last + 1, 0, work);
    } else {
      this.#queue.push(work);
    }
    this.#scheduleDrain();
  }

  #drain(handlers: TurnHandlers): void {
    this.#scheduled = false;
    while (this.#queue.length > 0 && !this.#stopped) {
      const works = this.#takeTurn();
      const numTaken = works.length;
      const isBusy = this.#queue.length > 0 && works[0]?.isRetry !== true;
      const run = (): boolean => this.#options.database.reading(() => this.#runTurn(handlers, works));
      if (during('the commit and effects of a turn', run) && !isBusy && works.length === numTaken) continue;
      // Yield to the event loop so that the turn's messages can be sent. This also avoids a busy loop when every turn
      // fails, for example on a full disk.
      this.#scheduleDrain();
      return;
    }
  }

  /** Takes the events of the next turn off the queue. */
  #takeTurn(): Work[] {
    if (this.#queue[0]?.isRetry === true) return this.#queue.splice(0, 1);
    const taken: Work[] = [];
    const passed: Work[] = [];
    let requests = 0;
    for (const work of this.#queue) {
      if (taken.length === MAX_EVENTS_PER_TURN) break;
      (work.mayWait === true && ++requests > MAX_REQUESTS_PER_TURN ? passed : taken).push(work);
    }
    this.#queue = passed.concat(this.#queue.slice(taken.length + passed.length));
    return taken;
  }

  #scheduleDrain(): void {
    const handlers = this.#handlers;
    if (handlers === undefined || this.#scheduled || this.#queue.length === 0) return;
    this.#scheduled = true;
    this.#options.schedule(() => this.#drain(handlers));
  }

  /** Returns whether the turn was completed. Moves the works that do not fit into the turn back to the queue. */
  #runTurn(handlers: TurnHandlers, works: Work[]): boolean {
    const { channels, payments, others = [] } = handlers;
    const inner: TurnEvent[] = [];
    const releases: (() => void)[] = [];
    const turn: Turn = {
      dispatch: (event) => void inner.push(event),
      afterCommit: (action) => void releases.push(action),
    };
    const channelIndexes = new Set<number>();
    const settle = (): void => {
      for (let event = inner.shift(); event !== undefined; event = inner.shift()) {
        if (event.to === 'channel') {
          channelIndexes.add(event.channelIndex);
          channels.handle(event, turn);
        } else payments.handle(event.event, turn);
      }
    };
    const participants = [channels, payments, ...others];
    try {
      for (const [place, { run, activity = 'other events of a turn' }] of works.entries()) {
        during(activity, () => {
          run(turn);
          settle();
        });
        if (channelIndexes.size >= CHANNELS_PER_TURN) this.#queue.unshift(...works.splice(place + 1));
      }
      for (const participant of [payments, channels]) {
        participant.endTurn?.(turn);
        settle();
      }
      this.#options.database.transaction(() => {
        for (const participant of participants) participant.persist();
      });
    } catch (error) {
      const isRepeated = error instanceof ActorFaultError && works[0]?.isRetry !== true;
      handlers.beforeReset?.(error);
      for (const participant of participants) participant.reset(isRepeated);
      const runsAgain = ({ discarded, isRetry, mayWait }: Work): boolean =>
        isRetry !== true && (discarded === undefined || (isRepeated && mayWait === true));
      for (const work of works) if (!runsAgain(work)) work.discarded?.(error);
      // Put the retried events at the front of the queue to preserve their order.
      this.#queue.unshift(...works.filter(runsAgain).map((work) => ({ ...work, isRetry: true })));
      handlers.onDiscarded(error);
      return false;
    }
    // Catch errors from each `afterCommit` action separately. The turn is already committed, so if one action throws,
    // the remaining actions must still run.
    const release = (action: () => void, isRetry = false): void => {
      try {
        action();
      } catch (error) {
        if (error instanceof UndoneWriteError && !isRetry) release(action, true);
        else handlers.onReleaseFailed(error);
      }
    };
    for (const participant of participants) release(() => participant.committed?.());
    for (const action of releases) release(action);
    return true;
  }
}
