/** Holds the other settings to what `tor.mode` promises. */
import type { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { isOnionHost } from '../../../protocols/gossip/onion-address.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import type { configSchema } from './schema.ts';

type Settings = z.output<typeof configSchema>;
/** Tells whether the owner has set a key, such as `tor.socks`. */
type IsSet = (name: string) => boolean;

/** In the strict mode, the listeners that the owner has not set move from all interfaces to loopback. */
export function withTorDefaults(config: Settings, isSet: IsSet): Settings {
  if (config.tor.mode !== 'strict') return config;
  const { listen, lightning, tower } = config;
  const local = (name: string) => (address: string) =>
    isSet(name) ? address : address.replace('0.0.0.0', '127.0.0.1');
  return {
    ...config,
    listen: listen.map(local('listen')),
    lightning: { ...lightning, listen: lightning.listen.map(local('lightning.listen')) },
    tower: { ...tower, listen: local('tower.listen')(tower.listen) },
  };
}

/** Returns a line for each setting that would not work with Tor, or would let something leave past it. */
export function torContradictions(config: Settings, isSet: IsSet): string[] {
  const { tor, chain, lightning, remote, tower } = config;
  const problems: string[] = [];
  const expect = (
    name: string,
    values: readonly (string | undefined)[],
    fits: (text: string) => boolean,
    what: string,
  ) => {
    const wrong = values.find((value) => value !== undefined && !fits(value));
    if (wrong !== undefined) problems.push(`${name}: expected ${what}, got "${wrong}"`);
  };
  // Somebody who names a proxy must not believe that it is used.
  for (const name of ['tor.socks', 'tor.control'].filter((each) => isSet(each) && !isSet('tor.mode'))) {
    problems.push(`${name}: it has no effect without tor.mode; set that to onion or strict`);
  }
  if (tor.cookieFile !== undefined && tor.password !== undefined) {
    problems.push('tor.cookie_file and tor.password: expected at most one of them, got both');
  }
  const isStrict = tor.mode === 'strict';
  const rpcHost = chain.rpcUrl === undefined ? undefined : new URL(chain.rpcUrl).hostname;
  const local: Record<string, readonly (string | undefined)[]> = {
    listen: config.listen,
    'lightning.listen': lightning.listen,
    'tower.listen': tower.enabled || tower.only ? [tower.listen] : [],
    'remote.listen': remote.listen,
    'public.listen': [config.public.listen],
    'chain.rpc_url': [rpcHost],
    'postgres.url': [postgresHost(config.postgres.url)],
  };
  for (const [name, values] of Object.entries(local)) {
    if (isStrict) expect(name, values, isLoopback, 'the host 127.0.0.1 or ::1, since tor.mode is strict');
    // The operating system would ask the DNS for it.
    else
      expect(
        name,
        values,
        (text) => !isOnion(text),
        'an address that is not an onion address, since this connection does not use Tor',
      );
  }
  if (!isStrict) return problems;
  const announced = {
    announce: config.announce,
    'lightning.announce': lightning.announce,
    'tower.announce': [tower.announce],
  };
  for (const [name, values] of Object.entries(announced)) {
    const fits = name === 'announce' ? (text: string) => text.startsWith('/onion3/') : isOnion;
    expect(name, values, fits, `only ${name === 'announce' ? '/onion3' : 'onion'} addresses, since tor.mode is strict`);
  }
  return problems;
}

/** Returns the host of a PostgreSQL URL without its login, or undefined for a socket of this machine. */
function postgresHost(text: string | undefined): string | undefined {
  const url = text === undefined ? undefined : URL.parse(text);
  const host = url?.searchParams.get('host') ?? url?.hostname;
  return host === '' || /^(\/|%2f)/i.test(host ?? '') ? undefined : host;
}

/** Returns the host of a multiaddr, of `host:port`, or of a URL's host name. */
const hostIn = (text: string): string =>
  text.startsWith('/') ? (text.split('/')[2] ?? '') : (fromHostPort(text)?.host ?? text.replaceAll(/^\[|\]$/g, ''));

const isLoopback = (text: string): boolean => !text.startsWith('/dns') && isThisMachine(hostIn(text));
const isOnion = (text: string): boolean => isOnionHost(hostIn(text));
