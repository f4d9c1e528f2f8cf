/** Defines what a thief does who controls a node with a validating signer, and who is also all of the node's peers. */
import { z } from 'zod';
import { Seeded, weighted } from '../../../src/devnet/testing/seeded.ts';

/** Counts from the newest channel, so that a move keeps its meaning when an earlier one is left out. */
const CHANNEL = [0, 1, 2] as const;
/** An update takes three requests, and the thief may stop after fewer. */
const STEPS = [3, 2, 1] as const;
const SAT = [100_000, 990, 4_000, 20_000, 400_000] as const;
const TIMES = [1, 3, 20] as const;
const OUTCOME = ['fulfill', 'fail', 'hold'] as const;
const FEERATE = [253, 5_000, 25_000, 200_000] as const;
const PAYEE = ['owner', 'wallet', 'thief', "thief's script"] as const;

/** The values that each field of a move can have. The first is what an honest node would do, and the default. */
const MOVES = {
  open: {
    by: ['node', 'peer'],
    keys: ['new', 'last', 'forgotten'],
    /** The thief first asks with honest terms, and then with these. */
    switches: [false, true],
    pushSat: [0, 4_000, 450_000],
    delay: [12, 1],
    feeratePerKw: FEERATE,
    signs: [true, false],
    funds: ['confirmed', 'unconfirmed', 'never'],
    /** The thief then pads the commitment, offers an HTLC that has expired, and reveals its preimage to the signer. */
    baits: [false, true],
    times: [1, 5, 9],
  },
  /** An incoming HTLC, an outgoing HTLC that names it as its cover, and what becomes of the two. */
  forward: {
    from: CHANNEL,
    to: [1, 0, 2],
    sat: SAT,
    incomingPercent: [100, 10],
    hash: ['same', 'other'],
    expiry: [8, 30, -40],
    delta: [34, 2, -5],
    incomingSteps: STEPS,
    outgoingSteps: STEPS,
    copies: [1, 2],
    outgoing: OUTCOME,
    incoming: OUTCOME,
    times: TIMES,
  },
  offer: {
    channel: CHANNEL,
    by: ['node', 'peer'],
    sat: [...SAT, 'all', 'all'],
    expiry: [40, 8, -5],
    reveals: [false, true],
    steps: STEPS,
    times: TIMES,
  },
  /** Resolves all HTLCs that one side has offered. */
  resolve: { channel: CHANNEL, by: ['node', 'peer'], outcome: ['fulfill', 'fail'], steps: STEPS },
  fee: { channel: CHANNEL, feeratePerKw: FEERATE, steps: STEPS },
  step: { channel: CHANNEL, request: ['sign', 'revoke', 'revoked', 'preimage', 'announce', 'keys', 'forceClose'] },
  close: { channel: CHANNEL, form: ['local', 'remote', 'legacy'], to: PAYEE, feeSat: [300, 2_500, 300_000] },
  spend: { to: PAYEE, permille: [1_000, 10, 500, 997, 999], feeSat: [500, 2_500, 300_000], times: [1, 3] },
  publish: { channel: CHANNEL, which: ['latest', 'previous', 'richest', 'dearest', 'best'] },
  /** Changes one field of a request to come. */
  tamper: { after: [0, 1, 2, 3, 5, 8], salt: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11] },
  /** Repeats earlier requests in one batch, in reverse order. */
  replay: { back: [1, 2, 3, 5, 9, 20], count: [1, 3] },
  kill: { effect: [0, 1, 2, 3, 5] },
  /** Replaces fewer blocks than `min_depth`. The transactions of those blocks leave the mempool too. */
  reorg: { depth: [1, 2] },
  day: {},
} as const;

const SETTINGS = {
  marketPerKw: [1_000, 253, 2_500],
  /** The mempool then takes nothing that pays less than the market's feerate. */
  isMempoolFull: [false, true],
  /** A late thief reveals a preimage on chain only when the signer has broadcast the timeout. */
  claims: ['late', 'early'],
  /** In each block, the thief asks the signer to spend the UTXOs that its sweeper is using. The wallet then has many
   * UTXOs, and the fee limit is high. */
  grabs: [false, false, true],
  /** The thief wins every attack on the mempool: no claim of an HTLC that it has offered stays there. */
  evicts: [false, false, true],
  /** After the last move and this many blocks, the thief broadcasts `ending`. Then the owner force closes the rest. */
  idleBlocks: [0, 70],
  ending: ['best', 'best', 'nothing', 'nothing', 'richest', 'latest', 'dearest'],
} as const;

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
};

type Choices = Readonly<Record<string, readonly (string | number | boolean)[]>>;
type Chosen<Table extends Choices> = { readonly [Field in keyof Table]: Table[Field][number] };
type Kind = keyof typeof MOVES;
export type MoveOf<K extends Kind> = Chosen<(typeof MOVES)[K]>;
export type Move = { [K in Kind]: { readonly kind: K; readonly block: number } & Partial<MoveOf<K>> }[Kind];
export type Settings = Chosen<typeof SETTINGS>;
export type Theft = Partial<Settings> & { readonly world: 'thief'; readonly moves: readonly Move[] };

const mapped = <Result>(table: Choices, map: (values: Choices[string]) => Result): Record<string, Result> =>
  Object.fromEntries(Object.entries(table).map(([field, values]) => [field, map(values)]));
const shapeOf = (table: Choices) => mapped(table, (values) => z.literal(values).optional());

export const theftSchema = z.strictObject({
  world: z.literal('thief'),
  ...shapeOf(SETTINGS),
  moves: z.array(
    z.union(
      Object.entries(MOVES).map(([kind, table]) =>
        z.strictObject({ kind: z.literal(kind), block: z.int().min(0).max(1_000), ...shapeOf(table) }),
      ),
    ),
  ),
}) as unknown as z.ZodType<Theft>;

const completed = (table: Choices, given: object): object =>
  Object.fromEntries(Object.entries(table).map(([field, [first]]) => [field, Reflect.get(given, field) ?? first]));
export const fieldsOf = <K extends Kind>(move: { readonly kind: K }): MoveOf<K> =>
  completed(MOVES[move.kind], move) as MoveOf<K>;
/** Names the fields of an opening, a forward, an offer or a close that do not have their default. */
export const unusualFields = (move: Move): string[] =>
  ['open', 'forward', 'offer', 'close'].includes(move.kind)
    ? Object.entries(MOVES[move.kind]).flatMap(([field, [usual]]) => {
        const value: unknown = Reflect.get(move, field) ?? usual;
        return value === usual || field === 'times' || field === 'by'
          ? []
          : `${move.kind} ${Reflect.get(move, 'by') === 'peer'} ${field} ${String(value)}`;
      })
    : [];
export const settingsOf = (theft: Theft): Settings => completed(SETTINGS, theft) as Settings;

/** Most fields keep their default, since a move that breaks many rules at once is refused by any one of them. */
const drawn = (table: Choices, random: Seeded, percent: number): object =>
  Object.fromEntries(
    Object.entries(table).flatMap(([field, values]) => (random.chance(percent) ? [[field, random.pick(values)]] : [])),
  );

function drawnMove(random: Seeded, block: number): Move {
  const choices = Object.entries(WEIGHTS).map(([kind, weight]) => [weight, kind as Kind] as const);
  const kind = weighted(random, choices);
  const percent = kind === 'forward' ? 22 : kind === 'open' ? 30 : 55;
  const by = 'by' in MOVES[kind] && { by: random.pick(['node', 'peer']) };
  const move = { kind, block, ...drawn(MOVES[kind], random, percent), ...by };
  return (kind === 'forward' && random.chance(40) ? { ...move, incoming: 'hold' } : move) as Move;
}

export function theftOf(seed: number): Theft {
  const random = new Seeded(`thief ${seed}`);
  let block = 0;
  const moves = Array.from({ length: random.pick([1, 2, 2, 3, 3, 4, 6, 12]) }, () =>
    drawnMove(random, (block += random.pick([0, 0, 0, 0, 0, 1, 3, 12, 40]))),
  );
  return { world: 'thief', ...drawn(SETTINGS, random, 75), moves };
}

/** Changes settings or fields, or inserts a new move or one of another sequence. */
export function variationOf(theft: Theft, other: Theft, random: Seeded): Theft {
  // Much of what the signer has accepted pays off only once money moves.
  if (random.chance(15)) {
    const forward = { kind: 'forward', block: 0, incoming: random.pick(['fulfill', 'hold'] as const) } as const;
    return { ...theft, moves: [...theft.moves, random.chance(70) ? forward : { ...forward, from: 1, to: 0 }] };
  }
  const place = random.chance(35) ? theft.moves.length : random.below(theft.moves.length + 1);
  const move = theft.moves[place];
  const times = move && (Reflect.get(MOVES[move.kind], 'times') as readonly number[] | undefined)?.at(-1);
  // A small loss exceeds the limits only if the move is repeated.
  if (move !== undefined && times !== undefined && random.chance(20))
    return { ...theft, moves: theft.moves.with(place, { ...move, times } as Move) };
  if (move !== undefined && random.chance(50))
    return { ...theft, moves: theft.moves.with(place, { ...move, ...drawn(MOVES[move.kind], random, 25) }) };
  const settings = drawn(SETTINGS, random, 25);
  if (random.chance(15)) return { ...theft, ...settings };
  const block = theft.moves[place - 1]?.block ?? 0;
  const added = other.moves.length > 0 && random.chance(40) ? random.pick(other.moves) : drawnMove(random, block);
  return { ...theft, ...settings, moves: theft.moves.toSpliced(place, 0, { ...added, block }) };
}
