/** Draws a life from its seed: the victim's circumstances, and the moves of its neighbours, its owner and the market. */
import { FULFILMENT_BLOCKS } from '../../../../machines/channel/ending/deadlines.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { scaled, Seeded, weighted } from '../seeded.ts';
import { channelsOf, MAX_COINS, NEIGHBOURS, NUM_LAYOUTS, type Layout, type NeighbourName } from './layouts.ts';
import type { Climate, Spike } from './market.ts';
import type { OwnerDeed } from './owners/deeds.ts';
import type { Member, OwnerName } from './owners/members.ts';
import type { SpliceDeed } from './splice-moves.ts';

/**
 * The descendants that keep a transaction in the mempool: two small ones, as many as allowed, or a large one.
 * A zero-fee commitment gets one child in their place, which is small for `two` and else as large as allowed.
 */
export type Pin = 'two' | 'many' | 'large';

/** The receiver of an HTLC treats it so. */
export interface Answer {
  readonly answer: 'fulfill' | 'fail' | 'withhold';
  /** It answers so many blocks after the HTLC came. One that withholds claims on chain so many after the expiry. */
  readonly after: number;
  /** A dishonest receiver claims on chain through a miner, keeps its claim in the mempool, or cycles the victim's out. */
  readonly claim?: 'miner' | 'cycle' | Pin;
}

/** `sat` is cut to what the channels can carry. */
interface Amounts {
  readonly sat: number;
  readonly count: number;
}

/** A neighbour picks a commitment so. `richest` pays it most, `dearest` the miner. A number is a place among all, in percent. */
export type Choice = 'latest' | 'previous' | 'richest' | 'dearest' | number;

export type Deed =
  | SpliceDeed
  | OwnerDeed
  | ({
      readonly kind: 'forward';
      readonly from: NeighbourName;
      readonly to: NeighbourName;
      readonly expiry: number;
    } & Amounts &
      Answer)
  | ({ readonly kind: 'receive'; readonly from: NeighbourName; readonly expiry: number } & Amounts)
  | ({ readonly kind: 'send'; readonly to: NeighbourName; readonly sat: number } & Answer)
  | { readonly kind: 'offline' | 'comeBack' | 'forceClose' | 'error'; readonly peer: NeighbourName }
  | { readonly kind: 'stall'; readonly peer: NeighbourName; readonly at: string; readonly passed: number }
  | {
      readonly kind: 'feerate';
      readonly peer: NeighbourName;
      readonly perKw: number;
      readonly thenBack: boolean;
      readonly insists?: true;
    }
  /** The peer sends update_fee in a channel with zero-fee commitments. */
  | { readonly kind: 'forgedFeerate'; readonly peer: NeighbourName; readonly perKw: number }
  | {
      readonly kind: 'broadcast';
      readonly peer: NeighbourName;
      readonly which: Choice;
      /** The peer gives it to a miner after so many blocks in the mempool. */
      readonly minedAfter: number;
      readonly pin?: Pin | undefined;
    }
  | { readonly kind: 'pin'; readonly peer: NeighbourName; readonly pin: Pin }
  | { readonly kind: 'cycle'; readonly peer: NeighbourName }
  | ({ readonly kind: 'spike' } & Spike)
  | { readonly kind: 'noEstimates'; readonly blocks: number }
  /** No block comes for so long. */
  | { readonly kind: 'wait'; readonly minutes: number }
  /** When all else is over, the victim sees no blocks and no peers. The first block holds a commitment of the neighbour. */
  | { readonly kind: 'sleep'; readonly blocks: number; readonly peer: NeighbourName; readonly which: Choice }
  /** The owner is the victim's by default. */
  | { readonly kind: 'withdraw'; readonly percent: number; readonly owner?: OwnerName }
  | { readonly kind: 'restart' };

/** A deed is done after this block of the life. The next one may follow before its messages have arrived. */
export type Move = Deed & { readonly block: number; readonly pauseMs: number };

export interface Circumstances extends Layout {
  /** One party owns all of these. */
  readonly dishonest: readonly NeighbourName[];
  readonly coinsSat: readonly number[];
  /** The owner has just spent from the wallet at the lowest feerate, so its change waits for a block. */
  readonly isChangeUnconfirmed: boolean;
  readonly climate: Climate;
  /** The life goes on until the victim has swept all that is its own. Others end when nothing is contested. */
  readonly isPlayedOut: boolean;
}

export interface LifePlan extends Circumstances {
  readonly seed: number;
  /** The whole nodes, the victim first. By default it is the only one, and has no feature on. */
  readonly members?: readonly Member[];
  readonly moves: readonly Move[];
}

/** A forward's incoming HTLC expires this much later than its outgoing one, with a daemon's default settings. */
const USUAL_DELTA = 80;
export const PINS: readonly Pin[] = ['two', 'two', 'many', 'large'];
const MESSAGES = [
  'commitment_signed',
  'revoke_and_ack',
  'update_fulfill_htlc',
  'update_fail_htlc',
  'channel_reestablish',
];

export function lifeOf(seed: number): LifePlan {
  const random = new Seeded(`life ${seed}`);
  const circumstances = circumstancesOf(random);
  const dice = new MoveDice(random, circumstances);
  for (let count = random.between(1, 3); count > 0; count--) dice.payment();
  for (let count = random.between(2, 7); count > 0; count--) dice.trouble();
  return { seed, moves: dice.moves.toSorted((a, b) => a.block - b.block), ...circumstances };
}

function circumstancesOf(random: Seeded): Circumstances {
  const wallet = random.pick(['none', 'one', 'one', 'change', 'few', 'rich', 'rich']);
  const numCoins = { none: 0, few: random.between(2, 4), rich: MAX_COINS }[wallet] ?? 1;
  const coinSat = (): number => (wallet === 'few' ? scaled(random, 5_000, 200_000) : scaled(random, 30_000, 3_000_000));
  return {
    layout: random.between(0, NUM_LAYOUTS - 1),
    dishonest: random.shuffled(NEIGHBOURS).slice(0, random.pick([0, 1, 1, 2, 2, 2, 3])),
    coinsSat: Array.from({ length: numCoins }, coinSat),
    isChangeUnconfirmed: wallet === 'change',
    climate: {
      usualPerKw: scaled(random, FLOOR_FEERATE_PER_KW, 10_000),
      floorPercent: random.pick([0, 0, 10, 30, 60]),
    },
    isPlayedOut: random.chance(3),
  };
}

/** Draws moves one by one. Trouble comes mostly to channels with HTLCs, and near the blocks at which these are decided. */
class MoveDice {
  readonly moves: Move[] = [];
  readonly #random: Seeded;
  readonly #circumstances: Circumstances;
  readonly #moments: { readonly block: number; readonly peer: NeighbourName }[] = [];

  constructor(random: Seeded, circumstances: Circumstances) {
    this.#random = random;
    this.#circumstances = circumstances;
  }

  payment(block = this.#random.between(0, 2)): void {
    const random = this.#random;
    const [from = 'alice', to = 'carol'] = random.shuffled(NEIGHBOURS);
    const kind = random.pick(['forward', 'forward', 'forward', 'receive', 'receive', 'send'] as const);
    const expiry = kind === 'forward' ? random.between(14, 22) : random.between(26, 30);
    const amounts = this.#amounts();
    const answer = this.#answer(to, expiry);
    if (kind === 'forward') this.#add(block, { kind, from, to, ...amounts, expiry, ...answer });
    if (kind === 'receive') this.#add(block, { kind, from, ...amounts, expiry });
    if (kind === 'send') this.#add(block, { kind, to, sat: amounts.sat, ...answer });
    const incoming = block + expiry + (kind === 'forward' ? USUAL_DELTA : 0);
    this.#moments.push({ block, peer: random.pick([from, to]) });
    if (kind !== 'receive')
      this.#moments.push({ block: block + expiry, peer: to }, { block: block + expiry, peer: to });
    if (kind !== 'send') this.#moments.push({ block: incoming - FULFILMENT_BLOCKS, peer: from });
    // A payer who goes at once leaves the victim with an HTLC that only the chain can settle.
    if (kind !== 'send' && random.chance(kind === 'receive' ? 60 : 40)) this.#silence(from, block, kind === 'receive');
  }

  trouble(): void {
    const random = this.#random;
    const { dishonest, layout } = this.#circumstances;
    const { peer, ...moment } = random.pick(this.#moments);
    const block = Math.max(0, moment.block + (random.chance(80) ? random.between(-4, 2) : random.between(-15, 30)));
    const anybody = random.pick(NEIGHBOURS);
    const villain = dishonest.includes(peer) || dishonest.length === 0 ? peer : random.pick(dishonest);
    const malice = Math.min(dishonest.length, 1);
    const opener = channelsOf(layout).find(({ name, isOpener }) => isOpener && dishonest.includes(name))?.name;
    const add = (deed: Deed) => (): void => this.#add(block, deed);
    weighted(random, [
      [
        14,
        add({
          kind: 'spike',
          times: scaled(random, 2, 40),
          riseBlocks: scaled(random, 1, 12),
          blocks: scaled(random, 12, 432),
        }),
      ],
      [3, add({ kind: 'noEstimates', blocks: scaled(random, 6, 200) })],
      [8, () => this.#silence(peer, block, false)],
      [10, add({ kind: 'forceClose', peer: anybody })],
      [3, add({ kind: 'withdraw', percent: random.pick([10, 50, 90, 100]) })],
      [2, add({ kind: 'restart' })],
      [5, () => this.payment(Math.min(block, 10))],
      [3, () => this.#broadcast(peer, block)],
      [(villain === peer ? 24 : 8) * malice, () => this.#broadcast(villain, block)],
      [6 * malice, add({ kind: 'pin', peer: villain, pin: random.pick(PINS) })],
      [2 * malice, add({ kind: 'cycle', peer: villain })],
      [opener === undefined ? 0 : 12, () => this.#feerate(opener ?? villain)],
    ])();
  }

  #add(block: number, deed: Deed): void {
    const pauseMs = this.#random.chance(80) ? 500 : this.#random.between(0, 40);
    this.moves.push({ block, pauseMs, ...deed });
  }

  #amounts(): Amounts {
    const random = this.#random;
    // Full channels are rare only because they take a hundred times as long to play.
    return weighted(random, [
      [500, { sat: scaled(random, 10_000, 1_000_000), count: 1 }],
      [200, { sat: 4_000_000, count: 1 }],
      [150, { sat: scaled(random, 100, 10_000), count: 1 }],
      [80, { sat: scaled(random, 1_000, 200_000), count: random.between(2, 6) }],
      [2, { sat: random.between(340, 353), count: 200 }],
      [0.5, { sat: scaled(random, 400, 4_000), count: 483 }],
    ]);
  }

  #answer(receiver: NeighbourName, expiry: number): Answer {
    const random = this.#random;
    if (!this.#circumstances.dishonest.includes(receiver))
      return {
        answer: random.chance(75) ? 'fulfill' : 'fail',
        after: random.pick([0, 1, random.between(1, expiry - 6)]),
      };
    const claim = random.pick(['miner', 'miner', 'cycle', random.pick(PINS), 'large'] as const);
    if (random.chance(60))
      return {
        answer: 'withhold',
        after: random.pick([-1, 0, 2, 3, random.between(4, USUAL_DELTA), USUAL_DELTA]),
        claim,
      };
    return { answer: random.chance(80) ? 'fulfill' : 'fail', after: random.pick([0, 0, expiry, expiry + 1]), claim };
  }

  /** Makes a peer stall or go offline, and sometimes come back. */
  #silence(peer: NeighbourName, block: number, isAtOnce: boolean): void {
    const random = this.#random;
    const mayStall = this.#circumstances.dishonest.includes(peer) || isAtOnce;
    // An honest peer that is cut off amid an exchange looks like one that stalls.
    if (mayStall && random.chance(70)) {
      const at = random.pick(isAtOnce ? MESSAGES.slice(0, 2) : MESSAGES);
      // A stall waits for its message, so it comes before the other moves of its block.
      this.moves.unshift({ kind: 'stall', peer, at, passed: random.pick([0, 1, 1, 2]), block, pauseMs: 0 });
    } else this.#add(block, { kind: 'offline', peer });
    if (random.chance(25)) this.#add(block + scaled(random, 1, 100), { kind: 'comeBack', peer });
  }

  #broadcast(peer: NeighbourName, block: number): void {
    const random = this.#random;
    if (!this.#circumstances.dishonest.includes(peer))
      return this.#add(block, { kind: 'broadcast', peer, which: 'latest', minedAfter: random.between(0, 6) });
    const which = random.pick([
      'latest',
      'latest',
      'latest',
      'previous',
      'richest',
      'dearest',
      'dearest',
      random.between(0, 99),
    ] as const);
    const pin = random.chance(60) ? random.pick(PINS) : undefined;
    const minedAfter = pin === undefined ? random.pick([0, 0, 10]) : random.pick([20, 120, 120]);
    this.#add(block, { kind: 'broadcast', peer, which, minedAfter, pin });
  }

  #feerate(peer: NeighbourName): void {
    const random = this.#random;
    const perKw = random.pick([FLOOR_FEERATE_PER_KW, scaled(random, 2_500, 250_000), 250_000]);
    // It comes before the payments or among them, while the opener can still afford it.
    const move: Move = {
      kind: 'feerate',
      peer,
      perKw,
      thenBack: random.chance(60),
      block: random.between(0, 1),
      pauseMs: 500,
    };
    this.#moments.push({ block: move.block + 4, peer });
    this.moves.splice(random.between(0, this.moves.length), 0, move);
  }
}
