/** Draws the life of a seed with splices in it. Its other moves are those of the same seed without splices. */
import { scaled, Seeded, weighted } from '../seeded.ts';
import { spliceWays, type SpliceWay } from '../simulated/splices.ts';
import { NEIGHBOURS, type NeighbourName } from './layouts.ts';
import { lifeOf, PINS, type Choice, type Deed, type LifePlan, type Move } from './moves.ts';

/** A neighbour brings a confirmed or an unconfirmed coin into a splice, an output that does not exist, or a coin of the victim. */
export type Input = 'coin' | 'unconfirmed' | 'madeUp' | 'victims';

/** A dishonest neighbour's splice may have so many more outputs, or a lock time so many blocks ahead. */
interface Extremes {
  readonly payouts?: number | undefined;
  readonly lockBlocks?: number | undefined;
}

interface Attempt {
  /** The feerate is so many percent of what the last block asked. A replacement pays at least what it must. */
  readonly percent: number;
  /** The victim is killed right before this commit, message or broadcast of the attempt, and starts again. */
  readonly killAt?: number | undefined;
}

export type SpliceDeed = { readonly peer: NeighbourName } & (
  | ({ readonly kind: 'splice'; readonly way: SpliceWay; readonly sat: number } & Attempt)
  /** A negative amount is taken out. A `decoy` is an output that looks like the victim's anchor. */
  | ({ readonly kind: 'peerSplice'; readonly sat: number; readonly input: Input; readonly decoy: boolean } & Attempt &
      Extremes)
  | ({ readonly kind: 'bumpSplice' | 'peerBumpSplice' } & Attempt)
  | { readonly kind: 'join'; readonly input: Input }
  | { readonly kind: 'abort'; readonly at: string }
  | { readonly kind: 'withhold' | 'doubleSpend' }
  | { readonly kind: 'release'; readonly attempt: 'first' | 'last'; readonly to: 'miner' | 'mempool' }
  /** With `which`, the first new block holds that commitment of the neighbour, on the funding that is left. */
  | { readonly kind: 'reorg'; readonly depth: number; readonly which?: Choice | undefined }
);

/** A neighbour sends these when it begins a splice, and these when it answers the victim's. */
const OWN_MESSAGES = [
  'splice_init',
  'tx_add_input',
  'tx_add_output',
  'tx_complete',
  'commitment_signed',
  'tx_signatures',
];
const ANSWERS = ['splice_ack', 'tx_complete', 'commitment_signed', 'tx_signatures'];
/** A splice takes the victim about this many commits, messages and broadcasts. */
const EFFECTS = 24;
/** Most splices and their sequels are over after so many blocks. */
const SPLICING_BLOCKS = 10;
const CHOICES: readonly Choice[] = ['latest', 'latest', 'previous', 'richest', 0];

export function splicingLifeOf(seed: number): LifePlan {
  const plan = lifeOf(seed);
  const random = new Seeded(`splices ${seed}`);
  const dice = new SpliceDice(random, plan);
  for (let count = random.between(1, 2); count > 0; count--) dice.splice();
  dice.largeSplice();
  dice.ordinarySplice();
  // The other moves often end a channel before its splice has begun, so in some lives they come later.
  const delay = random.fork('delay').chance(40) ? SPLICING_BLOCKS : 0;
  const others = plan.moves.map((move) => ({ ...move, block: move.block + delay }));
  const moves = random.chance(50) ? [...dice.moves, ...others] : [...others, ...dice.moves];
  return { ...plan, moves: moves.toSorted((a, b) => a.block - b.block), isPlayedOut: random.chance(40) };
}

class SpliceDice {
  readonly moves: Move[] = [];
  readonly #random: Seeded;
  readonly #extremes: Seeded;
  readonly #plan: LifePlan;

  constructor(random: Seeded, plan: LifePlan) {
    this.#random = random;
    this.#extremes = random.fork('extremes');
    this.#plan = plan;
  }

  /** Draws one splice, mostly with a dishonest neighbour, and what happens before and after it. */
  splice(): void {
    const random = this.#random;
    const { dishonest } = this.#plan;
    const peer = random.pick(dishonest.length > 0 && random.chance(80) ? dishonest : NEIGHBOURS);
    const isVillain = dishonest.includes(peer);
    const isOwners = random.chance(50);
    const block = random.between(0, random.pick([3, 3, 20]));
    const input = isVillain ? random.pick(['coin', 'coin', 'coin', 'madeUp', 'victims'] as const) : 'coin';
    const sat = scaled(random, 5_000, 2_000_000);
    if (isOwners && isVillain && random.chance(50)) this.#add(block, { kind: 'join', peer, input });
    if (isVillain) this.#trick(block, peer, isOwners ? ANSWERS : OWN_MESSAGES);
    const outage = isVillain ? [] : this.#outage(block, peer, isOwners ? ANSWERS : OWN_MESSAGES);
    this.moves.push(...outage.slice(0, 1));
    const decoy = isVillain && random.chance(20);
    const own = { kind: 'splice', peer, way: random.pick(spliceWays), sat: Math.ceil(sat / 4) } as const;
    const theirs = { kind: 'peerSplice', peer, sat: random.chance(60) ? sat : -sat, input, decoy } as const;
    const move = { ...(isOwners ? own : theirs), ...this.#attempt() };
    this.#add(block, move.kind === 'peerSplice' && isVillain ? { ...move, ...this.#extreme(move) } : move);
    this.moves.push(...outage.slice(1));
    if (isVillain && this.#extremes.chance(15))
      this.moves.push({ kind: 'error', peer, block: block + this.#extremes.between(0, 2), pauseMs: 1_000 });
    // Each payment revokes a commitment on every funding, before the lock and after it. A life goes on until the second.
    for (const after of [0, 4])
      if (after > 0 || random.chance(60))
        this.#add(block + after, {
          kind: 'receive',
          from: peer,
          sat: scaled(random, 1_000, 1_000_000),
          count: 1,
          expiry: 30,
        });
    for (let count = random.between(1, 3); count > 0; count--) this.#sequel(block, peer, isOwners);
  }

  /** A dishonest neighbour may also begin a splice without any trick, of any size, since it wants that one signed. */
  largeSplice(): void {
    const random = this.#extremes.fork('large');
    const peer = random.pickIfAny(this.#plan.dishonest);
    if (peer === undefined || random.chance(60)) return;
    const block = random.between(0, random.pick([3, 3, 20]));
    const terms = { payouts: random.between(4, 250), percent: random.pick([20, 30, 60, 150]) };
    const sat = random.pick([1, -1]) * scaled(random, 5_000, 2_000_000);
    const splice = { kind: 'peerSplice', peer, sat, input: 'coin', decoy: false, ...terms } as const;
    const sequel = random.pick<Deed>([
      { kind: 'error', peer },
      { kind: 'forceClose', peer },
      { kind: 'pin', peer, pin: random.pick(PINS) },
      { kind: 'peerBumpSplice', peer, percent: 60 },
    ]);
    this.moves.push(
      { block, pauseMs: 1_000, ...splice },
      { block: block + random.between(0, 3), pauseMs: 1_000, ...sequel },
    );
  }

  /** The owner may also splice with an honest neighbour, so that only a machine can fail. */
  ordinarySplice(): void {
    const random = this.#extremes.fork('ordinary');
    const peer = random.pickIfAny(NEIGHBOURS.filter((name) => !this.#plan.dishonest.includes(name)));
    if (peer === undefined || random.chance(50)) return;
    const block = random.between(0, 3);
    const terms = {
      way: random.pick<SpliceWay>(['in', ...spliceWays]),
      sat: scaled(random, 5_000, 500_000),
      percent: 150,
    };
    const outage = this.#outage(block, peer, ANSWERS);
    this.moves.push(
      ...outage.slice(0, 1),
      { kind: 'splice', peer, block, pauseMs: 1_000, ...terms },
      ...outage.slice(1),
    );
  }

  /** The machine of an honest neighbour may fail at any message. The first move comes before the splice, the others after it. */
  #outage(block: number, peer: NeighbourName, messages: readonly string[]): Move[] {
    const random = this.#extremes;
    const deeds: Deed[] = [
      { kind: 'stall', peer, at: random.pick(messages), passed: 0 },
      { kind: 'wait', minutes: random.between(2, 60) },
      { kind: 'comeBack', peer },
    ];
    return random.chance(40) ? deeds.map((deed) => ({ block, pauseMs: 1_000, ...deed })) : [];
  }

  #extreme({ input }: { readonly input: Input }): Extremes & { readonly input: Input } {
    const random = this.#extremes;
    return {
      input: input === 'coin' && random.chance(15) ? 'unconfirmed' : input,
      lockBlocks: random.chance(10) ? scaled(random, 1, 400_000_000) : undefined,
    };
  }

  #trick(block: number, peer: NeighbourName, messages: readonly string[]): void {
    const random = this.#random;
    const stallsAt = random.pick(['stfu', ...messages, 'start_batch', 'splice_locked']);
    const trick = weighted<Deed | undefined>(random, [
      [45, undefined],
      [20, { kind: 'stall', peer, at: stallsAt, passed: random.pick([0, 0, 0, 1]) }],
      [15, { kind: 'abort', peer, at: random.pick(messages.filter((type) => type !== 'splice_init')) }],
      [20, { kind: 'withhold', peer }],
    ]);
    if (trick !== undefined) this.#add(block, trick);
    if (trick?.kind === 'stall' && random.chance(60))
      this.#add(block + scaled(random, 1, 20), { kind: 'comeBack', peer });
    if (trick?.kind === 'withhold' && random.chance(70)) this.#add(block + scaled(random, 1, 40), this.#release(peer));
  }

  #sequel(spliced: number, peer: NeighbourName, isOwners: boolean): void {
    const random = this.#random;
    const malice = Number(this.#plan.dishonest.includes(peer));
    const block = spliced + random.between(0, 5);
    const add =
      (deed: Deed, at = block) =>
      (): void =>
        this.#add(at, deed);
    const which = malice === 0 ? 'latest' : random.pick(CHOICES);
    const broadcast = add({ kind: 'broadcast', peer, which, minedAfter: random.pick([0, 0, 3]) });
    const depth = random.between(1, 4);
    weighted(random, [
      [
        20,
        add(
          { kind: isOwners ? 'bumpSplice' : 'peerBumpSplice', peer, ...this.#attempt() },
          spliced + random.between(0, 1),
        ),
      ],
      [12, add({ kind: 'reorg', peer, depth }, spliced + depth)],
      [15 * malice, add({ kind: 'reorg', peer, depth, which }, spliced + depth)],
      [8, add({ kind: 'forceClose', peer })],
      [4, add({ kind: 'restart' })],
      [3 + 12 * malice, broadcast],
      [6 * malice, () => [add(this.#release(peer)), broadcast].forEach((deed) => deed())],
      [8 * malice, add({ kind: 'doubleSpend', peer }, spliced + random.between(0, 1))],
      [4 * malice, add({ kind: 'pin', peer, pin: random.pick(PINS) }, spliced)],
    ])();
  }

  #release(peer: NeighbourName): Deed {
    const random = this.#random;
    return {
      kind: 'release',
      peer,
      attempt: random.pick(['first', 'last']),
      to: random.pick(['miner', 'miner', 'mempool']),
    };
  }

  #attempt(): Attempt {
    const random = this.#random;
    return {
      percent: random.pick([20, 60, 150, 200, 300, 300]),
      killAt: random.chance(25) ? random.between(1, EFFECTS) : undefined,
    };
  }

  #add(block: number, deed: Deed): void {
    this.moves.push({ block, pauseMs: this.#random.chance(85) ? 1_000 : this.#random.between(0, 200), ...deed });
  }
}
