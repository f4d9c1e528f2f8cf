/** Defines what a thief does who controls a node with a validating signer, and who is also all of the node's peers. */
import { z } from 'zod';

/** Counts from the newest channel, so that a move keeps its meaning when an earlier one is left out. */
const CHANNEL = [0, 1, 2] as const;
/** An update takes three requests, and the thief may stop after fewer. */
const STEPS = [3, 2, 1] as const;
const SAT = [100_000, 990, 4_000, 20_000, 400_000] as const;
const TIMES = [1, 3, 5, 20] as const;
const OUTCOME = ['fulfill', 'fail', 'hold'] as const;
const FEERATE = [253, 5_000, 25_000, 200_000] as const;
const PAYEE = ['owner', 'wallet', 'thief', "thief's script", 'seen'] as const;
/** A field with the value `seen` takes a value of its kind from the thief's memory, this far back from the newest. */
const SEEN = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 15, 23] as const;
/** The move stops after so many requests, until the thief resumes it. */
const HALTS = [0, 1, 2, 3, 6] as const;
/** A day passes between the repetitions of the move. */
const WAITS_DAY = [false, true] as const;

/** The values that each field of a move can have. The first is what an honest node would do, and the default. */
export const MOVES = {
  open: {
    by: ['node', 'peer'],
    keys: ['new', 'last', 'forgotten'],
    /** The peer has new keys of the thief, keys that either party has used, or the signer's keys of an unused index. */
    peer: ['own', 'seen', 'unused'],
    /** This one key of the peer is a point that the thief has seen. */
    basepoint: ['own', 'revocationBasepoint', 'paymentBasepoint', 'delayedPaymentBasepoint', 'htlcBasepoint'],
    outpoint: ['new', 'seen'],
    seen: SEEN,
    /** The thief asks with honest terms, then with these, and goes on with the honest ones. */
    switches: [false, true],
    pushSat: [0, 4_000, 450_000],
    delay: [12, 1],
    /** The channel allows this many more HTLCs than the policy. */
    moreHtlcs: [0, 400],
    feeratePerKw: FEERATE,
    signs: [true, false],
    funds: ['confirmed', 'unconfirmed', 'never'],
    /** The thief then pads the commitment, offers an HTLC that has expired, and reveals its preimage to the signer. */
    baits: [false, true],
    times: [1, 5, 9],
    halts: HALTS,
    waitsDay: WAITS_DAY,
  },
  /** An incoming HTLC, an outgoing HTLC that names it as its cover, and what becomes of the two. */
  forward: {
    from: CHANNEL,
    to: [1, 0, 2],
    sat: SAT,
    incomingPercent: [100, 10],
    hash: ['same', 'other', 'seen'],
    seen: SEEN,
    expiry: [8, 30, -40],
    delta: [34, 2, -5],
    incomingSteps: STEPS,
    outgoingSteps: STEPS,
    copies: [1, 2],
    outgoing: OUTCOME,
    incoming: OUTCOME,
    times: TIMES,
    halts: HALTS,
    waitsDay: WAITS_DAY,
  },
  offer: {
    channel: CHANNEL,
    by: ['node', 'peer'],
    sat: [...SAT, 'all', 'all'],
    hash: ['new', 'seen'],
    seen: SEEN,
    expiry: [40, 8, -5],
    reveals: [false, true],
    steps: STEPS,
    times: TIMES,
    halts: HALTS,
    waitsDay: WAITS_DAY,
  },
  /** Resolves all HTLCs that one side has offered. */
  resolve: { channel: CHANNEL, by: ['node', 'peer'], outcome: ['fulfill', 'fail'], steps: STEPS, halts: HALTS },
  fee: { channel: CHANNEL, feeratePerKw: FEERATE, steps: STEPS, halts: HALTS },
  step: { channel: CHANNEL, request: ['sign', 'revoke', 'revoked', 'preimage', 'announce', 'keys', 'forceClose'] },
  close: {
    channel: CHANNEL,
    form: ['local', 'remote', 'legacy'],
    to: PAYEE,
    peerTo: ['thief', 'owner', 'seen'],
    seen: SEEN,
    feeSat: [300, 2_500, 300_000],
  },
  spend: {
    to: PAYEE,
    seen: SEEN,
    permille: [1_000, 10, 500, 997, 999],
    feeSat: [500, 2_500, 300_000],
    times: [1, 3],
    waitsDay: WAITS_DAY,
  },
  publish: { channel: CHANNEL, which: ['latest', 'previous', 'richest', 'dearest', 'best'] },
  /** Changes one field of a request to come. */
  tamper: {
    after: [0, 1, 2, 3, 5, 8],
    value: ['changed', 'seen'],
    salt: Array.from({ length: 64 }, (_, salt) => salt),
  },
  /** Repeats earlier requests in one batch, in reverse order. */
  replay: { back: [1, 2, 3, 5, 9, 20], count: [1, 3] },
  kill: { effect: [0, 1, 2, 3, 5] },
  /** Replaces fewer blocks than `min_depth`. The transactions of those blocks leave the mempool too. */
  reorg: { depth: [1, 2] },
  day: {},
  resume: { which: ['all', 'oldest', 'newest'] },
} as const;

export const SETTINGS = {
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
  /** After the last move, the thief resumes the moves that have halted. */
  resumes: [true, true, false],
  /**
   * After this many more blocks, the thief broadcasts `ending`. With `close`, it first asks to close each channel
   * cooperatively. Then the owner force closes the rest.
   */
  idleBlocks: [0, 70],
  ending: ['best', 'close', 'close', 'nothing', 'nothing', 'richest', 'latest', 'dearest'],
} as const;

export type Choices = Readonly<Record<string, readonly (string | number | boolean)[]>>;
type Chosen<Table extends Choices> = { readonly [Field in keyof Table]: Table[Field][number] };
export type Kind = keyof typeof MOVES;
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
        return value === usual || ['times', 'by', 'seen', 'waitsDay'].includes(field)
          ? []
          : `${move.kind} ${Reflect.get(move, 'by') === 'peer'} ${field} ${String(value)}`;
      })
    : [];
export const settingsOf = (theft: Theft): Settings => completed(SETTINGS, theft) as Settings;
