/** Draws which features are on in a life, and the whole nodes that have them. */
import { FLOOR_FEERATE_PER_KW } from '../../../../../protocols/feerate.ts';
import { scaled, type Seeded } from '../../seeded.ts';
import { NEIGHBOURS, VICTIM, type NeighbourName } from '../layouts.ts';
import type { Climate } from '../market.ts';

/** This node begins without a channel. It buys channels, and others open channels and stream channels to it. */
export const SHOP = 'erin';
/** This node has a channel with the victim, and sells channels. */
export const PROVIDER = 'frank';
export type OwnerName = typeof VICTIM | typeof SHOP | typeof PROVIDER;

const FEATURES = [
  'splices',
  'selling',
  'buying',
  'zeroConf',
  'cold',
  'psbt',
  'streams',
  'tower',
  'orders',
  'apps',
  'light',
] as const;
/** Each of these is drawn from a fork of its own, so the lives without them are as if they did not exist. */
const FORKED_FEATURES = ['zeroFee', 'dual funding'] as const;
export type Feature = (typeof FEATURES | typeof FORKED_FEATURES)[number];

/** A whole node has a daemon's default settings, but for these. Amounts are in sat. */
export interface Member {
  readonly name: OwnerName;
  readonly isHonest: boolean;
  readonly isLight?: boolean;
  /** The victim has these coins beside those of its circumstances. */
  readonly coinsSat: readonly number[];
  readonly dustLimitSat?: number;
  readonly selling?: { readonly unpaidBudgetSat: number; readonly jitChannelSat: number };
  readonly buying?: {
    readonly maxPriceSat: number;
    readonly monthlyBudgetSat: number;
    readonly keepInboundSat: number;
  };
  /** The node takes zero-conf channels from the other whole nodes. */
  readonly takesZeroConf?: boolean;
  /** The node takes splices from the other whole nodes and from these neighbours alone. */
  readonly splicePeers?: readonly NeighbourName[];
  readonly cold?: { readonly keepHotSat: number; readonly maxFeeratePerKw: number };
  /** Stream channels that pay the node last so many blocks at most, so that they expire within a life. */
  readonly streamBlocks?: number;
  /** A stranger's tower takes the node as a guest, and may be dishonest. */
  readonly tower?: 'own' | 'guest';
  /** The node opens channels with zero-fee commitments. */
  readonly opensZeroFee?: boolean;
  /** The node offers dual funding, and adds up to this amount to the channels of any peer. */
  readonly dualFunding?: { readonly contributionSat: number };
  /** A wallet app may spend this much in all. */
  readonly appBudgetSat?: number;
}

/** Four lives in ten have most features, and as many have some. */
export function featuresOf(random: Seeded): ReadonlySet<Feature> {
  const percent = random.pick([85, 85, 35, 35, 10]);
  // Most channels keep the type and the protocol that a node has by default.
  const forked = FORKED_FEATURES.filter((feature) => random.fork(`draw ${feature}?`).chance(Math.min(percent, 35)));
  return new Set([...FEATURES.filter(() => random.chance(percent)), ...forked]);
}

export function membersOf(random: Seeded, features: ReadonlySet<Feature>, climate: Climate): Member[] {
  const has = (...some: Feature[]): boolean => some.some((feature) => features.has(feature));
  const coins = (numCoins: number, leastSat: number): number[] =>
    Array.from({ length: numCoins }, () => scaled(random, leastSat, 8_000_000));
  const selling = (): Pick<Member, 'selling'> => ({
    selling: {
      unpaidBudgetSat: random.pick([100_000, scaled(random, 5_000, 500_000)]),
      jitChannelSat: random.pick([500_000, scaled(random, 100_000, 2_000_000)]),
    },
  });
  const buying = (leastSat: number, mostSat: number): Pick<Member, 'buying'> => ({
    buying: {
      maxPriceSat: scaled(random, 5_000, 100_000),
      monthlyBudgetSat: random.pick([50_000, scaled(random, 5_000, 200_000)]),
      keepInboundSat: random.chance(60) ? scaled(random, leastSat, mostSat) : 0,
    },
  });
  // A rule that takes nearly all leaves the other features nothing to do, and the provider needs coins for its channel.
  const keepHotSat = (name: OwnerName, coinsSat: readonly number[]): number =>
    name !== PROVIDER && random.chance(35)
      ? scaled(random, 100_000, 3_000_000)
      : Math.round(coinsSat.reduce((sum, sat) => sum + sat, 1_000_000) * (0.5 + 0.5 * random.next()));
  const streamBlocks = random.between(70, 140);
  const member = (name: OwnerName, isHonest: boolean, coinsSat: number[]): Member => ({
    name,
    isHonest,
    coinsSat,
    isLight: has('light') && isHonest && random.chance(45),
    takesZeroConf: has('zeroConf'),
    streamBlocks,
    ...(!isHonest && { dustLimitSat: random.pick([354, 546, 1_000, 1_000]) }),
    ...(has('cold') &&
      random.chance(60) && {
        cold: {
          keepHotSat: keepHotSat(name, coinsSat),
          maxFeeratePerKw: Math.max(FLOOR_FEERATE_PER_KW, scaled(random, climate.usualPerKw, 5 * climate.usualPerKw)),
        },
      }),
  });
  const spends = has('selling', 'zeroConf', 'streams') && random.chance(90);
  const victim: Member = {
    ...member(VICTIM, true, spends ? coins(random.between(1, 3), 1_000_000) : []),
    ...(has('selling') && selling()),
    ...(has('buying') && buying(2_000_000, 6_000_000)),
    ...(has('splices') && random.fork('splice peers').chance(20) && { splicePeers: NEIGHBOURS.slice(0, 1) }),
    ...(has('tower') && { tower: random.pick(['own', 'own', 'guest'] as const) }),
    ...(has('apps') && { appBudgetSat: scaled(random, 1_000, 1_000_000) }),
  };
  const isShopHonest = random.chance(55);
  const shop: Member = {
    ...member(SHOP, isShopHonest, coins(isShopHonest ? random.pick([0, 1, 2, 3]) : 3, isShopHonest ? 20_000 : 500_000)),
    ...(has('selling', 'buying') && buying(100_000, 2_000_000)),
  };
  const provider: Member = { ...member(PROVIDER, random.chance(55), coins(3, 3_000_000)), ...selling() };
  return [
    victim,
    ...(has('selling', 'buying', 'zeroConf', 'psbt', 'streams', 'dual funding') ? [shop] : []),
    ...(has('buying') ? [provider] : []),
  ].map((each) => ({
    ...each,
    ...(has('zeroFee') && { opensZeroFee: true }),
    ...(has('dual funding') && dualFunder(random.fork(`dual funder ${each.name}`), each)),
  }));
}

function dualFunder(random: Seeded, { coinsSat }: Member): Pick<Member, 'dualFunding' | 'coinsSat'> {
  return {
    coinsSat: [...coinsSat, ...Array.from({ length: random.between(2, 3) }, () => scaled(random, 500_000, 8_000_000))],
    dualFunding: { contributionSat: random.chance(15) ? 0 : scaled(random, 20_000, 1_000_000) },
  };
}
