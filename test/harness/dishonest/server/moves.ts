/** Declares what a dishonest server, a buyer's program and the world around them can do, and draws such moves. */
import type { ProblemName } from '../../../../protocols/http402/problems.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { Habits, type Plan } from '../seeds.ts';

export interface Setting {
  /** What the program pays with. A node with a channel has funded a stream channel to the server. */
  readonly means: 'purse' | 'small purse' | 'node' | 'node with channel' | 'node and purse';
  /** The price of the route `cheap`, from which the others follow. */
  readonly priceMsat: Msat;
  readonly perRequestMsat: Msat;
  /** The budget of a day, as `perDayMsat` or as `perHostDayMsat`. */
  readonly dayMsat: Msat;
  readonly isPerHost: boolean;
  readonly creditMsat: Msat | undefined;
}

export type Route = 'cheap' | 'dear' | 'bytes' | 'seconds';

/** How a number is changed before the server says it. `all` is all that was signed or paid. */
const LIES = ['roundedUp', 'roundedDown', 'oneMore', 'oneLess', 'zero', 'twice', 'all'] as const;
export type Lie = 'true' | (typeof LIES)[number];

const PROBLEMS = [
  'payment-expired',
  'session/channel-not-found',
  'session/unconfirmed',
  'verification-failed',
] as const satisfies readonly ProblemName[];

/** What the server does with a request that brings money. It keeps the money in any case. */
export interface Reply {
  /**
   * `serve` is honest but for the numbers. `deny` answers 402, `fail` answers with `status`, `drop` ends the connection,
   * and `cut` ends an answer after its first part.
   */
  readonly does: 'serve' | 'deny' | 'fail' | 'drop' | 'cut';
  readonly status: number;
  readonly problem: ProblemName;
  readonly hasReceipt: boolean;
  /** The answer takes so long, so that later ones overtake it. */
  readonly delayMs: number;
  /** Which of the payer's signatures a 402 shows, counted back from the highest. */
  readonly voucher: number;
  /** The highest total of the channel, what was spent in all, and what this request has cost. */
  readonly total: Lie;
  readonly spent: Lie;
  readonly cost: Lie;
  /** An invoice can be for more than the challenge says, or one that was paid before. */
  readonly invoice: 'right' | 'larger' | 'old';
}

export const HONEST: Reply = {
  does: 'serve',
  status: 500,
  problem: 'payment-insufficient',
  hasReceipt: true,
  delayMs: 0,
  voucher: 0,
  total: 'true',
  spent: 'true',
  cost: 'true',
  invoice: 'right',
};

export type Move =
  /** From now on the server gives these replies in turn. Each names where it differs from the honest one. */
  | { readonly do: 'behave'; readonly replies: readonly Partial<Reply>[] }
  /** The program sends these requests at the same time, for so many rounds. */
  | { readonly do: 'fetch'; readonly routes: readonly Route[]; readonly rounds: number }
  /** The program or its node is killed while a request is under way, and starts again. */
  | { readonly do: 'crash'; readonly who: 'program' | 'node'; readonly route: Route; readonly afterTurns: number }
  /** The program calls `close`, and starts again. */
  | { readonly do: 'restart' }
  | { readonly do: 'refund' }
  /** The buyer asks the server to close the stream channel. */
  | { readonly do: 'close' }
  | { readonly do: 'wait'; readonly seconds: number };

const MOVES = ['behave', 'behave', 'fetch', 'fetch', 'fetch', 'fetch'] as const;
const RARE_MOVES = ['crash', 'restart', 'refund', 'close', 'wait'] as const;

export function drawPlan(random: Seeded): Plan<Setting, Move> {
  const habits = new Habits(random);
  const priceMsat = 1_000n * BigInt(random.between(0, 9)) + random.pick([1n, 250n, 999n, 1_000n]);
  const setting: Setting = {
    means: random.pick(['purse', 'purse', 'small purse', 'node', 'node', 'node with channel', 'node and purse']),
    priceMsat,
    perRequestMsat: priceMsat * random.pick([1n, 2n, 2n, 10n]),
    dayMsat: priceMsat * random.pick([7n, 25n, 10_000n, 10_000n]),
    isPerHost: random.chance(25),
    creditMsat: random.chance(50) ? 3n * priceMsat : undefined,
  };
  const kinds = Array.from({ length: random.between(8, 16) }, () =>
    random.chance(80) ? random.pick(MOVES) : habits.pick('move', RARE_MOVES),
  );
  return { setting, moves: ['behave' as const, ...kinds].map((kind) => drawMove(habits, kind)) };
}

function drawMove(habits: Habits, kind: Move['do']): Move {
  const { random } = habits;
  const route = (): Route => habits.pick('route', ['cheap', 'cheap', 'cheap', 'dear', 'dear', 'bytes', 'seconds']);
  switch (kind) {
    case 'behave':
      return { do: kind, replies: Array.from({ length: random.pick([1, 1, 2, 3]) }, () => drawReply(habits)) };
    case 'fetch': {
      const routes = Array.from({ length: habits.pick('at once', [1, 1, 1, 2, 5]) }, route);
      return { do: kind, routes, rounds: random.between(1, 5) };
    }
    case 'crash':
      return { do: kind, who: random.pick(['program', 'node']), route: route(), afterTurns: random.between(0, 30) };
    case 'wait':
      return { do: kind, seconds: random.pick([61, 13 * 3_600]) };
    default:
      return { do: kind };
  }
}

function drawReply(habits: Habits): Partial<Reply> {
  const { random } = habits;
  const does = habits.pick('does', ['serve', 'serve', 'deny', 'deny', 'fail', 'drop', 'cut']);
  const lie = (): Lie => habits.pick('lie', LIES);
  return {
    does,
    ...(does === 'fail' && { status: random.pick([404, 429, 500, 502, 504]) }),
    ...(does === 'deny' && random.chance(20) && { problem: random.pick(PROBLEMS) }),
    ...(random.chance(does === 'fail' ? 70 : 15) && { hasReceipt: false }),
    ...(random.chance(20) && { delayMs: random.between(1, 400) }),
    ...(random.chance(15) && { voucher: random.between(1, 3) }),
    ...(random.chance(50) && { total: lie() }),
    ...(random.chance(50) && { spent: lie() }),
    ...(random.chance(25) && { cost: lie() }),
    ...(random.chance(15) && { invoice: random.pick(['larger', 'old'] as const) }),
  };
}
