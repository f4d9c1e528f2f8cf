/** Lets an app serve Lightning addresses that pay its node. */
import { z } from 'zod';
import { addressName, publicUrl } from '../../common/input/own-address.ts';
import { PaywallError } from '../paywall/errors.ts';
import { Proxies } from '../paywall/http/paid-request.ts';
import { checkedNode, type PaywallOptions } from '../paywall/options.ts';
import { addressRouter, DEFAULT_MAX_MSAT, DEFAULT_MIN_MSAT, type AddressTerms } from './address-router.ts';
import { publicRoutes, type PublicRoutes } from './public-routes.ts';

export interface LightningAddressOptions
  extends AddressTerms, Pick<PaywallOptions, 'node' | 'token' | 'fingerprint' | 'behindProxy' | 'onProblem'> {}

/** LUD-06 writes amounts as numbers of JSON. */
const amount = z
  .bigint({ error: 'expected a bigint such as 1000n' })
  .min(1n, { error: 'expected at least 1n' })
  .max(BigInt(Number.MAX_SAFE_INTEGER), { error: 'expected less than 2n ** 53n' });

const rate = z.int({ error: 'expected a whole number above 0' }).min(1).exactOptional();

const checkedTerms = z
  .object({
    url: publicUrl,
    names: z.array(addressName, { error: "expected a list such as ['alice']" }).min(1),
    description: z.string({ error: 'expected a text of 1 to 500 characters' }).min(1).max(500).optional(),
    minMsat: amount.default(DEFAULT_MIN_MSAT),
    maxMsat: amount.default(DEFAULT_MAX_MSAT),
    invoicesPerMinute: z.strictObject({ perClient: rate, inAll: rate }).optional(),
    behindProxy: z
      .union([z.boolean(), z.int().min(0)], { error: 'expected true, false or the number of proxies' })
      .default(false),
  })
  .refine(({ minMsat, maxMsat }) => minMsat <= maxMsat, { path: ['minMsat'], error: 'expected at most maxMsat' });

/** Returns the routes of `name@domain`, which all lie below `/.well-known/lnurlp/`. Throws `PaywallError`. */
export function lightningAddress(options: LightningAddressOptions): PublicRoutes {
  const { data: terms, error } = checkedTerms.safeParse(options);
  if (error !== undefined) {
    const problems = error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
    throw new PaywallError('paywall_option', problems.join('\n'));
  }
  const { client, place } = checkedNode(options);
  const { onProblem = (problem: PaywallError) => process.emitWarning(problem) } = options;
  const router = addressRouter(client, terms, (cause) => {
    const message = `the node at ${place} does not serve the Lightning address: ${cause.message}`;
    onProblem(new PaywallError('paywall_node', message, { cause }));
  });
  return publicRoutes(router, new Proxies(Number(terms.behindProxy)));
}
