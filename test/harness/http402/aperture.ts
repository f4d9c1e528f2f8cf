/** The program `aperture`, which sells by L402 what another server answers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { Http2SecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { mockLnd, type Sell } from './mock-lnd.ts';

const START_TIMEOUT_MS = 60_000;
/** It stands in the challenge. What is paid is the invoice. */
const PRICE_SAT = 3;

export interface Aperture {
  readonly url: string;
  stop(): Promise<void>;
}

/** Starts the program before a server that answers with a price. It takes payments by these schemes. */
export async function startAperture(program: string, authscheme: string, sell: Sell): Promise<Aperture> {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-aperture-'));
  const at = (name: string): string => join(folder, name);
  const backend = createServer((_request, response) => void response.end('{"price":42}')).listen(0, '127.0.0.1');
  const lnd = mockLnd(folder, sell).listen(0, '127.0.0.1');
  await Promise.all([once(backend, 'listening'), once(lnd, 'listening')]);
  const [port = 0] = await freePorts(1);
  const host = `127.0.0.1:${port}`;
  // JSON is YAML too.
  const config = JSON.stringify({
    listenaddr: host,
    insecure: true,
    basedir: folder,
    invoicebatchsize: 1_000,
    dbbackend: 'sqlite',
    authenticator: {
      network: 'regtest',
      lndhost: `localhost:${portOf(lnd)}`,
      tlspath: at('tls.cert'),
      macdir: folder,
      enablempp: authscheme !== 'l402',
    },
    services: [
      {
        name: 'quotes',
        hostregexp: '.*',
        pathregexp: '^/.*$',
        address: `127.0.0.1:${portOf(backend)}`,
        protocol: 'http',
        price: PRICE_SAT,
        authscheme,
      },
    ],
  });
  writeFileSync(at('aperture.yaml'), config);
  const log = openSync(at('log'), 'a');
  const flags = [`--configfile=${at('aperture.yaml')}`, `--sqlite.dbfile=${at('aperture.db')}`];
  const child = spawn(program, flags, { stdio: ['ignore', log, log] });
  closeSync(log);
  const aperture = {
    url: `http://${host}`,
    async stop() {
      backend.close();
      lnd.close();
      if (child.exitCode === null) {
        child.kill('SIGKILL');
        await once(child, 'exit');
      }
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    await waitUntil('aperture answers', START_TIMEOUT_MS, async () => {
      if (child.exitCode !== null) throw new Error(`aperture ended:\n${readFileSync(at('log'), 'utf8')}`);
      return fetch(aperture.url, { method: 'OPTIONS' }).then(
        () => undefined,
        (error: Error) => error.message,
      );
    });
    return aperture;
  } catch (error) {
    await aperture.stop();
    throw error;
  }
}

const portOf = (server: Server | Http2SecureServer): number => (server.address() as AddressInfo).port;
