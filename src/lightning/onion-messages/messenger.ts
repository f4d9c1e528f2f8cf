import type { RunnelError } from '../../../protocols/errors.ts';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import type { Ecdh } from '../../../protocols/onion/blinding.ts';
import { peelOnionMessage, type Arrival, type OnionMessage } from '../../../protocols/onion/onion-message.ts';
import { PACKET_LENGTH } from '../../../protocols/onion/sphinx.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { NodeSigner } from '../../bitcoin/keys/signer-api.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Dialler } from './dialler.ts';
import { noDestination, OnionMessageError } from './errors.ts';
import { ANSWER_RATE, INTAKE_RATES, MAX_DUMMY_HOPS } from './limits.ts';
import { OwnPaths, type LastingPathOptions } from './own-paths.ts';
import { Questions, sentOf, type Asked, type AskOptions } from './questions.ts';
import { Sender } from './sender.ts';
import type { Surroundings } from './surroundings.ts';
import type { Content, Destination, Purpose, Received, SendOptions, Sent } from './types.ts';

export interface MessengerOptions {
  readonly around: Surroundings;
  readonly dialler: Dialler;
  readonly signer: Pick<NodeSigner, 'ecdh' | 'authenticateMessagePath'>;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
  readonly logger: Logger;
  /** Whether the node has woken, and has no working link yet. */
  readonly awaitsPeers?: () => boolean;
}

/** A question that waits for a link looks for one this often. */
const LINK_LOOK_MS = 250;

/** Only this node's own code chooses the types of answers, and it has fewer than these. */
const MAX_ANSWER_TYPES = 16;

export type Handler = (message: Received) => void | Promise<void>;

/**
 * Sends, forwards and receives onion messages (BOLT 4, "Onion Messages"). Messages promise nothing, so they take no part
 * in turns, and nothing of them is stored. Methods that send reject with `OnionMessageError`.
 */
export class Messenger {
  readonly #options: MessengerOptions;
  readonly #paths: OwnPaths;
  readonly #relay: Relay;
  readonly #sender: Sender;
  readonly #questions: Questions;
  readonly #answerRate: RateLimiter;
  readonly #handlers = new Map<bigint, Handler>();
  readonly #stopping = new AbortController();

  constructor(options: MessengerOptions) {
    const { around, dialler, signer, clock, randomBytes } = options;
    const ecdh = (publicKey: Uint8Array): Uint8Array => signer.ecdh(publicKey);
    // A message to this node arrives after the call that sent it has returned, like any other.
    const toSelf = (message: OnionMessage): void => queueMicrotask(() => this.receive(around.self, message));
    this.#options = options;
    this.#paths = new OwnPaths(around, signer, randomBytes);
    this.#relay = new Relay({ around, clock, ecdh, onArrival: (...arrived) => this.#arrived(...arrived) });
    this.#sender = new Sender({ around, dialler, ecdh, randomBytes, toSelf });
    this.#answerRate = new RateLimiter(clock, ANSWER_RATE, MAX_ANSWER_TYPES);
    const stopping = this.#stopping.signal;
    this.#questions = new Questions({ around, sender: this.#sender, paths: this.#paths, clock, randomBytes, stopping });
  }

  /** The number of messages that came since the start, by what became of them. */
  get counts(): Readonly<Record<Fate, number>> {
    return this.#relay.counts;
  }

  /** Sends a message without a reply path. Of several destinations it takes the first that it can reach. */
  async send(to: Destination | readonly Destination[], content: Content, options: SendOptions = {}): Promise<Sent> {
    let failure = noDestination();
    for (const destination of [to].flat()) {
      this.#stopping.signal.throwIfAborted();
      try {
        const way = await this.#sender.wayTo(destination, options);
        this.#sender.send(way, content);
        return sentOf(way);
      } catch (error) {
        if (!(error instanceof OnionMessageError)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  /** Sends a message with a reply path, and waits for the answer: see `Questions.ask`. After a sleep it waits for a link. */
  ask<T>(to: readonly Destination[], content: Content, options: AskOptions<T>): Promise<Asked<T>> {
    const { awaitsPeers, clock } = this.#options;
    const isAborted = this.#stopping.signal.aborted || options.signal?.aborted === true;
    if (isAborted || awaitsPeers?.() !== true) return this.#questions.ask(to, content, options);
    const paused = sleep(clock, LINK_LOOK_MS);
    return paused.then(() => this.ask(to, content, options));
  }

  /** Answers a message. If its path hid this node, so does the answer, unless `mayConnect` is true. */
  async reply(message: Received, content: Content, options: SendOptions = {}): Promise<Sent> {
    const { replyPath, hiddenBehind, broughtBy } = message;
    if (replyPath === undefined) throw new OnionMessageError('message_no_reply_path', 'the message has no reply path');
    const spend = (work: number): void => {
      if (this.#answerRate.take(String(content.type), work)) return;
      throw new OnionMessageError('message_too_many', 'this node has answered too many messages just now');
    };
    return this.send(replyPath, content, {
      spend,
      broughtBy,
      ...(options.mayConnect !== true && { hiddenBehind }),
      ...options,
    });
  }

  /** Names the function that gets the messages with one type of content. It must check their `purpose`. */
  handle(type: bigint, handler: Handler): void {
    if (this.#handlers.has(type)) throw new Error(`expected one handler for the content type ${type}, got a second`);
    this.#handlers.set(type, handler);
  }

  /** Makes at least one blinded path to this node, for offers and addresses: see `OwnPaths.lasting`. */
  pathsToSelf(purpose: Purpose, options?: LastingPathOptions): BlindedPath[] {
    return this.#paths.lasting(purpose, options);
  }

  /** Takes a peer's message. */
  receive(from: NodeId, message: OnionMessage): void {
    if (!this.#stopping.signal.aborted) this.#relay.receive(from, message);
  }

  stop(reason: RunnelError): void {
    this.#stopping.abort(reason);
    this.#options.dialler.stop();
  }

  #arrived({ pathId, content, replyPath }: Arrival, from: NodeId): void {
    const meaning = pathId && this.#paths.meaningOf(pathId);
    // BOLT 4, "Route Blinding": a path id that this node did not make may be a probe for who is behind a path.
    if (content === undefined || (pathId !== undefined && meaning === undefined)) return;
    const before = meaning?.beginsHere === true ? this.#options.around.self : from;
    const origin = meaning?.isHiding === true ? { hiddenBehind: before } : { hiddenBehind: undefined, broughtBy: from };
    this.#deliver({ content, purpose: meaning?.purpose, replyPath, ...origin }).catch((error: unknown) => {
      const { logger } = this.#options;
      // A stranger can cause the first kind at will, with a reply path that leads nowhere.
      if (error instanceof OnionMessageError || this.#stopping.signal.aborted)
        logger.debug({ err: error }, 'an onion message was not answered');
      else logger.warn({ err: error }, 'an onion message could not be handled');
    });
  }

  async #deliver(message: Received): Promise<void> {
    if (this.#questions.takes(message) || message.purpose?.kind === 'answer') return;
    await this.#handlers.get(message.content.type)?.(message);
  }
}

export interface RelayOptions {
  readonly around: Surroundings;
  readonly clock: Clock;
  readonly ecdh: Ecdh;
  /** Gets a message whose final node is this one, with the path key of its last hop and the peer that brought it. */
  readonly onArrival: (arrival: Arrival, from: NodeId) => void;
}

/** What became of a message: `limited` by the rates, `invalid` by BOLT 4, `undeliverable` to its next peer. */
export type Fate = 'forwarded' | 'arrived' | 'limited' | 'invalid' | 'undeliverable';

const MAX_WATCHED_PEERS = 4_096;

/** Takes the onion messages of peers within their rates, and passes on those for other nodes. It keeps none. */
class Relay {
  /** The number of messages since the start, by what became of them. */
  readonly counts: Record<Fate, number> = { forwarded: 0, arrived: 0, limited: 0, invalid: 0, undeliverable: 0 };
  readonly #options: RelayOptions;
  readonly #withChannel: SharedRate;
  readonly #withoutChannel: SharedRate;

  constructor(options: RelayOptions) {
    this.#options = options;
    this.#withChannel = new SharedRate(options.clock, INTAKE_RATES.withChannel);
    this.#withoutChannel = new SharedRate(options.clock, INTAKE_RATES.withoutChannel);
  }

  /** Takes a message of a peer, or one that this node sends to itself. */
  receive(from: NodeId, message: OnionMessage): void {
    this.counts[this.#fateOf(from, message)]++;
  }

  #fateOf(from: NodeId, received: OnionMessage): Fate {
    const { around, ecdh, onArrival } = this.#options;
    const rate = around.hasChannel(from) ? this.#withChannel : this.#withoutChannel;
    const cost = Math.max(1, Math.ceil(received.onionMessagePacket.length / PACKET_LENGTH));
    let message = received;
    for (let dummyHops = 0; dummyHops <= MAX_DUMMY_HOPS; dummyHops++) {
      // Each dummy hop counts as a small onion more, since it takes as much arithmetic.
      if (from !== around.self && !rate.take(from, dummyHops === 0 ? cost : 1)) return 'limited';
      const peeled = peelOnionMessage(message, ecdh);
      if (peeled === undefined) return 'invalid';
      if (peeled.kind === 'arrival') {
        onArrival(peeled, from);
        return 'arrived';
      }
      const next = around.nextNode(peeled.to);
      message = peeled.message;
      if (next !== around.self) return next !== undefined && around.hand(next, message) ? 'forwarded' : 'undeliverable';
    }
    return 'invalid';
  }
}

/** Limits each peer of a group, and all of them together. */
class SharedRate {
  readonly #each: RateLimiter;
  readonly #all: RateLimiter;

  constructor(clock: Clock, { each, all }: Readonly<Record<'each' | 'all', Rate>>) {
    this.#each = new RateLimiter(clock, each, MAX_WATCHED_PEERS);
    this.#all = new RateLimiter(clock, all, 1);
  }

  /** A peer that is beyond its own rate takes nothing from the others. */
  take(peer: NodeId, tokens: number): boolean {
    return this.#each.take(peer, tokens) && this.#all.take('all', tokens);
  }
}
