/** Declares what a dishonest payer and the world around it can do, and draws such moves. */
import type { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { Habits, type Plan } from '../seeds.ts';

export interface Setting {
  readonly adapter: 'fetch' | 'express';
}

/** A request. Its price depends on the router's prefix, on the path below it, and on a header. */
export interface Order {
  readonly method: 'GET' | 'POST' | 'HEAD';
  readonly tier: 'basic' | 'pro';
  readonly item: 'small' | 'large' | 'metered' | 'bytes' | 'seconds' | 'broken';
  readonly isFine: boolean;
  /** The `Idempotency-Key`, or 0 for none. */
  readonly key: number;
}

/**
 * The total that is signed. `due` covers all that was received through the channel and the new price. `dueHere` forgets
 * what was received in the other way, by HTTP or as a peer. `told` is what the paywall last said was spent.
 */
const TOTALS = ['due', 'dueHere', 'roundedDown', 'same', 'told', 'zero', 'ahead', 'all', 'beyond'] as const;
export type Total = (typeof TOTALS)[number];

/** A signature is over the total, over the highest earlier total, or made with the key of a stranger. */
export interface Signing {
  /** Counts back from the latest channel. So do `credit`, `challenge` and `back` below. */
  readonly channel: number;
  readonly total: Total;
  readonly signature: 'right' | 'earlier' | 'foreign';
}

const FORMS = ['l402', 'l402', 'charge', 'bearer', 'open', 'topUp', 'close', 'closeAgain'] as const;

export type Credential =
  | {
      readonly by: 'credit';
      readonly form: (typeof FORMS)[number];
      readonly credit: number;
      readonly challenge: number;
    }
  | (Signing & {
      readonly by: 'channel';
      readonly action: 'open' | 'voucher' | 'ahead' | 'close';
      /** False if an opening claims twice the capacity. */
      readonly hasTrueTerms: boolean;
    })
  | { readonly by: 'replay'; readonly back: number };

export type Act =
  | { readonly do: 'ask'; readonly order: Order; readonly credential: Credential }
  | (Signing & {
      readonly do: 'tell';
      readonly message: 'offer' | 'payment' | 'close';
      readonly amountMsat: bigint;
      readonly offersFirst: boolean;
    })
  | { readonly do: 'tellAgain'; readonly back: number }
  | { readonly do: 'crash'; readonly who: 'paywall' | 'node'; readonly afterTurns: number };

export type Move =
  | Act
  | { readonly do: 'together'; readonly acts: readonly Act[] }
  /** Gets an invoice for credit, as a new customer or for the latest credit, and pays it or not. */
  | { readonly do: 'buy'; readonly creditMsat: bigint; readonly isTopUp: boolean; readonly pays: boolean }
  /** Locks coins for the key of the paywall's 402. A payer of the first release does not prove its own key. */
  | { readonly do: 'fund'; readonly blocks: number; readonly provesKey: boolean }
  /** Has a miner take a rival of the funding, if no block has that yet. */
  | { readonly do: 'doubleSpend'; readonly channel: number }
  /** Somebody who has only the node's proof of a channel uses it, and then whatever the 402 reveals. */
  | { readonly do: 'useProof'; readonly channel: number; readonly action: 'voucher' | 'close'; readonly order: Order }
  /** Buys something for all that the paywall says is left. A theft would otherwise hide behind unspent money. */
  | { readonly do: 'spendRest' }
  | { readonly do: 'mine'; readonly blocks: number }
  | { readonly do: 'wait'; readonly seconds: number }
  /** The seller's node stays down until a move needs it. */
  | { readonly do: 'stopNode' };

export const EPISODES = 4;
const ACTS = ['ask', 'ask', 'tell'] as const;
const OTHERS = [
  'together',
  'together',
  'tellAgain',
  'crash',
  'buy',
  'fund',
  'doubleSpend',
  'useProof',
  'mine',
  'wait',
  'stopNode',
] as const;

export function drawPlan(random: Seeded): Plan<Setting, Move> {
  const moves = Array.from({ length: EPISODES }, () => drawEpisode(new Habits(random))).flat();
  return { setting: { adapter: random.pick(['fetch', 'express']) }, moves };
}

/** An episode begins with a new credit and a new channel, since earlier moves have mostly ended the old ones. */
function drawEpisode(habits: Habits): Move[] {
  const { random } = habits;
  const first = ['buy', 'fund', ...(random.chance(80) ? (['mine'] as const) : [])] as const;
  const moves = first.map((kind): Move => (kind === 'mine' ? { do: kind, blocks: 1 } : drawMove(habits, kind)));
  for (let left = random.between(15, 30); left > 0; left--) {
    const move = drawMove(habits, random.chance(80) ? habits.pick('act', ACTS) : habits.pick('other', OTHERS));
    moves.push(move);
    if (move.do === 'ask' && random.chance(40)) moves.push(vary(habits, move));
  }
  return random.chance(70) ? [...moves, { do: 'spendRest' }] : moves;
}

/** Returns the same request with one of its parts drawn anew. */
function vary(habits: Habits, ask: Extract<Act, { do: 'ask' }>): Act {
  const part = habits.random.pick(['method', 'tier', 'item', 'isFine', 'key', 'credential'] as const);
  if (part === 'credential') return { ...ask, credential: drawCredential(habits) };
  return { ...ask, order: { ...ask.order, [part]: drawOrder(habits)[part] } };
}

function drawMove(habits: Habits, kind: (typeof ACTS)[number] | (typeof OTHERS)[number]): Move {
  const { random } = habits;
  switch (kind) {
    case 'together': {
      const act = drawAct(habits, habits.pick('act', ACTS));
      const another = (): Act => (random.chance(50) ? act : drawAct(habits, habits.pick('act', ACTS)));
      const acts = [act, ...Array.from({ length: random.between(1, 5) }, another)];
      return { do: kind, acts: random.chance(30) ? [...acts, drawAct(habits, 'crash')] : acts };
    }
    case 'buy': {
      const creditMsat = random.pick([5_000n, 50_000n, 3_000_000n, 9_000_000n]);
      return { do: kind, creditMsat, isTopUp: random.chance(30), pays: random.chance(85) };
    }
    case 'fund':
      // On regtest the seller wants 60 blocks.
      return { do: kind, blocks: random.chance(85) ? 70 : random.pick([61, 35, 4]), provesKey: random.chance(70) };
    case 'doubleSpend':
      return { do: kind, channel: drawBack(random) };
    case 'useProof':
      return {
        do: kind,
        channel: drawBack(random),
        action: random.pick(['voucher', 'close']),
        order: drawOrder(habits),
      };
    case 'mine':
      return { do: kind, blocks: random.pick([1, 1, 1, 1, 2, 8, 35]) };
    case 'wait':
      return { do: kind, seconds: random.pick([1, 2, 61]) };
    case 'stopNode':
      return { do: kind };
    default:
      return drawAct(habits, kind);
  }
}

function drawAct(habits: Habits, kind: Act['do']): Act {
  const { random } = habits;
  switch (kind) {
    case 'ask':
      return { do: kind, order: drawOrder(habits), credential: drawCredential(habits) };
    case 'tell': {
      const message = random.chance(50) ? 'payment' : habits.pick('message', ['offer', 'payment', 'close']);
      return {
        do: kind,
        message,
        amountMsat: random.pick([1n, 999n, 3_000_001n]),
        offersFirst: random.chance(50),
        ...drawSigning(habits),
      };
    }
    case 'tellAgain':
      return { do: kind, back: random.between(0, 5) };
    case 'crash':
      return { do: kind, who: random.pick(['paywall', 'node']), afterTurns: random.between(0, 12) };
  }
}

const drawBack = (random: Seeded): number => random.pick([0, 0, 0, 0, 0, 0, 1, 2]);

const drawOrder = (habits: Habits): Order => ({
  method: habits.pick('method', ['GET', 'GET', 'GET', 'GET', 'POST', 'HEAD']),
  tier: habits.random.pick(['basic', 'pro']),
  item: habits.pick('item', ['small', 'large', 'metered', 'bytes', 'seconds', 'broken']),
  isFine: habits.random.chance(30),
  key: habits.pick('key', [0, 1, 2]),
});

const drawSigning = (habits: Habits): Signing => ({
  channel: drawBack(habits.random),
  total: habits.random.chance(40) ? 'due' : habits.pick('total', TOTALS),
  signature: habits.random.chance(85) ? 'right' : habits.random.pick(['earlier', 'foreign']),
});

function drawCredential(habits: Habits): Credential {
  const { random } = habits;
  const by = habits.pick('by', ['credit', 'channel', 'channel', 'replay']);
  if (by === 'replay') return { by, back: random.between(0, 8) };
  if (by === 'channel') {
    const action = random.chance(50) ? 'open' : habits.pick('action', ['voucher', 'voucher', 'ahead', 'close']);
    return { by, action, hasTrueTerms: random.chance(90), ...drawSigning(habits) };
  }
  const credit = drawBack(random);
  return { by, form: habits.pick('form', FORMS), credit, challenge: random.chance(80) ? credit : drawBack(random) };
}
