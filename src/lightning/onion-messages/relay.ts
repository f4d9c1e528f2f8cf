import type { Ecdh } from '../../../protocols/onion/blinding.ts';
import { peelOnionMessage, type Arrival, type OnionMessage } from '../../../protocols/onion/onion-message.ts';
import { PACKET_LENGTH } from '../../../protocols/onion/sphinx.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import { INTAKE_RATES, MAX_DUMMY_HOPS } from './limits.ts';
import type { Surroundings } from './surroundings.ts';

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
export class Relay {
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
