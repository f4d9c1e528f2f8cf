/** Describes the whole nodes of a sequence, and draws their settings for the features that are on. */
import { z } from 'zod';
import { draw, drawnBy, flag, maybe, oneOf, whole, type Dice } from '../../scenarios/fields.ts';
import { NEIGHBOURS, VICTIM } from '../layouts.ts';

/** This node begins without a channel. It buys channels, and others open channels and stream channels to it. */
export const SHOP = 'erin';
/** This node has a channel with the victim, and sells channels. */
export const PROVIDER = 'frank';
export const OWNERS = [VICTIM, SHOP, PROVIDER] as const;
export type OwnerName = (typeof OWNERS)[number];

/** These features need a second whole node, which makes a run several times as slow. */
const WITH_SHOP = ['selling', 'buying', 'zeroConf', 'psbt', 'streams', 'dual funding', 'offers'] as const;
export const FEATURES = [
  ...WITH_SHOP,
  ...(['splices', 'crowd', 'old database', 'cold', 'tower', 'orders', 'sales', 'apps', 'light', 'faults'] as const),
];
export type Feature = (typeof FEATURES)[number];

const coinSat = whole(20_000, 8_000_000, 3_000_000, 8_000_000);

/** A whole node has a daemon's default settings, but for these. */
export const member = z.strictObject({
  name: oneOf(...OWNERS),
  isHonest: oneOf(true, false),
  isLight: flag(45),
  /** The victim has these UTXOs beside those of its circumstances. */
  coinsSat: drawnBy(z.array(coinSat).max(12).readonly(), (dice) =>
    Array.from({ length: dice.random.between(1, 3) }, () => draw(coinSat, dice)),
  ),
  dustLimitSat: oneOf(354, 546, 1_000, 1_000).optional(),
  selling: z
    .strictObject({
      unpaidBudgetSat: whole(5_000, 500_000, 100_000),
      jitChannelSat: whole(100_000, 2_000_000, 500_000),
    })
    .optional(),
  buying: z
    .strictObject({
      maxPriceSat: whole(5_000, 100_000, 100_000),
      monthlyBudgetSat: whole(5_000, 200_000, 50_000),
      keepInboundSat: whole(0, 6_000_000, 0, 500_000, 5_000_000),
    })
    .optional(),
  /** The node takes zero-conf channels from the other whole nodes. */
  takesZeroConf: flag(50),
  /** The node takes splices from the other whole nodes and from these neighbours alone. */
  splicePeers: maybe(
    drawnBy(z.array(oneOf(...NEIGHBOURS)).readonly(), () => NEIGHBOURS.slice(0, 1)),
    20,
  ),
  cold: z.strictObject({ keepHotSat: whole(100_000, 20_000_000), maxFeeratePerKw: whole(253, 50_000) }).optional(),
  /** Stream channels that pay the node last so many blocks at most, so that they expire within a run. */
  streamBlocks: whole(70, 140).optional(),
  /** Another party's tower takes the node as a client, and may be dishonest. */
  tower: oneOf('own', 'own', 'guest').optional(),
  opensZeroFee: flag(35),
  /** The node offers dual funding, and adds up to this amount to the channels of any peer. */
  dualFunding: z.strictObject({ contributionSat: whole(0, 1_000_000, 20_000, 300_000) }).optional(),
  /** A wallet app may spend this much in all. */
  appBudgetSat: whole(1_000, 1_000_000).optional(),
});
export type Member = Readonly<z.output<typeof member>>;

/** Returns the victim, and the other whole nodes that the features need. */
export function membersOf(features: ReadonlySet<Feature>, dice: Dice): Member[] {
  const has = (...some: readonly Feature[]): boolean => some.some((feature) => features.has(feature));
  const names = OWNERS.filter((name) => name === VICTIM || (name === SHOP ? has(...WITH_SHOP) : has('buying')));
  const opensZeroFee = names.length > 1 && dice.random.chance(35);
  return names.map((name) => {
    const [isVictim, isHonest] = [name === VICTIM, name === VICTIM || dice.random.chance(40)];
    const isOn: Partial<Record<keyof Member, boolean>> = {
      isLight: has('light') && isHonest,
      dustLimitSat: !isHonest,
      selling: name === PROVIDER || (isVictim && has('selling')),
      buying: name === SHOP ? has('selling', 'buying') : isVictim && has('buying'),
      splicePeers: isVictim && has('splices'),
      cold: has('cold') && name !== PROVIDER,
      streamBlocks: has('streams'),
      tower: isVictim && has('tower'),
      dualFunding: has('dual funding'),
      appBudgetSat: isVictim && has('apps'),
    };
    const shape: Readonly<Record<string, z.ZodType>> = member.shape;
    const settings = Object.entries(isOn).flatMap(([key, on]) =>
      on ? [[key, draw(shape[key] as z.ZodType, dice)]] : [],
    );
    const coinsSat = name === PROVIDER ? [8_000_000, 8_000_000] : draw(member.shape.coinsSat, dice);
    return {
      name,
      isHonest,
      coinsSat: names.length > 1 ? coinsSat : [],
      ...Object.fromEntries(settings),
      ...(has('zeroConf') && { takesZeroConf: true }),
      ...(opensZeroFee && { opensZeroFee }),
    };
  });
}

/** Tells whether these nodes have what the moves of a feature need. */
export function supports([victim, shop, provider]: readonly Member[], feature: Feature): boolean {
  const settings: Partial<Record<Feature, unknown>> = {
    selling: shop && victim?.selling,
    buying: provider,
    zeroConf: shop?.takesZeroConf,
    streams: shop?.streamBlocks,
    'dual funding': shop?.dualFunding,
    psbt: shop,
    offers: shop,
    tower: victim?.tower,
    apps: victim?.appBudgetSat,
  };
  return !(feature in settings) || settings[feature] !== undefined;
}
