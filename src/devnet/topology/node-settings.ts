/** Says which settings of `runneld` a topology may give to a node. The mesh itself chooses addresses, chain and files. */
import { z } from 'zod';
import { configKeys } from '../../daemon/config/keys.ts';
import { configSchema } from '../../daemon/config/schema.ts';
import { amount, fields, type AmountInput } from './fields.ts';

type Config = z.output<typeof configSchema>;
type Typed<Values> = {
  readonly [Key in keyof Values]?: (Values[Key] extends bigint ? AmountInput : Values[Key]) | undefined;
};
type Given<Values> = { readonly [Key in keyof Values]?: Values[Key] };

/** Returns a setting without its default, so that a topology holds only what its author gave. */
function given(key: string, schema: z.ZodType): z.ZodType {
  const bare = (schema instanceof z.ZodDefault ? schema.unwrap() : schema) as z.ZodType;
  const unit = key.endsWith('Msat') ? 'msat' : key.endsWith('Sat') ? 'sat' : undefined;
  return (unit === undefined ? bare : amount(unit).pipe(bare as z.ZodType<unknown, bigint>)).optional();
}

/** Returns the schema of these settings of one table, with the checks that the daemon has for them. */
function table<Shape extends Record<string, z.ZodType>>(what: string, shape: Shape) {
  type Values = z.output<z.ZodObject<Shape>>;
  const loose = Object.fromEntries(Object.entries(shape).map(([key, schema]) => [key, given(key, schema)]));
  return fields(what, loose) as unknown as z.ZodType<Given<Values>, Typed<Values>>;
}

const { color, legacyClose, policy, jamming, hooks, routing, channel, liquidity, provider } = configSchema.shape;
const { followIntervalSeconds, followBurst, ...ofOneChannel } = policy.shape;
const {
  zeroConfPeers: _needsNodeIds,
  splicePeers: _needsThemToo,
  private: _isOfEachChannel,
  // A channel's `contributionSat` takes the place of these two.
  contribute: _contribute,
  contributeTotalSat: _total,
  ...terms
} = channel.shape;
const { providers: _alsoNeedsNodeIds, providerTokens: _areSecrets, ...buying } = liquidity.shape;

function checkFollowing({ followMinPpm, followMaxPpm }: Given<Config['policy']>, context: z.RefinementCtx): void {
  const refuse = (key: string, message: string): void => context.addIssue({ code: 'custom', path: [key], message });
  if (followMinPpm === undefined && followMaxPpm === undefined) return;
  if (followMinPpm === undefined) refuse('followMaxPpm', 'expected followMinPpm as well');
  else if (followMaxPpm === undefined) refuse('followMinPpm', 'expected followMaxPpm as well');
  else if (followMaxPpm < followMinPpm) refuse('followMaxPpm', 'expected at least followMinPpm');
}

/** What one side of a channel asks for forwarding. What is left out comes from the node's `policy`. */
export const sidePolicy = table('a policy', ofOneChannel).superRefine(checkFollowing);
export type SidePolicy = z.output<typeof sidePolicy>;

/** These have the names and meanings of the keys of `runneld.toml`. */
export const nodeSettings = {
  color: color.unwrap().optional(),
  legacyClose: legacyClose.unwrap().optional(),
  policy: table('a policy', { ...ofOneChannel, followIntervalSeconds, followBurst })
    .superRefine(checkFollowing)
    .optional(),
  jamming: table('jamming', jamming.shape).optional(),
  hooks: table('hooks', hooks.shape).optional(),
  routing: table('routing', routing.shape).optional(),
  channel: table("a node's terms for channels", terms).optional(),
  liquidity: table('the limits for buying liquidity', buying).optional(),
  provider: table("an LSP's terms", provider.shape).optional(),
};
export type NodeSettings = z.output<z.ZodObject<typeof nodeSettings>>;

/** A node has these settings while it opens or accepts a dual-funded channel of a topology. */
export type DualFundingSettings = Pick<Config['channel'], 'dualFunding' | 'contribute' | 'contributeTotalSat'>;

/** Returns the flags that give these settings to `runneld`. */
export function flagsOf(settings: NodeSettings): string[] {
  return configKeys.flatMap(({ path, flag, type }) => {
    const value = path.reduce<unknown>((inner, key) => (inner as Record<string, unknown> | undefined)?.[key], settings);
    if (flag === undefined || value === undefined || value === false || String(value) === '') return [];
    return type === 'switch' ? [flag] : [flag, String(value)];
  });
}
