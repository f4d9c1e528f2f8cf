/** Checks the kinds of value that settings have. Each error says what was expected. */
import { z } from 'zod';
import { fromHostPort, toHostPort } from '../../protocols/gossip/node-address.ts';
import { MAX_SATOSHIS } from '../../protocols/units.ts';
import { formatSat } from '../common/amounts.ts';
import { InputError } from '../common/input/errors.ts';
import { readSetting } from '../common/input/field-values.ts';
import { isMultiaddr } from '../common/input/peer-address.ts';
import { nodeId } from './fields.ts';

/** The values of these tables of settings, once they are checked. */
export type Tables<Schemas> = { readonly [Name in keyof Schemas]: z.output<Schemas[Name]> };

export const integer = (min: number, max: number) =>
  z
    .int({ error: `expected a whole number from ${min} to ${max}` })
    .min(min, { error: `expected at least ${min}` })
    .max(max, { error: `expected at most ${max}` });

const amountError = (min: bigint, max: bigint): string => `expected an amount from ${min} to ${max}`;

/** Accepts an amount as a TOML integer or as a decimal string. `readSetting` has made that of any other form. */
export const amount = (min: bigint, max: bigint) =>
  z
    .union([z.string().regex(/^[0-9]{1,19}$/, { error: amountError(min, max) }), z.int().min(0), z.bigint()], {
      error: amountError(min, max),
    })
    .transform(BigInt)
    .pipe(
      z
        .bigint()
        .min(min, { error: `expected at least ${min}` })
        .max(max, { error: `expected at most ${max}` }),
    );

/** Returns a list with at most `max` items. The error shows how TOML writes one. */
export const list = <Item extends z.ZodType>(item: Item, max: number, example: string) =>
  z
    .array(item, { error: `expected a list in brackets, such as ["${example}"]` })
    .max(max, { error: `expected at most ${max} items` });

export const MESH_EXAMPLE = '/ip4/0.0.0.0/tcp/9736';
export const LIGHTNING_EXAMPLE = '0.0.0.0:9735';

export const multiaddr = z.string().refine(isMultiaddr, { error: `expected a multiaddr such as ${MESH_EXAMPLE}` });

export const hostPort = z
  .string()
  .refine((text) => fromHostPort(text) !== undefined, { error: `expected host:port such as ${LIGHTNING_EXAMPLE}` });

export const hostName = z
  .string()
  .refine((text) => fromHostPort(`${text}:1`)?.type === 'dns', { error: 'expected a host name such as node.example' });

export const hostOrIp = z
  .string()
  .refine((text) => !text.startsWith('[') && (fromHostPort(`${text}:1`) ?? fromHostPort(`[${text}]:1`)) !== undefined, {
    error: 'expected a host name such as node.example, or an IP address, without a port',
  });

export const hostWithAnyPort = z
  .string()
  .refine((text) => hostOrIp.safeParse(text).success || hostPort.safeParse(text).success, {
    error: 'expected a host name such as node.example, or an IP address, with or without a port',
  });

/** Accepts a peer as `<node id>@<multiaddr>`. */
export const peer = z.string().transform((text, context) => {
  const at = text.indexOf('@');
  const id = text.slice(0, at);
  const address = text.slice(at + 1);
  if (at > 0 && nodeId.safeParse(id).success && isMultiaddr(address)) return { nodeId: id, address };
  context.issues.push({ code: 'custom', input: text, message: 'expected <node id>@<multiaddr>' });
  return z.NEVER;
});

export const ORIGIN_EXAMPLE = 'https://shop.example';

/** Accepts the origin of web pages, also with the slash that browsers copy with it. */
export const origin = z.string().transform((text, context) => {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  const message = `expected an origin (a URL without a path), such as ${ORIGIN_EXAMPLE}`;
  context.issues.push({ code: 'custom', input: text, message });
  return z.NEVER;
});

/** Accepts the IP address of a resolver, with or without a port, or the word `system`. A name would need a resolver itself. */
export const resolver = z.string().transform((text, context) => {
  if (text.toLowerCase() === 'system') return 'system';
  const address = [text, `${text}:53`, `[${text}]:53`].map(fromHostPort).find((each) => each !== undefined);
  if ((address?.type === 'ipv4' || address?.type === 'ipv6') && address.port > 0) return toHostPort(address);
  context.issues.push({
    code: 'custom',
    input: text,
    message: 'expected an IP address, such as 192.168.1.1 or [::1]:53, or the word system',
  });
  return z.NEVER;
});

export const file = z.string().min(1, { error: 'expected a path' });

export const toggle = z.boolean({ error: 'expected true or false' }).default(false);

const CONTRIBUTION = 'expected <node id>=<amount> with the whole id, or any=<amount>';

/** Reads `<node id>=<amount>` or `any=<amount>`, and returns it with the amount in sat. */
const contribution = z.string({ error: CONTRIBUTION }).transform((text, context) => {
  const refuse = (message: string): never => {
    context.issues.push({ code: 'custom', input: text, message });
    return z.NEVER;
  };
  const [who = '', rest, more] = text.split('=').map((part) => part.trim());
  const peerId = who.toLowerCase() === 'any' ? 'any' : nodeId.safeParse(who).data;
  // A flag or a variable is cut at each comma, also at those within a number.
  if (/^[0-9]{3}(\s*sats?)?$/.test(text)) return refuse('expected amounts without commas, which separate the items');
  if (peerId === undefined || rest === undefined || more !== undefined) return refuse(CONTRIBUTION);
  try {
    const amountSat = BigInt(String(readSetting('amountSat', undefined, rest)));
    return amountSat > MAX_SATOSHIS ? refuse(`expected at most ${formatSat(MAX_SATOSHIS)}`) : `${peerId}=${amountSat}`;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return refuse(error.message);
  }
});

export const contributions = list(contribution, 256, '<node id>=<sat>').superRefine((entries, context) => {
  const peers = entries.map((entry) => entry.split('=')[0]);
  const twice = peers.findIndex((each, place) => peers.indexOf(each) < place);
  if (twice >= 0) context.addIssue({ code: 'custom', path: [twice], message: 'expected each peer once' });
});
