/**
 * Reads what a URL says of TLS as libpq does (https://www.postgresql.org/docs/current/libpq-ssl.html). The driver reads
 * it otherwise: it sends plain text by default, takes most modes for `verify-full`, and ignores `channel_binding`.
 */
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';

export interface TlsSettings {
  /** The URL without the parameters that are read here. */
  readonly url: string;
  /** The ways to connect, in the order in which they are tried. */
  readonly ways: readonly ('tls' | 'plain')[];
  /** TLS begins without asking the server first, if this is `direct`. */
  readonly negotiation: string | undefined;
  /** The login must be bound to the TLS session, by SCRAM-SHA-256-PLUS. */
  readonly requiresBinding: boolean;
  /** Reads the files anew, since certificates are renewed while a process runs. */
  options(): ConnectionOptions;
}

const PARAMETER = /^(?:ssl(?:mode|rootcert|cert|key|password|crl|negotiation)?|channel_binding|uselibpqcompat)=/;
/** The values of `ssl`, of which libpq knows only the first, as modes. */
const SSL: Readonly<Record<string, string>> = { true: 'require', false: 'disable', 0: 'disable', 1: 'verify-full' };
/** These modes check no certificate without `sslrootcert`. A mode that is not known checks everything. */
const UNCHECKED: readonly string[] = ['allow', 'prefer', 'require'];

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
  return {
    url: others.length === 0 ? base : `${base}?${others.join('&')}`,
    ways: isSocket ? ['plain'] : waysOf(mode, isOptional),
    negotiation,
    requiresBinding,
    options() {
      const ca = read('sslrootcert');
      const isUnchecked = mode === 'no-verify' || (UNCHECKED.includes(mode) && root === undefined);
      // Anybody gets a certificate from a public authority, so only one of the owner's own vouches without the name.
      const skipsName = ca !== undefined && (UNCHECKED.includes(mode) || mode === 'verify-ca');
      return {
        ca,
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

function waysOf(mode: string, isOptional: boolean): TlsSettings['ways'] {
  if (mode === 'disable') return ['plain'];
  if (isOptional && mode === 'allow') return ['plain', 'tls'];
  return isOptional && mode === 'prefer' ? ['tls', 'plain'] : ['tls'];
}
