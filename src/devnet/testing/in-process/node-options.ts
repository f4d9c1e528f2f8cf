import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { generateMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import { behaviourOf } from '../../../daemon/behaviour.ts';
import { configKeys } from '../../../daemon/config/keys.ts';
import { configSchema } from '../../../daemon/config/schema.ts';
import type { NodeOptions } from '../../../features/all/node.ts';
import type { DualFundingSettings } from '../../topology/node-settings.ts';
import type { TopologyNode } from '../../topology/topology.ts';

const tables = [...new Set(configKeys.flatMap(({ path }) => (path.length > 1 ? path.slice(0, 1) : [])))];
const defaults = configSchema.parse(Object.fromEntries(tables.map((table) => [table, {}])));

/** Returns the seed's words of a node. Its name decides them, so that `alice` has the same id in every mesh. */
export const wordsOf = (name: string): string => generateMnemonic(() => sha256(Buffer.from(`test mesh ${name}`)));

/** Returns the options with which a node behaves as a daemon does that has these settings. */
export function optionsOf({
  name,
  implementation: _none,
  empty: _empty,
  peers: _peers,
  standsFor: _standsFor,
  ...settings
}: TopologyNode): Partial<NodeOptions> {
  const config = overlaid(defaults, settings);
  return {
    ...behaviourOf(config),
    profile: { alias: name, rgbColor: bytesOf(config.color.slice(1)), announce: [] },
  };
}

/** Returns the options for dual funding of a node that has these settings beside its own. */
export function dualFundingOptions({ channel }: TopologyNode, added?: DualFundingSettings): Partial<NodeOptions> {
  const config = overlaid(defaults, { channel });
  const { dualFunding, contributions } = behaviourOf({ ...config, channel: { ...config.channel, ...added } });
  return { dualFunding, contributions };
}

function overlaid<Values extends object>(values: Values, given: object): Values {
  const changes = Object.entries(given)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]: [string, unknown]) => [
      key,
      typeof value === 'object' && value !== null && !Array.isArray(value)
        ? overlaid(values[key as keyof Values] as object, value)
        : value,
    ]);
  return { ...values, ...(Object.fromEntries(changes) as Partial<Values>) };
}
