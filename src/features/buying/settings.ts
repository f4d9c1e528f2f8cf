import { z } from 'zod';
import { MAX_SATOSHIS, type NodeId, type Sat } from '../../../protocols/units.ts';
import { nodeId } from '../../api/fields.ts';
import { amount, list, type Tables } from '../../api/setting-values.ts';
import { isPeerAddress } from '../../common/input/peer-address.ts';

/** The owner's limits for buying inbound liquidity. The table `[liquidity]` of the settings describes each. */
export interface BuyingSettings {
  readonly maxPriceSat: Sat;
  readonly monthlyBudgetSat: Sat;
  readonly keepInboundSat: Sat;
  readonly maxTrustedSat: Sat;
  readonly providers: readonly NodeId[];
  /** These LSPs are dialled at the owner's address, since gossip may have none. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** New channels with these LSPs have this `to_self_delay`, in place of the one for all other peers. */
  readonly delays: ReadonlyMap<NodeId, number>;
}

const sat = amount(0n, MAX_SATOSHIS);

/** Splits a text at the first `mark`. A token may have further ones. */
function split(text: string, mark: string): { readonly id: string; readonly rest: string | undefined } {
  const at = text.indexOf(mark);
  return at < 0 ? { id: text, rest: undefined } : { id: text.slice(0, at), rest: text.slice(at + 1) };
}

/** Accepts a node id, which `mark` and a text that `fits` may follow. */
const ofProvider = (mark: string, fits: (rest: string | undefined) => boolean, message: string) =>
  z.string({ error: message }).transform((text, context) => {
    const { id, rest } = split(text, mark);
    const parsed = nodeId.safeParse(id);
    if (parsed.success && fits(rest)) return parsed.data + text.slice(id.length);
    context.issues.push({ code: 'custom', input: text, message });
    return z.NEVER;
  });

const provider = ofProvider(
  '@',
  (address) => address === undefined || isPeerAddress(address),
  'expected a node id of 66 hex digits, or <node id>@<host>:<port>',
);
const providerToken = ofProvider('=', (token = '') => /^.{1,1024}$/.test(token), 'expected <node id>=<token>');
const providerDelay = ofProvider(
  '=',
  (blocks = '') => /^\d{1,4}$/.test(blocks) && Number(blocks) >= 6 && Number(blocks) <= 2_016,
  'expected <node id>=<blocks>, with 6 to 2016 blocks',
);

const liquidity = z
  .strictObject({
    maxPriceSat: sat
      .default(0n)
      .describe('Highest price at which the node buys a channel automatically, in sat; 0 disables automatic purchases'),
    monthlyBudgetSat: sat
      .default(50_000n)
      .describe('Maximum that the node spends in any 30 days on channels that it buys automatically, in sat'),
    keepInboundSat: sat.default(0n).describe('The node orders a channel when it can receive less than this, in sat'),
    maxTrustedSat: sat
      .default(250_000n)
      .describe('Maximum that the node receives over just-in-time channels before they confirm, in sat'),
    providers: list(provider, 16, '<node id>')
      .default([])
      .describe(
        'Use only these LSPs, as <node id> or <node id>@<address>; if the list is empty, the node finds LSPs through ' +
          'gossip',
      ),
    providerTokens: list(providerToken, 16, '<node id>=<token>')
      .default([])
      .describe(
        'Access tokens that LSPs require, as <node id>=<token>; can be set only in the config file or the environment',
      ),
    providerDelays: list(providerDelay, 16, '<node id>=<blocks>')
      .default([])
      .describe('CSV delays that override channel.to_self_delay for specific LSPs, as <node id>=<blocks>'),
  })
  .describe('Buying inbound liquidity');

export const settings = { liquidity };

const byProvider = (texts: readonly string[], mark: string): Map<NodeId, string> =>
  new Map(texts.map((text) => split(text, mark)).flatMap(({ id, rest }) => (rest === undefined ? [] : [[id, rest]])));

/** Returns the node's options for the table. The tokens stay apart from the settings, which the API shows. */
export function optionsOf(tables: Tables<typeof settings>): {
  readonly buying: BuyingSettings;
  readonly providerTokens: ReadonlyMap<NodeId, string>;
} {
  const { providers, providerTokens, providerDelays, ...limits } = tables.liquidity;
  return {
    buying: {
      ...limits,
      providers: providers.map((text) => split(text, '@').id),
      addresses: byProvider(providers, '@'),
      delays: new Map([...byProvider(providerDelays, '=')].map(([id, blocks]) => [id, Number(blocks)])),
    },
    providerTokens: byProvider(providerTokens, '='),
  };
}

export const defaultBuying: BuyingSettings = optionsOf({ liquidity: liquidity.parse({}) }).buying;
