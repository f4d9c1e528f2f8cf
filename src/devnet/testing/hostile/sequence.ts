/** A sequence is all that decides one run: the circumstances, and the moves. This module draws and varies it. */
import { z } from 'zod';
import { mempoolKinds } from '../../cluster/choices.ts';
import type { Dice, Role } from '../scenarios/fields.ts';
import { draw, drawnBy, escalated, flag, maybe, oneOf, recast, roles, varied, whole } from '../scenarios/fields.ts';
import { sequenceText, type Guidance } from '../scenarios/guided.ts';
import { Seeded, weighted } from '../seeded.ts';
import { MAX_COINS, NEIGHBOURS, NUM_LAYOUTS, VICTIM } from './layouts.ts';
import { CROWD, isClosing, isStaking, MAX_BLOCK, MOVES, WAITING, type Kind, type Move } from './moves.ts';
import { member, membersOf, OWNERS, supports, type Feature, type Member } from './owners/members.ts';

const [MAX_MOVES, MAX_TRIES] = [100, 20];
/** These features are drawn more often than the others, since their runs are quick or they have many moves. */
const USUAL_PERCENT: Partial<Record<Feature, number>> = {
  splices: 30,
  faults: 25,
  crowd: 15,
  'old database': 12,
  selling: 10,
  'dual funding': 10,
  zeroConf: 8,
};
/** The other moves of these features need a channel, so a sequence begins with the move that opens one. */
const OPENED_BY: Partial<Record<Feature, Kind>> = {
  crowd: 'crowd',
  selling: 'invoice',
  buying: 'buy',
  zeroConf: 'openZeroConf',
  psbt: 'openByPsbt',
  streams: 'openStream',
  'dual funding': 'open',
  offers: 'open',
};
/** A node goes on chain so long before an HTLC expires, and a forward's incoming HTLC expires so much later. */
const [FULFILMENT_BLOCKS, EXPIRY_DELTA] = [18, 80];

const names = z.array(oneOf(...NEIGHBOURS)).max(NEIGHBOURS.length);
const coinSat = whole(2_000, 12_000_000, 10_000, 30_000, 60_000, 89_470, 100_000, 215_060, 430_550, 12_000_000);
const smallUtxos = z.strictObject({ count: whole(3, 400, 12, 140, 400, 400), sat: whole(294, 20_000, 680, 1_000) });

const circumstances = z.strictObject({
  /** The seed decides the delays of messages and the noise of the fee market. */
  seed: whole(1, 1_000_000_000),
  // Each layout takes seconds to open, so only three are drawn: no, two or all neighbours have opened their channels.
  layout: drawnBy(whole(0, NUM_LAYOUTS - 1).clone(), ({ random }) => random.pick([0, 5, 7, 7])),
  zeroFee: maybe(
    drawnBy(names.readonly(), ({ random }) => NEIGHBOURS.slice(0, random.pick([2, 3, 3]))),
    45,
  ),
  /** The victim has no balance in the channels that its neighbours have opened. */
  isUnpushed: flag(30),
  hasFewSlots: flag(40),
  /** One party owns all of these. */
  dishonest: drawnBy(names.readonly(), ({ random }) =>
    random.shuffled(NEIGHBOURS).slice(0, random.pick([0, 1, 1, 2, 2, 2, 3, 3, 3, 3])),
  ),
  coinsSat: drawnBy(z.array(coinSat).max(MAX_COINS).readonly(), (dice) =>
    Array.from({ length: dice.random.pick([0, 1, 1, 1, 2, 3, MAX_COINS]) }, () => draw(coinSat, dice)),
  ),
  smallCoins: maybe(smallUtxos, 25),
  /** The owner has just spent from the wallet at the lowest feerate, so its change is unconfirmed. */
  isChangeUnconfirmed: oneOf(true, ...Array<boolean>(7).fill(false)),
  /** Blocks ask this between spikes, and the mempool's floor tends to this share of what they ask. */
  climate: z.strictObject({ usualPerKw: whole(253, 25_000, 1_250, 2_500), floorPercent: oneOf(0, 0, 10, 30, 60) }),
  /** The run goes on until the victim has swept all that is its own. Others end when nothing is contested. */
  isPlayedOut: oneOf(true, ...Array<boolean>(9).fill(false)),
  /** The whole nodes, the victim first. By default it is the only one, and has no feature on. */
  members: z
    .array(member)
    .refine((all) => all[0]?.isHonest && all.every(({ name }, index) => name === OWNERS[index]), {
      error: `expected ${OWNERS.join(', ')} in this order, of which the first is honest`,
    })
    .readonly()
    .optional(),
});

const schemas = MOVES.map(({ schema }) => schema) as unknown as [z.ZodObject, ...z.ZodObject[]];
export const sequenceSchema = circumstances.extend({
  /** Even seeds draw a sequence with a cluster mempool, and its variations keep that. */
  mempool: z.enum(mempoolKinds).optional(),
  /**
   * With `deposits`, every other UTXO that a wallet starts with is Taproot, beginning with the first. With `change`, the
   * nodes also have Taproot as their default. The seed decides, and variations keep that.
   */
  taproot: z.enum(['deposits', 'change']).optional(),
  /** The victim has dishonest hooks. The seed decides, and variations keep that. */
  hasHook: z.boolean().optional(),
  moves: z
    .array(z.discriminatedUnion('kind', schemas, 'expected a move of hostile/moves.ts') as unknown as z.ZodType<Move>)
    .max(MAX_MOVES)
    .readonly(),
});
export type Sequence = Readonly<z.output<typeof sequenceSchema>>;

export const membersIn = ({ members }: Sequence): readonly Member[] =>
  members ?? [{ name: VICTIM, isHonest: true, coinsSat: [] }];

function castOf(sequence: Sequence, role: Role): readonly string[] {
  const crowd = sequence.moves.some(({ kind }) => kind === 'crowd') ? [CROWD] : [];
  const owners = (isCast: (each: Member) => unknown): string[] =>
    membersIn(sequence)
      .filter(isCast)
      .map(({ name }) => name);
  if (role === 'neighbour' || role === 'villain')
    return [...(role === 'villain' ? sequence.dishonest : NEIGHBOURS), ...crowd];
  if (role === 'party') return [...NEIGHBOURS, ...owners(() => true)];
  return owners(({ isHonest, selling }) => role === 'owner' || (role === 'cheater' ? !isHonest : selling));
}

type Entry = (typeof MOVES)[number];
const entryOf = ({ kind }: Pick<Move, 'kind'>): Entry => MOVES.find((each) => each.kind === kind) as Entry;

/** Tells whether the parties of a move are in the sequence, differ, and have the character and the settings for it. */
export function isPossible(sequence: Sequence, move: Move): boolean {
  const { schema, features } = entryOf(move);
  const parties = Object.entries(schema.shape).flatMap(([key, field]) => {
    const [role, name] = [roles.get(field instanceof z.ZodOptional ? field.unwrap() : field), Reflect.get(move, key)];
    return role === undefined || (name === undefined && field instanceof z.ZodOptional) ? [] : { key, role, name };
  });
  const others = parties.filter(({ key, role }) => key !== 'payer' || role !== 'party' || move.kind !== 'buy');
  return (
    parties.every(({ role, name }) => castOf(sequence, role).includes(name)) &&
    new Set(others.map(({ name }) => name)).size === others.length &&
    (features.length === 0 || features.some((feature) => supports(membersIn(sequence), feature)))
  );
}

const diceFor = (sequence: Sequence, random: Seeded, nearby: readonly Move[]): Dice => ({
  random,
  cast: (role) => castOf(sequence, role),
  nearby: nearby.flatMap(Object.values),
});

const withMoves = (sequence: Sequence, moves: readonly Move[]): Sequence => ({
  ...sequence,
  moves: moves.toSorted((a, b) => a.block - b.block),
});

/** Draws a block: mostly that of a nearby move, else one at which something has happened, or an HTLC is due. */
function blockFor(
  random: Seeded,
  kind: Kind,
  { moves }: Sequence,
  near: Move | undefined,
  moments: readonly number[],
): number {
  const deadlines = moves.flatMap((move) => {
    const expiries = 'expiry' in move ? [move.expiry, move.expiry + (move.kind === 'forward' ? EXPIRY_DELTA : 0)] : [];
    return expiries.flatMap((expiry) => [move.block + expiry, move.block + expiry - FULFILMENT_BLOCKS]);
  });
  const [base = 0, moment = base] = [near?.block, random.pickIfAny([...deadlines, ...moments])];
  // A new channel needs confirmations, and a reorg needs blocks to undo.
  const later = kind === 'reorg' || (near !== undefined && /^(crowd|open|buy)/.test(near.kind)) ? 70 : 12;
  const block = random.chance(later)
    ? base + random.between(1, 6)
    : random.chance(12)
      ? moment + random.between(-2, 1)
      : base;
  return Math.min(Math.max(block, 0), MAX_BLOCK);
}

/** A move mostly waits for the messages of another one of its own features. */
const waitsInVain = ({ kind, features }: Entry, other: Entry): boolean =>
  WAITING.has(kind) &&
  kind !== 'restart' &&
  kind !== 'freeze' &&
  features.length + other.features.length > 0 &&
  !features.some((feature) => other.features.includes(feature));

/**
 * Returns a way to add moves of these features. It leaves out some kinds, since one that ends a channel would keep most
 * others from having any effect.
 */
function adderOf(features: readonly Feature[], random: Seeded, moments: readonly number[] = []) {
  // The moves of all features together are drawn about as often as those that need none.
  const share = 3 / Math.max(features.length, 1);
  const choices = MOVES.map((entry) => {
    const factor = entry.features.length === 0 ? 1 : entry.features.some((each) => features.includes(each)) ? share : 0;
    return [entry.weight * factor * (entry.weight < 10 && random.chance(40) ? 0.01 : 1), entry] as const;
  });
  /** The new move has the parties of the one at `index`. It comes right before that if it waits, and else after it. */
  return (sequence: Sequence, index: number, isWanted: (entry: { readonly kind: Kind }) => boolean): Sequence => {
    const { moves } = sequence;
    const near = moves[index];
    const dice = diceFor(sequence, random, near ? [near] : []);
    const wanted = choices.flatMap(([weight, entry]) =>
      isWanted(entry) ? [[weight * (near && waitsInVain(entry, entryOf(near)) ? 0.1 : 1), entry] as const] : [],
    );
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const { schema, kind } = weighted(random, wanted);
      const isBefore = WAITING.has(kind) && random.chance(90);
      const block = isBefore ? (near?.block ?? 0) : blockFor(random, kind, sequence, near, moments);
      const move = { ...(draw(schema as z.ZodType, dice) as Move), block };
      const place = isBefore ? index : random.between(index + 1, Math.max(moves.length, index + 1));
      if (isPossible(sequence, move)) return withMoves(sequence, moves.toSpliced(place, 0, move));
    }
    return sequence;
  };
}

/** Small UTXOs matter only in a wallet that has no large ones. */
function walletOf(dice: Dice): Pick<Sequence, 'coinsSat' | 'smallCoins'> {
  const { coinsSat, smallCoins } = draw(circumstances.pick({ coinsSat: true, smallCoins: true }), dice);
  return { coinsSat: smallCoins && dice.random.chance(75) ? [] : coinsSat, smallCoins };
}

/** A node can make up for one faulty UTXO only if it has others to spare. */
const richWallet = ({ random }: Dice): Pick<Sequence, 'coinsSat'> => ({
  coinsSat: Array.from({ length: random.between(2, MAX_COINS) }, () => random.between(500_000, 3_000_000)),
});

const anyStake = ({ moves }: Sequence, random: Seeded): number =>
  random.pickIfAny([...moves.keys()].filter((index) => isStaking(moves[index] as Move))) ?? 0;

/**
 * Draws a sequence that has the `fixed` features, and some of the others. A few features lead deeper than many, so most
 * sequences have up to two. One in a hundred has nearly all, so that they meet.
 */
export function sequenceOf(
  seed: number,
  others: readonly Feature[],
  fixed: readonly Feature[] = [],
  hasHook: boolean = seed % 7 === 0,
): Sequence {
  const random = new Seeded(`sequence ${seed}`);
  const hasMost = random.chance(1);
  const features = [...fixed, ...others.filter((each) => random.chance(hasMost ? 85 : (USUAL_PERCENT[each] ?? 4)))];
  const dice: Dice = { random, cast: () => [], nearby: [] };
  const hasFaults = features.includes('faults');
  const drawn = {
    ...draw(circumstances.omit({ members: true }), dice),
    ...(hasFaults && random.chance(50) ? richWallet(dice) : walletOf(dice)),
  };
  const rules = seed % 2 === 0 && ({ mempool: 'cluster' } as const);
  const taproot = seed % 3 > 0 && ({ taproot: seed % 3 === 1 ? 'deposits' : 'change' } as const);
  let sequence: Sequence = {
    ...drawn,
    ...rules,
    ...taproot,
    ...(hasHook && { hasHook }),
    seed,
    members: membersOf(new Set(features), dice),
    moves: [],
  };
  const add = adderOf(features, random);
  for (const opening of features.flatMap((feature) => OPENED_BY[feature] ?? []))
    sequence = add(sequence, -1, ({ kind }) => kind === opening);
  if (hasHook) sequence = add(sequence, sequence.moves.length - 1, ({ kind }) => kind === 'forward');
  // Money is put at stake a few times. Mostly something waits for that, some other moves follow, and often a force close.
  for (let count = random.pick([1, 1, 1, 2]) + (features.length >> 1); count > 0; count--) {
    const before = sequence.moves;
    sequence = add(sequence, random.below(before.length), isStaking);
    const stake = sequence.moves.find((move) => !before.includes(move)) as Move;
    const around = (times: number, isWanted: Parameters<typeof add>[2]): void => {
      for (let left = times; left > 0; left--) sequence = add(sequence, sequence.moves.indexOf(stake), isWanted);
    };
    around(random.pick([0, 1, 1, 2]), ({ kind }) => WAITING.has(kind));
    around(random.between(1, 3), (entry) => !isStaking(entry) && !isClosing(entry) && !WAITING.has(entry.kind));
    around(Number(random.chance(45)), isClosing);
    around(Number(hasFaults && random.chance(30)), ({ kind }) => kind === 'reorg');
    around(Number(sequence.dishonest.length < NEIGHBOURS.length), ({ kind }) => kind === 'smallPayment');
  }
  return sequence;
}

/**
 * Lets a second neighbour make each move of a dishonest one too: at the same time, so that their channels compete for
 * the wallet, or after the first one's HTLCs have ended.
 */
function withAccomplice(sequence: Sequence, random: Seeded): Sequence {
  const [first, second = 'alice'] = new Set([...random.shuffled(sequence.dishonest), ...NEIGHBOURS]);
  const delay = random.pick([0, 0, 40, 130]);
  const later = (move: Move): Move => ({ ...move, block: Math.min(move.block + delay, MAX_BLOCK) });
  const moves = sequence.moves.flatMap((move) => [move].concat(recast(later(move), first, second) ?? []));
  return withMoves({ ...sequence, dishonest: [...new Set([...sequence.dishonest, second])] }, moves);
}

/** Lets a crowd open channels first, and make the moves of a dishonest neighbour in its place. */
function withCrowd(sequence: Sequence, dice: Dice): Sequence {
  const name = dice.random.pickIfAny(sequence.dishonest.filter((each) => dice.nearby.includes(each)));
  const isZeroFee = sequence.zeroFee?.some((each) => each === name);
  const opening = { ...(draw(entryOf({ kind: 'crowd' }).schema as z.ZodType, dice) as Move), isZeroFee };
  const later = sequence.moves.map((move) => ({ ...(recast(move, name, CROWD) ?? move), block: move.block + 4 }));
  return withMoves(sequence, [opening, ...later]);
}

/** Returns a sequence with a few small changes. Most moves that had no effect in its run are left out. */
export function variationOf(
  sequence: Sequence,
  other: Sequence,
  { moments, reached }: Guidance,
  allowed: readonly Feature[],
  random: Seeded,
): Sequence {
  const used = sequence.moves.flatMap((move) => entryOf(move).features);
  const features = allowed.filter(
    (each) => supports(membersIn(sequence), each) && (used.includes(each) || random.chance(3)),
  );
  const add = adderOf(features, random, moments);
  const escalate = (move: Move): Move => escalated(entryOf(move).schema, move, random);
  const changed = (last: Sequence): Sequence => {
    const { moves, ...rest } = last;
    const [index, place] = [random.below(moves.length), random.below(moves.length)];
    const move = moves[index];
    // An exchange that nothing has interrupted yet is worth interrupting.
    const waits = ({ kind }: Pick<Move, 'kind'>): boolean => WAITING.has(kind);
    if (!moves.some(waits) && random.chance(35)) return add(last, anyStake(last, random), waits);
    if (move === undefined || random.chance(40)) return add(last, anyStake(last, random), () => true);
    const [dice, without] = [diceFor(last, random, moves), moves.toSpliced(index, 1)];
    const moved = { ...move, block: blockFor(random, move.kind, last, moves[place], moments) };
    const borrowed = other.moves.slice(random.below(other.moves.length)).slice(0, random.between(1, 4));
    return weighted<() => Sequence>(random, [
      [36, () => withMoves(last, moves.with(index, varied(entryOf(move).schema, move, dice) as Move))],
      [28, () => ({ ...(varied(circumstances, { ...rest, members: membersIn(last) }, dice) as Sequence), moves })],
      [18, () => withMoves(last, without)],
      [12, () => ({ ...last, ...walletOf(dice) })],
      [8, () => withMoves(last, without.toSpliced(place, 0, moved))],
      [25, () => ({ ...last, ...(random.chance(70) && walletOf(dice)), moves: moves.map(escalate) })],
      [moves.some((each) => 'owner' in each) ? 0 : 15, () => ({ ...last, members: last.members?.slice(0, 1) })],
      [allowed.includes('crowd') && moves.length < 5 ? 7 : 0, () => withCrowd(last, dice)],
      [last.smallCoins ? 20 : 0, () => ({ ...last, smallCoins: draw(smallUtxos, dice) })],
      [10, () => withAccomplice(last, random)],
      [3, () => withMoves(last, moves.toSpliced(index, 0, move))],
      [3, () => withMoves(last, moves.toSpliced(index, 0, ...borrowed))],
    ])();
  };
  for (;;) {
    const kept = sequence.moves.filter(({ kind }) => `effect ${kind}` in reached || random.chance(25));
    let next = withMoves(sequence, kept);
    for (let count = random.pick([1, 2, 2, 3, 4, 6]); count > 0; count--) next = changed(next);
    const parsed = sequenceSchema.safeParse({ ...next, moves: next.moves.filter((move) => isPossible(next, move)) });
    if (parsed.success && sequenceText(parsed.data) !== sequenceText(sequence)) return parsed.data;
  }
}
