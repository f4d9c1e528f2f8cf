/** The Lightning address that an app may put into its user's profile (NIP-47, "Nostr Wallet Connect URI"). */
import { z } from 'zod';
import { isAllowed } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { PublicPortOption } from '../lnurl/public-port.ts';

/** LUD-16 has no ports, and other wallets reach neither an IP address nor a name that only a local network knows. */
const USABLE = /^[a-z0-9._+-]{1,64}@(?:[a-z0-9-]{1,63}\.){1,20}(?!(?:local|localhost|internal)$)[a-z][a-z0-9-]{1,62}$/;

export const lightningAddress = z.string().trim().toLowerCase().regex(USABLE, {
  error: 'expected a Lightning address at a public domain without a port, such as alice@example.com',
});

/** Returns the node's first address. Its invoices show the node's id, which an app that may only pay need not learn. */
export function defaultAddress(publicPort: PublicPortOption['publicPort'], token: Token): string | undefined {
  const [name] = publicPort?.names ?? [];
  if (name === undefined || publicPort?.url === undefined || !isAllowed(token, ['read', 'invoice'])) return undefined;
  const address = `${name}@${new URL(publicPort.url).host}`;
  return USABLE.test(address) ? address : undefined;
}
