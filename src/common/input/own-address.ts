/** Checks the parts of a Lightning address that a node or an app serves. Each error says what was expected. */
import { z } from 'zod';
import { isThisMachine } from '../runtime/ip-address.ts';

/** LUD-16 allows these characters. A name of dots alone would vanish from a URL. */
export const addressName = z
  .string({ error: 'expected text in quotes' })
  .trim()
  .toLowerCase()
  .regex(/^(?!\.+$)[a-z0-9._-]{1,64}$/, {
    error: 'expected the part before the @, such as alice: up to 64 of a to z, digits and . _ -',
  });

const URL_ERROR = 'expected a URL without a path, such as https://example.com';

/** Accepts the origin at which payers reach a server. A domain alone stands for HTTPS. */
export const publicUrl = z
  .string({ error: URL_ERROR })
  .trim()
  .transform((text, context) => {
    const whole = text.includes('://') ? text : `${/\.onion\/?$/i.test(text) ? 'http' : 'https'}://${text}`;
    const url = URL.canParse(whole) ? new URL(whole) : undefined;
    const isOrigin = url !== undefined && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
    if (isOrigin && isProtected(url)) return url.origin;
    const message = isOrigin ? 'expected https, since plain HTTP lets others replace the invoice' : URL_ERROR;
    context.issues.push({ code: 'custom', input: text, message });
    return z.NEVER;
  });

/** LUD-16 allows plain HTTP only for onion services. Developers need it on their own machine too. */
const isProtected = ({ protocol, hostname }: URL): boolean =>
  protocol === 'https:' || hostname.endsWith('.onion') || isLoopbackHost(hostname);

/** Tells whether the host name of a URL means this machine. */
export const isLoopbackHost = (hostname: string): boolean =>
  hostname === 'localhost' || hostname === '[::1]' || isThisMachine(hostname);
