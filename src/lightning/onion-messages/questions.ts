import { hexOf } from '../../../protocols/hex.ts';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { noDestination, OnionMessageError } from './errors.ts';
import type { OwnPaths } from './own-paths.ts';
import type { Sender, Way } from './sender.ts';
import type { Surroundings } from './surroundings.ts';
import type { Content, Destination, Purpose, Received, SendOptions, Sent } from './types.ts';

export interface AskOptions<T> extends SendOptions {
  /** Reads a reply to the try that went to `to`. After undefined the question waits on. */
  readonly accept: (reply: Received, to: Destination) => T | undefined;
  /** The number of times that the message is sent (default 3). */
  readonly tries?: number;
  /** The time that each try waits for an answer (default 10 s). */
  readonly tryMs?: number;
  readonly signal?: AbortSignal;
  /** The reply path has this purpose, and stays valid: what `accept` does not take goes to the handlers. */
  readonly replyPurpose?: Purpose;
}

export interface Asked<T> {
  /** The answer is undefined if none came in time. */
  readonly answer: T | undefined;
  /** The try that was answered, or else the last one. */
  readonly sent: Sent;
}

export interface QuestionsOptions {
  readonly around: Pick<Surroundings, 'self' | 'graph'>;
  readonly sender: Sender;
  readonly paths: OwnPaths;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
}

const DEFAULT_TRIES = 3;
const DEFAULT_TRY_MS = 10_000;
/** Dummy hops fill a reply path up to this length, so that a short one does not show that the sender is near. */
const REPLY_PATH_HOPS = 3;

const keyOf = ({ kind, data }: Purpose): string => `${kind} ${hexOf(data)}`;

/**
 * Sends messages that expect an answer, again by another way if none comes. An answer counts only over the reply path
 * that was made for it (BOLT 4, "The `onion_message` Message").
 */
export class Questions {
  readonly #options: QuestionsOptions;
  /** Each reply path that waits has a function, which returns whether it takes a reply as the answer. */
  readonly #open = new Map<string, (reply: Received) => boolean>();
  /** Each question that waits has a function that ends its wait. */
  readonly #waits = new Set<() => void>();

  constructor(options: QuestionsOptions) {
    this.#options = options;
    options.stopping.addEventListener('abort', () => {
      for (const wake of this.#waits) wake();
    });
  }

  /** Returns whether a message is the answer to an open question. */
  takes(reply: Received): boolean {
    return reply.purpose !== undefined && this.#open.get(keyOf(reply.purpose))?.(reply) === true;
  }

  /** Each try takes the next destination. Throws `OnionMessageError` only if the message never left. */
  async ask<T>(destinations: readonly Destination[], content: Content, options: AskOptions<T>): Promise<Asked<T>> {
    const { sender, randomBytes, stopping } = this.#options;
    const { accept, tries = DEFAULT_TRIES, tryMs = DEFAULT_TRY_MS, signal, replyPurpose } = options;
    const left = [...destinations];
    const tried: Way[] = [];
    const keys: string[] = [];
    const state: { answered?: Asked<T>; wake?: () => void } = {};
    let failure = noDestination();
    const checkWanted = (): void => {
      stopping.throwIfAborted();
      signal?.throwIfAborted();
    };
    try {
      // A destination that cannot be reached costs no try, and is not taken again.
      for (let to = left.shift(); to !== undefined && tried.length < tries; to = left.shift()) {
        const destination = to;
        try {
          checkWanted();
          const way = await sender.wayTo(destination, options, tried);
          checkWanted();
          if (state.answered !== undefined) break;
          const purpose = replyPurpose ?? { kind: 'answer', data: randomBytes(16) };
          keys.push(keyOf(purpose));
          this.#open.set(keyOf(purpose), (reply) => {
            const answer = state.answered === undefined ? accept(reply, destination) : undefined;
            if (answer === undefined) return false;
            state.answered = { answer, sent: sentOf(way) };
            state.wake?.();
            return true;
          });
          sender.send(way, content, this.#replyPath(way, destination, purpose));
          tried.push(way);
        } catch (error) {
          if (!(error instanceof OnionMessageError)) throw error;
          failure = error;
          continue;
        }
        left.push(destination);
        if (state.answered === undefined) await this.#wait(tryMs, state, signal);
        if (state.answered !== undefined) break;
      }
    } finally {
      for (const key of keys) this.#open.delete(key);
    }
    if (state.answered !== undefined) return state.answered;
    checkWanted();
    const last = tried.at(-1);
    if (last === undefined) throw failure;
    return { answer: undefined, sent: sentOf(last) };
  }

  /** Resolves after the time, or earlier by `state.wake`, the signal or the node's stop. */
  #wait(delayMs: number, state: { wake?: () => void }, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        signal?.removeEventListener('abort', wake);
        this.#waits.delete(wake);
        resolve();
      };
      const cancel = this.#options.clock.setTimer(delayMs, wake);
      signal?.addEventListener('abort', wake);
      this.#waits.add(wake);
      state.wake = wake;
    });
  }

  /**
   * The reply path is the way backwards, since its connections are known to be up if the message arrives. It begins at
   * the last node that is known to be next to the recipient, which so needs no search and no new connection. That is the
   * first node of a path also if it is this one: the second node is known to nobody else, and would show who sends.
   */
  #replyPath({ hops, named }: Way, to: Destination, purpose: Purpose): BlindedPath {
    const { around, paths } = this.#options;
    const isToNode = typeof to === 'string';
    const back = hops.toReversed();
    const beginsHere = named === around.self;
    const nodes = beginsHere ? [] : isToNode && hops.length > 0 ? back : [named, ...back];
    // A node that is not public cannot pass for one that only forwards.
    const isHiding = isToNode ? hops.length > 0 : !beginsHere || around.graph.hasNode(named);
    return paths.through(nodes, { purpose, isHiding }, Math.max(0, REPLY_PATH_HOPS - 1 - nodes.length));
  }
}

export const sentOf = ({ hops, connected }: Way): Sent => ({ hops, connected });
