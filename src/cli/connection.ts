/** Finds the node that a command line is for: on this machine by its data folder, or on another one. */
import { isIP } from 'node:net';
import { Option, type Command } from 'commander';
import { fromHostPort } from '../../protocols/gossip/node-address.ts';
import { findApi } from '../adapters/files/access.ts';
import { fingerprintOf } from '../adapters/tcp/fingerprint.ts';
import { pastedId, pastedWord } from '../common/input/clean.ts';
import type { ClientOptions } from '../sdk/client/client.ts';
import { noApiError, UsageError } from './exit.ts';
import { readNamedFile } from './files.ts';

/** The options that every verb takes to reach its node. */
export interface ConnectionFlags {
  readonly host?: string;
  readonly tokenFile?: string;
  readonly fingerprint?: string;
  readonly certificate?: string;
}

/** A command line and its environment say by these where the node is. */
export interface Whereabouts {
  readonly dataDir: string;
  readonly flags: ConnectionFlags;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

const HEX_32 = /^[0-9a-f]{64}$/;
const EXAMPLE = 'runnel --host node.example:9738 --token-file shop.token --fingerprint <64 hex digits> invoices';

/** Adds the options to the program. A token is a secret, so it has no flag: others see those in the list of processes. */
export function addConnectionOptions(program: Command): void {
  const group = 'To reach a node on another machine:';
  const add = (flags: string, help: string): void => void program.addOption(new Option(flags, help).helpGroup(group));
  add('--host <host:port>', "Address of that node's API, which its setting remote.listen opens [RUNNEL_HOST]");
  add('--token-file <file>', 'File with a token; RUNNEL_TOKEN may hold the token itself [RUNNEL_TOKEN_FILE]');
  add('--fingerprint <hex>', "Fingerprint of the node's key, which its `getinfo` shows [RUNNEL_FINGERPRINT]");
  add('--certificate <file>', "Or a copy of the node's file tls.cert [RUNNEL_CERTIFICATE]");
}

/**
 * Returns address and token of the node. Throws `NotDoneError` if no node runs in the data folder, `UsageError` if an
 * option is wrong, and `ApiAccessError` if the data folder's files cannot be used.
 */
export async function findNode({ dataDir, flags, environment }: Whereabouts): Promise<ClientOptions> {
  const host = flags.host ?? (environment.RUNNEL_HOST || undefined);
  const token = tokenOf(flags, environment);
  if (host !== undefined) {
    if (token === undefined) {
      throw new UsageError('expected a token for the node, in --token-file or RUNNEL_TOKEN, got none', EXAMPLE);
    }
    const url = urlOf(host);
    // Without TLS, as through an SSH tunnel, there is no key that variables for another connection could name.
    const fingerprint = fingerprintIn(flags, url.startsWith('https:') ? environment : {});
    return { url, token, ...(fingerprint !== undefined && { fingerprint }) };
  }
  const api = findApi(dataDir);
  if (api === undefined) throw await noApiError(dataDir);
  return { ...api, ...(token !== undefined && { token }) };
}

/** Only on this machine may a connection be without TLS: `http://127.0.0.1:9737` is the node of another user. */
function urlOf(host: string): string {
  const [, scheme = 'https', rest = ''] = /^(?:(https?):\/\/)?(.*?)\/?$/.exec(pastedWord(host)) ?? [];
  const address = fromHostPort(rest);
  const isHere = address?.host === 'localhost' || (isIP(address?.host ?? '') === 4 && address?.host.startsWith('127.'));
  if (address === undefined || address.port === 0 || (scheme === 'http' && !isHere)) {
    throw new UsageError(`--host: expected host:port such as node.example:9738, got ${host}`, EXAMPLE);
  }
  return `${scheme}://${rest}`;
}

function tokenOf({ tokenFile }: ConnectionFlags, environment: Whereabouts['environment']): string | undefined {
  const path = tokenFile ?? (environment.RUNNEL_TOKEN ? undefined : environment.RUNNEL_TOKEN_FILE || undefined);
  const text = path === undefined ? environment.RUNNEL_TOKEN || undefined : readNamedFile(path);
  if (text === undefined) return undefined;
  const token = pastedId(text);
  if (HEX_32.test(token)) return token;
  throw new UsageError(`${path ?? 'RUNNEL_TOKEN'}: expected a token of 64 hex digits, got something else`, EXAMPLE);
}

function fingerprintIn(flags: ConnectionFlags, environment: Whereabouts['environment']): string | undefined {
  const text = flags.fingerprint ?? (environment.RUNNEL_FINGERPRINT || undefined);
  if (text !== undefined) {
    // Many programs print fingerprints in upper case, with colons.
    const fingerprint = pastedId(text).replaceAll(/[:\s]/g, '');
    if (HEX_32.test(fingerprint)) return fingerprint;
    throw new UsageError(`--fingerprint: expected 64 hex digits, got ${text}`, EXAMPLE);
  }
  const path = flags.certificate ?? (environment.RUNNEL_CERTIFICATE || undefined);
  if (path === undefined) return undefined;
  const certificate = readNamedFile(path);
  try {
    return fingerprintOf(certificate);
  } catch {
    throw new UsageError(`${path}: expected a certificate as PEM, got something else`, EXAMPLE);
  }
}
