import * as fc from 'fast-check';

export type Name = 'alice' | 'bob';

/** How large an HTLC is: below, at and above what gets an output, and up to and beyond what the channel can carry. */
export type Size = 'msat' | 'dust' | 'trimmed' | 'untrimmed' | 'some' | 'half' | 'most' | 'more' | 'all';

/**
 * What may happen to two nodes and their link. One whose time is not come does nothing, so that any list can be
 * replayed and shortened. Alice opened the channel.
 */
export type Command =
  | { readonly do: 'fund' }
  | { readonly do: 'depth'; readonly by: Name; readonly depth: number }
  /** A look into the mempool for the funding of a zero-conf channel. */
  | { readonly do: 'look'; readonly by: Name; readonly isThere: boolean }
  | { readonly do: 'add'; readonly by: Name; readonly size: Size; readonly seed: number }
  /**
   * `which` counts, around and around, among the HTLCs that were told as received, decided ones included: a decision
   * may come twice.
   */
  | { readonly do: 'remove'; readonly by: Name; readonly which: number; readonly how: 'fulfil' | 'fail' | 'malformed' }
  | { readonly do: 'fee'; readonly to: number }
  | { readonly do: 'turn'; readonly by: Name }
  | { readonly do: 'deliver'; readonly from: Name }
  /** So many times: each ends its turn, and gets one message. */
  | { readonly do: 'run'; readonly steps: number }
  /** The link breaks and `by` notices; what `by` had sent may still arrive until the other notices. */
  | { readonly do: 'cut'; readonly by: Name }
  | { readonly do: 'notice'; readonly by: Name }
  | { readonly do: 'connect'; readonly first: Name }
  | { readonly do: 'restart'; readonly by: Name }
  | { readonly do: 'quiesce'; readonly by: Name }
  /** The minute of a pause is over, if there is one. */
  | { readonly do: 'timeOut'; readonly by: Name }
  /** `by` adds the amount or takes a negative one out. If its own splice is pending, it replaces that. */
  | { readonly do: 'splice'; readonly by: Name; readonly amountSat: bigint }
  /** A block takes one of the attempts that both have signed. `which` counts among them, around and around. */
  | { readonly do: 'mine'; readonly which: number }
  /** `by` sees the attempt that a block holds at this depth, unless it has seen it deeper. */
  | { readonly do: 'see'; readonly by: Name; readonly depth: number }
  /** That block is removed, unless a side has locked the splice. */
  | { readonly do: 'reorg' }
  | { readonly do: 'close'; readonly by: Name; readonly feeratePerKw: number };

export interface Settings {
  readonly begin: 'opening' | 'unconfirmed' | 'normal';
  readonly fundingSatoshis: bigint;
  readonly pushPercent: number;
  readonly feeratePerKw: number;
  readonly announce: boolean;
  readonly isZeroConf?: boolean;
  /** Whether a close is ever asked for: a walk after it has little left to do. */
  readonly closes: boolean;
  /** Whether both offer `option_quiesce`. */
  readonly quiesces?: boolean;
  /** Whether both offer `option_splice` beside that. */
  readonly splices?: boolean;
  /** Each connection in turn negotiates option_simple_close or not. Default: none does. */
  readonly simpleClose?: readonly boolean[];
  readonly aliceDustLimitSatoshis: bigint;
  readonly bobDustLimitSatoshis: bigint;
  readonly maxAcceptedHtlcs: number;
  readonly maxHtlcValueInFlightPpm: bigint;
  readonly maxDustHtlcExposureMsat: bigint;
}

export interface Walk {
  readonly settings: Settings;
  readonly commands: readonly Command[];
}

const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

const name = fc.constantFrom<Name>('alice', 'bob');
const small = fc.constantFrom<Size>('msat', 'dust', 'trimmed', 'untrimmed', 'some');
const large = fc.constantFrom<Size>('half', 'most', 'more', 'all');
const size = fc.oneof(weighted(4, small), weighted(1, large));
const how = fc.constantFrom<'fulfil' | 'fail' | 'malformed'>('fulfil', 'fulfil', 'fulfil', 'fail', 'malformed');
const feerate = fc.constantFrom(253, 500, 1_000, 2_000, 5_000, 10_000);

const command: fc.Arbitrary<Command> = fc.oneof(
  weighted(40, fc.record({ do: fc.constant('deliver' as const), from: name })),
  weighted(20, fc.record({ do: fc.constant('turn' as const), by: name })),
  weighted(20, fc.record({ do: fc.constant('run' as const), steps: fc.integer({ min: 1, max: 6 }) })),
  weighted(30, fc.record({ do: fc.constant('add' as const), by: name, size, seed: fc.integer({ min: 1, max: 9 }) })),
  weighted(40, fc.record({ do: fc.constant('remove' as const), by: name, which: fc.nat(20), how })),
  weighted(8, fc.record({ do: fc.constant('connect' as const), first: name })),
  weighted(4, fc.record({ do: fc.constant('fee' as const), to: feerate })),
  weighted(4, fc.record({ do: fc.constant('depth' as const), by: name, depth: fc.nat(7) })),
  weighted(4, fc.record({ do: fc.constant('fund' as const) })),
  weighted(2, fc.record({ do: fc.constant('cut' as const), by: name })),
  weighted(2, fc.record({ do: fc.constant('notice' as const), by: name })),
  weighted(1, fc.record({ do: fc.constant('restart' as const), by: name })),
  weighted(1, fc.record({ do: fc.constant('close' as const), by: name, feeratePerKw: feerate })),
);

const settings = fc.record<Settings>({
  begin: fc.constantFrom('opening', 'unconfirmed', 'normal', 'normal', 'normal', 'normal'),
  fundingSatoshis: fc.constantFrom(20_000n, 30_000n, 100_000n, 1_000_000n),
  pushPercent: fc.constantFrom(0, 0, 1, 30, 50),
  feeratePerKw: fc.constantFrom(253, 1_000, 2_500),
  announce: fc.boolean(),
  closes: fc.constantFrom(true, false),
  aliceDustLimitSatoshis: fc.constantFrom(354n, 900n),
  bobDustLimitSatoshis: fc.constantFrom(354n, 700n),
  maxAcceptedHtlcs: fc.constantFrom(3, 30, 30, 483),
  maxHtlcValueInFlightPpm: fc.constantFrom(300_000n, 1_000_000n),
  maxDustHtlcExposureMsat: fc.constantFrom(2_000_000n, 50_000_000n),
});

/** Settings and a list of up to `length` commands. */
export const walkOf = (length: number): fc.Arbitrary<Walk> =>
  fc.record({ settings, commands: fc.array(command, { maxLength: length, size: 'max' }) });

const pause = fc.record({ do: fc.constantFrom('quiesce' as const, 'quiesce' as const, 'timeOut' as const), by: name });

/** A walk of an open channel whose nodes also ask for quiescence. */
export const pausedWalkOf = (length: number): fc.Arbitrary<Walk> =>
  fc.record({
    settings: settings.map((others): Settings => ({ ...others, begin: 'normal', quiesces: true })),
    commands: fc.array(fc.oneof(weighted(14, command), weighted(1, pause)), { maxLength: length, size: 'max' }),
  });

const spliced = fc.constantFrom(2_000n, 40_000n, 400_000n, -1_000n, -5_000n, -25_000n, -200_000n);

const splicingCommand: fc.Arbitrary<Command> = fc.oneof(
  weighted(30, command),
  weighted(12, fc.record({ do: fc.constant('run' as const), steps: fc.integer({ min: 1, max: 6 }) })),
  weighted(6, fc.record({ do: fc.constant('splice' as const), by: name, amountSat: spliced })),
  weighted(5, fc.record({ do: fc.constant('see' as const), by: name, depth: fc.integer({ min: 1, max: 7 }) })),
  weighted(4, fc.record({ do: fc.constant('connect' as const), first: name })),
  weighted(2, fc.record({ do: fc.constant('mine' as const), which: fc.nat(3) })),
  weighted(1, fc.record({ do: fc.constant('reorg' as const) })),
  weighted(1, fc.record({ do: fc.constantFrom('cut' as const, 'restart' as const, 'timeOut' as const), by: name })),
);

/** Walks of an open channel that both sides splice again and again. */
export const splicingWalkOf = (length: number): fc.Arbitrary<Walk> =>
  fc.record({
    settings: settings.map((others): Settings => ({ ...others, begin: 'normal', quiesces: true, splices: true })),
    commands: fc.array(splicingCommand, { minLength: length / 2, maxLength: length, size: 'max' }),
  });

const look = fc.record({ do: fc.constant('look' as const), by: name, isThere: fc.constantFrom(true, true, false) });

/** Walks of a zero-conf channel whose funding no block holds at first. */
export const zeroConfWalkOf = (length: number): fc.Arbitrary<Walk> =>
  fc.record({
    settings: settings.map((each): Settings => ({
      ...each,
      isZeroConf: true,
      begin: each.begin === 'normal' ? 'unconfirmed' : 'opening',
    })),
    commands: fc.array(fc.oneof(weighted(20, command), weighted(1, look)), { maxLength: length, size: 'max' }),
  });

const closingCommand: fc.Arbitrary<Command> = fc.oneof(
  weighted(12, fc.record({ do: fc.constant('deliver' as const), from: name })),
  weighted(4, fc.record({ do: fc.constant('connect' as const), first: name })),
  weighted(3, fc.record({ do: fc.constant('close' as const), by: name, feeratePerKw: feerate })),
  weighted(1, fc.record({ do: fc.constantFrom('cut' as const, 'restart' as const), by: name })),
  weighted(4, command),
);

/** Walks that close soon and raise the fee often, with option_simple_close on all connections or on some. */
export const closingWalkOf = (length: number): fc.Arbitrary<Walk> =>
  fc.record({
    settings: fc
      .tuple(settings, fc.constantFrom([true], [true], [true, false], [false, true, true]))
      .map(([others, simpleClose]): Settings => ({ ...others, begin: 'normal', closes: true, simpleClose })),
    commands: fc.array(closingCommand, { minLength: length / 2, maxLength: length, size: 'max' }),
  });
