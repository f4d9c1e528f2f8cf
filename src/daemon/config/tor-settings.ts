/** Declares the table `[tor]` of the configuration. */
import { z } from 'zod';
import { fromHostPort, toHostPort } from '../../../protocols/gossip/node-address.ts';
import { file } from '../../api/setting-values.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';

/** Reads an address as a torrc has it, where a port alone is one of this machine. A name would need a DNS query. */
function ipAndPort(text: string): { readonly text: string; readonly isLocal: boolean } | undefined {
  const address = fromHostPort(text.trim().replace(/^(?:localhost:|:)?(?=\d+$)/i, '127.0.0.1:'));
  if ((address?.type !== 'ipv4' && address?.type !== 'ipv6') || address.port === 0) return undefined;
  return { text: toHostPort(address), isLocal: isThisMachine(address.host) };
}

/** Accepts text, or a port as a TOML integer. `read` returns undefined for a wrong value. */
const address = (read: (text: string) => string | undefined, message: string) =>
  z.union([z.string(), z.int()], { error: message }).transform((input, context) => {
    const found = read(String(input));
    if (found === undefined) context.issues.push({ code: 'custom', input, message });
    return found ?? z.NEVER;
  });

const socks = address(
  (text) => ipAndPort(text.replace(/^socks5h?:\/\//i, ''))?.text,
  'expected an IP address and a port, such as 127.0.0.1:9050',
);

/** The key of the onion service crosses this connection in the clear, and Tor must reach the node on loopback. */
const control = address((text) => {
  const path = text.replace(/^unix:/, '');
  if (path.startsWith('/')) return path;
  const found = ipAndPort(text);
  return found?.isLocal === true ? found.text : undefined;
}, 'expected a port of this machine, such as 127.0.0.1:9051, or the path of a socket, such as /run/tor/control');

export const torSettings = z
  .strictObject({
    mode: z
      .enum(['off', 'onion', 'strict'], { error: 'expected off, onion or strict' })
      .default('off')
      .describe(
        'What goes through Tor: off (nothing), onion (connections to onion addresses) or strict (every connection; ' +
          'the node makes no DNS query, listens on loopback only and announces no IP address)',
      ),
    socks: socks.default('127.0.0.1:9050').describe("Tor's SOCKS port, as IP address:port"),
    control: control
      .optional()
      .describe(
        "Tor's control port on this machine, as IP address:port or the path of a socket; with it, node and tower " +
          'each get an onion service',
      ),
    cookieFile: file
      .optional()
      .describe("Cookie file for authentication at Tor's control port (default: the file that Tor reports)"),
    password: z
      .string({ error: 'expected text in quotes' })
      .optional()
      .describe("Password for Tor's control port; can be set only in the config file or the environment"),
  })
  .describe('Tor');
