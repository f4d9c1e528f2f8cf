import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../../src/adapters/tcp/fingerprint.ts';
import { CERTIFICATE_FILE, KEY_FILE, ownCertificate, readCertificate } from '../../../src/daemon/certificate.ts';

const DAY_MS = 86_400_000;
const NOW = Date.UTC(2026, 11, 22);
const NAMES = ['localhost', '127.0.0.1', '::1', 'node.example'];

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-certificate-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

describe("the node's own certificate", () => {
  it('is for its names and addresses, signed by its own key, and can vouch for no other', () => {
    const { cert } = ownCertificate(dataDir, NAMES, NOW);
    const certificate = new X509Certificate(cert);
    expect(certificate.subjectAltName).toBe(
      'DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:node.example',
    );
    expect(certificate.verify(certificate.publicKey)).toBe(true);
    expect(certificate.ca).toBe(false);
    expect(certificate.subject).toBe(`CN=Runnel ${fingerprintOf(cert).slice(0, 16)}`);
    const days = (Date.parse(certificate.validTo) - Date.parse(certificate.validFrom)) / DAY_MS;
    expect(days).toBe(825);
    expect(statSync(join(dataDir, KEY_FILE)).mode & 0o777).toBe(0o600);
  });

  it('stays until it must change, and then keeps its key', () => {
    const first = ownCertificate(dataDir, NAMES, NOW);
    expect(ownCertificate(dataDir, NAMES.slice(1), NOW + 700 * DAY_MS)).toEqual(first);
    const renewed = ownCertificate(dataDir, NAMES, NOW + 800 * DAY_MS);
    const renamed = ownCertificate(dataDir, [...NAMES, 'shop.example'], NOW + 800 * DAY_MS);
    writeFileSync(join(dataDir, CERTIFICATE_FILE), 'cut off by a crash');
    const remade = ownCertificate(dataDir, NAMES, NOW);
    expect(new Set([first, renewed, renamed, remade].map(({ cert }) => cert)).size).toBe(4);
    for (const { key, cert } of [renewed, renamed, remade]) {
      expect(key).toBe(first.key);
      expect(fingerprintOf(cert)).toBe(fingerprintOf(first.cert));
    }
    expect(readFileSync(join(dataDir, CERTIFICATE_FILE), 'utf8')).toBe(remade.cert);
  });

  it('is made again if the clock was ahead, since it would not be valid yet', () => {
    ownCertificate(dataDir, NAMES, NOW + 300 * DAY_MS);
    const { cert } = ownCertificate(dataDir, NAMES, NOW);
    expect(Date.parse(new X509Certificate(cert).validFrom)).toBeLessThan(NOW);
  });

  it('is not made with a key that is damaged, or of another kind', () => {
    const { privateKey } = generateKeyPairSync('ed25519');
    for (const key of ['', privateKey.export({ type: 'pkcs8', format: 'pem' })]) {
      writeFileSync(join(dataDir, KEY_FILE), key);
      expect(() => ownCertificate(dataDir, NAMES, NOW)).toThrow('tls.key is not the key that the node made: delete it');
    }
  });
});

describe('a certificate from elsewhere', () => {
  it('is taken with its key, and refused with another one', () => {
    const [path, keyPath] = [CERTIFICATE_FILE, KEY_FILE].map((name) => join(dataDir, name)) as [string, string];
    const own = ownCertificate(dataDir, NAMES, NOW);
    expect(readCertificate(path, keyPath)).toEqual(own);
    rmSync(keyPath);
    expect(() => readCertificate(path, keyPath)).toThrow('expected a certificate and its key as PEM');
    ownCertificate(dataDir, NAMES, NOW);
    writeFileSync(path, own.cert);
    expect(() => readCertificate(path, keyPath)).toThrow('is not the key of the certificate');
  });
});
