/** A real nginx on this machine. Whatever a test does not set is nginx's default. */
import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, onTestFinished, vi } from 'vitest';
import { selfSigned } from '../../../src/daemon/self-signed.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { findInstalled } from '../../../src/devnet/installed-programs.ts';

/** If the variable names a program that is missing, the tests fail, and are not skipped. */
const program = process.env.RUNNEL_NGINX || findInstalled('nginx');

/** `describe` for tests with nginx: they are skipped, and say so, where there is none. */
export function describeWithNginx(title: string, tests: () => void): void {
  if (program !== undefined) describe(title, tests);
  else describe.skip(`${title} (skipped: no nginx; run ./scripts/install-nginx, or name one with RUNNEL_NGINX)`, tests);
}

export interface Nginx {
  /** Such as `127.0.0.1:12345`. */
  readonly address: string;
  /** The file of the certificate that a configuration finds as `weather.crt`, with its key in `weather.key`. */
  readonly certificate: string;
}

/** Starts nginx until the test ends. `site` returns the contents of the `http` block for the address to listen at. */
export async function nginxFor(site: (address: string) => string): Promise<Nginx> {
  if (program === undefined) throw new Error('no nginx: ./scripts/install-nginx');
  const folder = mkdtempSync(join(tmpdir(), 'runnel-nginx-'));
  // Started by root, the workers run as another user.
  chmodSync(folder, 0o755);
  const address = `127.0.0.1:${(await freePorts(1)).join()}`;
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const certificate = join(folder, 'weather.crt');
  writeFileSync(certificate, selfSigned(privateKey, ['127.0.0.1'], Date.now()));
  writeFileSync(join(folder, 'weather.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
  // Debian's build has its places under /var.
  const places = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const http = ['access_log off;', ...places, site(address)].join('\n');
  writeFileSync(join(folder, 'nginx.conf'), `daemon off; pid nginx.pid; events {} http {\n${http}\n}`);

  const child = spawn(program, ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], { stdio: 'pipe' });
  let said = '';
  child.stderr.on('data', (bytes) => (said += String(bytes)));
  const ended = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await ended;
    rmSync(folder, { recursive: true, force: true });
  });
  // nginx writes this file once it listens.
  const hasStarted = (): boolean => existsSync(join(folder, 'nginx.pid'));
  await Promise.race([ended, vi.waitUntil(hasStarted, { timeout: 20_000, interval: 10 })]);
  if (!hasStarted()) throw new Error(`nginx did not start: ${said}`);
  return { address, certificate };
}
