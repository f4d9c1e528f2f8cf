/** Reads the other forms in which people write networks and addresses. The configuration and `runnel init` share this. */
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { TOWER_PORT } from '../../../protocols/watchtower/tower-address.ts';
import { InputError } from '../../common/input/errors.ts';

export const networks = ['regtest', 'signet', 'testnet4', 'test', 'main'] as const;
export type Network = (typeof networks)[number];

const NETWORK_NAMES: Readonly<Record<Network, RegExp>> = {
  regtest: /^reg[ -]?test$/i,
  signet: /^sig ?net$/i,
  testnet4: /^test[ -]?net[ -]?4$/i,
  test: /^test(?:[ -]?net[ -]?3)?$/i,
  main: /^(?:main[ -]?(?:net)?|bitcoin)$/i,
};

/** Returns bitcoind's name for a network. Throws `InputError` for `testnet`, which other programs use for either one. */
export function networkNamed(text: string): Network | undefined {
  if (/^test[ -]?net$/i.test(text.trim()))
    throw new InputError('invalid_value', 'there are two testnets: expected testnet4, or test for testnet3');
  return networks.find((network) => NETWORK_NAMES[network].test(text.trim()));
}

/** Adds the port to a host that has none. Any other text stays as it is. */
export function withPort(text: string, port: number): string {
  return [text, `${text}:${port}`, `[${text}]:${port}`].find((form) => fromHostPort(form) !== undefined) ?? text;
}

export const LIGHTNING_PORT = 9735;
export const MESH_PORT = 9736;
export const SIGNER_PORT = 9739;
export const usualRpcPort = { regtest: 18_443, signet: 38_332, testnet4: 48_332, test: 18_332, main: 8_332 };
const MESH_HOST = /^\/(?:ip[46]|dns[46]?)\/[^/]+$/;

const textsOf = (value: unknown): string[] => [value].flat().filter((item) => typeof item === 'string');

/** Returns the port at which the node listens, which is that of an announced address without one. */
function listeningPort(listen: unknown, usual: number, portOf: (text: string) => number | undefined): number {
  if (listen === undefined) return usual;
  const [port, other] = new Set(textsOf(listen).map((text) => portOf(text) ?? usual));
  if (port !== undefined && port !== 0 && other === undefined) return port;
  throw new InputError('invalid_value', 'expected the address with its port, since the node has no single fixed port');
}

const portOfHost = (text: string): number | undefined => fromHostPort(text)?.port;
const portOfMultiaddr = (text: string): number | undefined => {
  const digits = /\/tcp\/([0-9]+)/.exec(text)?.[1];
  return digits === undefined ? undefined : Number(digits);
};

/** What an address may depend on. */
export interface OtherSettings {
  valueOf(name: string): unknown;
  bitcoinPort(): number;
}

const addingPort = (text: string, port: () => number): string =>
  withPort(text, 1) === text ? text : withPort(text, port());

function meshAddress(text: string, { valueOf }: OtherSettings): string {
  if (MESH_HOST.test(text)) return `${text}/tcp/${listeningPort(valueOf('listen'), MESH_PORT, portOfMultiaddr)}`;
  if (fromHostPort(withPort(text, 1)) === undefined) return text;
  const message = `expected a multiaddr such as /ip4/203.0.113.5/tcp/${MESH_PORT}, since this key is for the mesh; a host for Lightning peers belongs in lightning.announce`;
  throw new InputError('invalid_value', message);
}

const READERS: Readonly<Record<string, (text: string, others: OtherSettings) => string>> = {
  network: (text) => networkNamed(text) ?? text,
  listen: (text) => (MESH_HOST.test(text) ? `${text}/tcp/${MESH_PORT}` : text),
  announce: meshAddress,
  'lightning.listen': (text) => withPort(text, LIGHTNING_PORT),
  'lightning.announce': (text, { valueOf }) =>
    addingPort(text, () => listeningPort(valueOf('lightning.listen'), LIGHTNING_PORT, portOfHost)),
  'signer.address': (text) => withPort(text, SIGNER_PORT),
  'tower.listen': (text) => withPort(text, TOWER_PORT),
  'tower.announce': (text, { valueOf }) =>
    addingPort(text, () => listeningPort(valueOf('tower.listen'), TOWER_PORT, portOfHost)),
  'chain.peers': (text, { bitcoinPort }) => addingPort(text, bitcoinPort),
  'chain.rpc_url': (text) => (/^[^/]+:[0-9]+(?:\/|$)/.test(text) ? `http://${text}` : text),
};

/** Returns a setting, or each item of a list, in the form that the schema takes. Throws `InputError`. */
export function inUsualForm(name: string, value: unknown, others: OtherSettings): unknown {
  const read = (item: unknown): unknown => (typeof item === 'string' ? (READERS[name]?.(item, others) ?? item) : item);
  return Array.isArray(value) ? value.map(read) : read(value);
}

export interface UrlWithLogin {
  readonly url: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

/** Takes the login out of a URL. It ends at the last `@`, since people paste passwords without escaping them. */
export function splitLogin(text: string): UrlWithLogin {
  const [, scheme = '', login, rest = ''] = /^(\s*[a-z]+:\/\/)?(.*)@([^@]*)$/is.exec(text) ?? [];
  if (login === undefined) return { url: text };
  const [user = '', ...password] = login.split(':');
  return {
    url: scheme + rest,
    user: unescaped(user),
    password: password.length === 0 ? undefined : unescaped(password.join(':')),
  };
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The % is a character of the password.
    return text;
  }
}
