import type { Clock } from '../../../common/runtime/clock.ts';
import { hostOf, isThisMachine } from '../../../common/runtime/ip-address.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';

/** How many challenges a minute the paywall makes. Each costs the node an invoice, and nobody has to pay it. */
export interface ChallengeLimits {
  /** For one IPv4 address, or one IPv6 network of 64 bits. */
  readonly perClient: number;
  readonly inAll: number;
}

/** The number of clients whose rate is watched. */
const MAX_CLIENTS = 10_000;

/** A payer asks once for the price, and perhaps once more for an invoice of another size. */
const CHALLENGES_OF_A_PAYMENT = 2;

/** A customer gets so many challenges a minute when strangers have used up the limits. */
const CHALLENGES_OF_A_CUSTOMER = 6;

/** Limits how often strangers can ask for prices without paying. */
export class ChallengeRate {
  readonly #clients: Buckets;
  /** These are by the id of a credit or stream channel. */
  readonly #customers: Buckets;

  constructor(clock: Clock, { perClient, inAll }: ChallengeLimits) {
    this.#clients = new Buckets(clock, perClient, inAll);
    this.#customers = new Buckets(clock, CHALLENGES_OF_A_CUSTOMER, inAll);
  }

  /**
   * Counts a challenge and returns whether it may be made. Programs on this machine share only the limit for all.
   * `customer` names an account that has bought something.
   */
  admits(address: string | undefined, customer: string | undefined): boolean {
    return this.#clients.take(clientOf(address)) || (customer !== undefined && this.#customers.take(customer));
  }

  /** Forgets the challenges that led to a payment, so that a client who pays often is never refused. */
  paid(address: string | undefined, customer: string): void {
    this.#clients.giveBack(address === undefined ? undefined : hostOf(address));
    this.#customers.giveBack(customer);
  }
}

const clientOf = (address: string | undefined): string | undefined =>
  address === undefined || isThisMachine(address) ? undefined : hostOf(address);

/** Counts challenges a minute for each key, and for all together. */
class Buckets {
  readonly #each: RateLimiter;
  readonly #all: RateLimiter;

  constructor(clock: Clock, each: number, inAll: number) {
    this.#each = new RateLimiter(clock, { burst: each, perSecond: each / 60 }, MAX_CLIENTS);
    this.#all = new RateLimiter(clock, { burst: inAll, perSecond: inAll / 60 }, 1);
  }

  take(key: string | undefined): boolean {
    return (key === undefined || this.#each.take(key)) && this.#all.take('all');
  }

  giveBack(key: string | undefined): void {
    if (key !== undefined) this.#each.giveBack(key, CHALLENGES_OF_A_PAYMENT);
    this.#all.giveBack('all', CHALLENGES_OF_A_PAYMENT);
  }
}
