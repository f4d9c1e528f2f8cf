/** Keeps the key and the certificate with which the API answers over TLS. */
import { createPrivateKey, generateKeyPairSync, X509Certificate, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { RunnelError } from '../../protocols/errors.ts';
import { writeFileDurably } from '../adapters/files/files.ts';
import { readFileBytes } from '../adapters/files/read-file.ts';
import type { TlsCredentials } from './http/tls-listeners.ts';
import { selfSigned } from './self-signed.ts';

export const CERTIFICATE_FILE = 'tls.cert';
export const KEY_FILE = 'tls.key';

const MAX_FILE_BYTES = 1024 * 1024;
const DAY_MS = 86_400_000;
const RENEW_BEFORE_MS = 60 * DAY_MS;
/** P-256, by OpenSSL's name. */
const CURVE = 'prime256v1';

/** Every certificate has these. They serve tunnels, and clients that know only the certificate (`server_name`). */
const ALWAYS = ['localhost', '127.0.0.1', '::1'];
export const ANY_ADDRESS: ReadonlySet<string> = new Set(['0.0.0.0', '::']);

/** Lists what the certificate of a server at these addresses and with these names must name. */
export function certifiedNames(listen: readonly { readonly host: string }[], names: readonly string[]): string[] {
  const hosts = listen.map(({ host }) => host).filter((host) => !ANY_ADDRESS.has(host));
  return [...new Set([...ALWAYS, ...hosts, ...names])];
}

/**
 * Returns the node's own certificate for these names and addresses. Makes a new one if there is none, if it expires
 * soon or if it lacks a name. The key stays, so that clients which know its fingerprint notice nothing. Throws
 * `RunnelError` `certificate_unusable` if the file of the key holds something else.
 */
export function ownCertificate(dataDir: string, names: readonly string[], nowMs: number): TlsCredentials {
  const keyPath = join(dataDir, KEY_FILE);
  const key = readOptional(keyPath) ?? newKey(keyPath);
  const privateKey = parseOwnKey(key, keyPath);
  const path = join(dataDir, CERTIFICATE_FILE);
  const found = readOptional(path);
  if (found !== undefined && isUsable(found, privateKey, names, nowMs)) return { key, cert: found };
  const cert = selfSigned(privateKey, names, nowMs);
  writeFileDurably(path, cert);
  return { key, cert };
}

/** Reads a certificate that the user has from elsewhere. Throws `RunnelError` `certificate_unusable`. */
export function readCertificate(certificateFile: string, keyFile: string): TlsCredentials {
  try {
    const cert = readPem(certificateFile);
    const key = readPem(keyFile);
    if (new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) return { key, cert };
  } catch (error) {
    const message = `${certificateFile} and ${keyFile}: expected a certificate and its key as PEM: ${(error as Error).message}`;
    throw new RunnelError('certificate_unusable', message, {}, { cause: error });
  }
  const message = `${keyFile} is not the key of the certificate in ${certificateFile}`;
  throw new RunnelError('certificate_unusable', message);
}

/** A PEM file may have comments in any encoding, so bytes that are not UTF-8 are no error. */
const readPem = (path: string): string => Buffer.from(readFileBytes(path, MAX_FILE_BYTES)).toString('utf8');

function readOptional(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new RunnelError('certificate_unusable', `${path} cannot be read: ${(error as Error).message}`);
  }
}

function newKey(path: string): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: CURVE });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  writeFileDurably(path, pem);
  return pem;
}

function parseOwnKey(pem: string, path: string): KeyObject {
  try {
    const key = createPrivateKey(pem);
    if (key.asymmetricKeyDetails?.namedCurve === CURVE) return key;
  } catch {
    // The error below says what to do.
  }
  const advice =
    'delete it to generate a new key; to use your own key, set remote.key_file and remote.certificate_file';
  throw new RunnelError('certificate_unusable', `${path} is not the key that the node made: ${advice}`);
}

function isUsable(pem: string, privateKey: KeyObject, names: readonly string[], nowMs: number): boolean {
  try {
    const certificate = new X509Certificate(pem);
    const has = (name: string): boolean =>
      (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined;
    return (
      certificate.checkPrivateKey(privateKey) &&
      // The clock may have been ahead when the certificate was made.
      Date.parse(certificate.validFrom) <= nowMs &&
      Date.parse(certificate.validTo) - nowMs > RENEW_BEFORE_MS &&
      names.every(has)
    );
  } catch {
    return false;
  }
}
