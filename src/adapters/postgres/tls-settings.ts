/**
 * Reads what a URL says of TLS as libpq does (https://www.postgresql.org/docs/current/libpq-ssl.html). The driver reads
 * it otherwise: it sends plain text by default, takes most modes for `verify-full`, and ignores `channel_binding`.
 */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { isThisMachine } from '../../common/runtime/ip-address.ts';

export interface TlsSettings {
  /** The URL without the parameters that are read here. */
  readonly url: string;
  /** The ways to connect, in the order in which they are tried. */
  readonly ways: readonly ('tls' | 'plain')[];
  /** TLS begins without asking the server first, if this is `direct`. */
  readonly negotiation: string | undefined;
  /** The login must be bound to the TLS session, by SCRAM-SHA-256-PLUS. */
  readonly requiresBinding: boolean;
  /** Says what somebody on the way to another machine could do. Earlier versions checked more with most such URLs. */
  readonly weakness: string | undefined;
  /** Reads the files anew, since certificates are renewed while a process runs. */
  options(): ConnectionOptions;
}

const PARAMETER = /^(?:ssl(?:mode|rootcert|cert|key|password|crl|negotiation)?|channel_binding|uselibpqcompat)=/;
/** The values of `ssl`, of which libpq knows only the first, as modes. */
const SSL: Readonly<Record<string, string>> = { true: 'require', false: 'disable', 0: 'disable', 1: 'verify-full' };
/** These modes check no certificate without `sslrootcert`. A mode that is not known checks everything. */
const UNCHECKED: readonly string[] = ['allow', 'prefer', 'require'];

export const TLS_ADVICE =
  'set sslmode=verify-full in the URL, and sslrootcert=<file> unless a public authority has signed the certificate';

export function tlsSettingsOf(url: string, environment: NodeJS.ProcessEnv = process.env): TlsSettings {
  const [, base = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(url) ?? [];
  const others = query.split('&').filter((part) => part !== '' && !PARAMETER.test(part));
  const parameters = new URLSearchParams(query);
  const given = (name: string): string | undefined => parameters.getAll(name).at(-1) || undefined;
  const [root, ssl] = [given('sslrootcert'), given('ssl')];
  const negotiation = given('sslnegotiation') ?? (environment.PGSSLNEGOTIATION || undefined);
  // A URL that names a certificate never falls back to plain text by default.
  const named = (root ?? given('sslcert') ?? given('sslkey')) && 'require';
  const mode = given('sslmode') ?? (ssl && (SSL[ssl] ?? ssl)) ?? named ?? (environment.PGSSLMODE || 'prefer');
  const requiresBinding = given('channel_binding') === 'require';
  const host = given('host') ?? (/\/\/(?:[^/]*@)?([^/]*)/.exec(base)?.[1] || environment.PGHOST);
  const isSocket = /^(?:\/|%2f)/i.test(host ?? '');
  const isOptional = negotiation !== 'direct' && !requiresBinding && root !== 'system';
  const read = (name: string): string | undefined => {
    const path = given(name);
    return path === undefined || path === 'system' ? undefined : readFileSync(path, 'utf8');
  };
  const ways = isSocket ? (['plain'] as const) : waysOf(mode, isOptional);
  const isUnchecked = mode === 'no-verify' || (UNCHECKED.includes(mode) && root === undefined);
  // Anybody gets a certificate from a public authority, so only one of the owner's own vouches without the name.
  const skipsName = root !== undefined && root !== 'system' && (UNCHECKED.includes(mode) || mode === 'verify-ca');
  const lack = ways.includes('plain')
    ? `${ways.length === 1 ? 'is' : 'may be'} plain text, which anybody on the way can read and change`
    : (isUnchecked || skipsName) &&
      `does not check ${isUnchecked ? "the server's certificate" : "the name in the server's certificate"}, so an impostor can pose as the server`;
  // A login that is bound to the TLS session proves the server too.
  const isExposed = lack !== false && !requiresBinding && !isSocket && !isLocal(host);
  return {
    url: others.length === 0 ? base : `${base}?${others.join('&')}`,
    ways,
    weakness: isExposed ? `with sslmode=${mode}, the connection to PostgreSQL ${lack}` : undefined,
    negotiation,
    requiresBinding,
    options() {
      return {
        ca: read('sslrootcert'),
        cert: read('sslcert'),
        key: read('sslkey'),
        crl: read('sslcrl'),
        passphrase: given('sslpassword'),
        rejectUnauthorized: !isUnchecked,
        ...(skipsName && { checkServerIdentity: () => undefined }),
      };
    },
  };
}

/** The host may have a port after it. Without a host, the driver dials `localhost`. */
function isLocal(host = ''): boolean {
  const name = host === '::1' ? host : host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1');
  return name === '' || name.toLowerCase() === 'localhost' || isThisMachine(name);
}

function waysOf(mode: string, isOptional: boolean): TlsSettings['ways'] {
  if (mode === 'disable') return ['plain'];
  if (isOptional && mode === 'allow') return ['plain', 'tls'];
  return isOptional && mode === 'prefer' ? ['tls', 'plain'] : ['tls'];
}
