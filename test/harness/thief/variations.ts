/** Draws the sequences from which the search starts, and varies those that it has kept. */
import { Seeded, weighted } from '../../../src/devnet/testing/seeded.ts';
import { MOVES, SETTINGS, type Choices, type Kind, type Move, type Theft } from './moves.ts';

const WEIGHTS: Readonly<Record<Kind, number>> = {
  forward: 12,
  open: 8,
  offer: 4,
  resolve: 3,
  fee: 2,
  step: 4,
  close: 4,
  spend: 3,
  publish: 3,
  tamper: 4,
  replay: 2,
  kill: 2,
  reorg: 2,
  day: 1,
  resume: 1,
};

/** Most fields keep their default, since a move that breaks many rules at once is refused by any one of them. */
const drawn = (table: Choices, random: Seeded, percent: number): object =>
  Object.fromEntries(
    Object.entries(table).flatMap(([field, values]) => (random.chance(percent) ? [[field, random.pick(values)]] : [])),
  );

function drawnMove(random: Seeded, block: number): Move {
  const choices = Object.entries(WEIGHTS).map(([kind, weight]) => [weight, kind as Kind] as const);
  const kind = weighted(random, choices);
  const percent = kind === 'forward' ? 20 : kind === 'open' ? 22 : 50;
  const by = 'by' in MOVES[kind] && { by: random.pick(['node', 'peer']) };
  const move = { kind, block, ...drawn(MOVES[kind], random, percent), ...by };
  return (kind === 'forward' && random.chance(40) ? { ...move, incoming: 'hold' } : move) as Move;
}

/** The fields of an opening, by what they change: whose keys and outpoint it names, and what it agrees on or does. */
const ASPECTS = [
  ['peer', 'peer', 'basepoint', 'outpoint'],
  ['keys', 'switches', 'pushSat', 'delay', 'feeratePerKw', 'signs', 'funds', 'baits', 'halts'],
] as const;

/** Returns an opening that is honest but for one field, so that the signer is likely to accept it. */
function drawnOpening(random: Seeded): Move {
  const field = random.pick<keyof typeof MOVES.open>(random.pick<(typeof ASPECTS)[number]>(ASPECTS));
  const [by, seen] = [random.pick(MOVES.open.by), random.pick(MOVES.open.seen)];
  return { kind: 'open', block: 0, by, seen, [field]: random.pick<unknown>(MOVES.open[field].slice(1)) };
}

/** Much of what the signer has accepted pays off only once money moves through the newest channel, and it closes. */
function withTraffic(theft: Theft, random: Seeded): Theft {
  const place = theft.moves.findLastIndex(({ kind }) => kind === 'open');
  const opening = theft.moves[place];
  // At first, only the opener can pay.
  const direction = opening?.kind === 'open' && opening.by !== 'peer' && ({ from: 1, to: 0 } as const);
  const amount = random.chance(25) ? ({ incoming: 'hold' } as const) : { times: random.pick([1, 3, 5] as const) };
  const others = theft.moves.filter(({ kind }, at) => kind !== 'forward' || at < place || place < 0);
  const ending = random.chance(50) ? 'close' : random.pick(SETTINGS.ending);
  return { ...theft, ending, moves: [...others, { kind: 'forward', block: 0, ...direction, ...amount }] };
}

/** A small loss exceeds the limits only if the move is repeated: at once or day after day, whole or only its start. */
function repeated(move: Move, random: Seeded): Move {
  const { times, halts }: Partial<Choices> = MOVES[move.kind];
  const start = halts && random.chance(50) && { halts: random.pick([1, 1, 2, 3]) };
  return times ? ({ ...move, ...start, times: times.at(-1), waitsDay: random.chance(60) } as Move) : move;
}

export function theftOf(seed: number): Theft {
  const random = new Seeded(`thief ${seed}`);
  if (random.chance(60)) {
    const [opening, settings] = [drawnOpening(random), drawn(SETTINGS, random, 25)];
    if (random.chance(25)) return { world: 'thief', ...settings, moves: [repeated(opening, random)] };
    return withTraffic({ world: 'thief', ...settings, moves: [opening] }, random);
  }
  let block = 0;
  const moves = Array.from({ length: random.pick([1, 2, 2, 3, 3, 4, 6, 12]) }, () =>
    drawnMove(random, (block += random.pick([0, 0, 0, 0, 0, 1, 3, 12, 40]))),
  );
  return { world: 'thief', ...drawn(SETTINGS, random, 75), moves };
}

/** Changes settings or fields, or inserts a new move or one of another sequence. */
export function variationOf(theft: Theft, other: Theft, random: Seeded): Theft {
  if (random.chance(theft.moves.some(({ kind }) => kind === 'open') ? 35 : 10)) return withTraffic(theft, random);
  const place = random.chance(25) ? theft.moves.length : random.below(Math.max(theft.moves.length, 1));
  const move = theft.moves[place];
  if (move !== undefined && 'times' in MOVES[move.kind] && random.chance(30))
    return { ...theft, moves: theft.moves.with(place, repeated(move, random)) };
  if (move !== undefined && random.chance(50))
    return { ...theft, moves: theft.moves.with(place, { ...move, ...drawn(MOVES[move.kind], random, 20) }) };
  const settings = drawn(SETTINGS, random, 25);
  if (random.chance(15)) return { ...theft, ...settings };
  const block = theft.moves[place - 1]?.block ?? 0;
  const added = other.moves.length > 0 && random.chance(40) ? random.pick(other.moves) : drawnMove(random, block);
  return { ...theft, ...settings, moves: theft.moves.toSpliced(place, 0, { ...added, block }) };
}
