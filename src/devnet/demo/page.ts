/** What the demos have in common: a page on a port of this machine, and a link to it. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fastifyStatic } from '@fastify/static';
import type { FastifyInstance } from 'fastify';
import { RunnelError } from '../../../protocols/errors.ts';
import { openPage } from '../../adapters/process/browser.ts';
import { buildOnFirstUse } from '../../adapters/process/first-use.ts';
import { hasDesktop } from '../cluster/dashboard.ts';
import { assertPortFree, freePorts } from '../cluster/ports.ts';

export interface DemoOptions {
  /** Any free port if undefined. */
  readonly port: number | undefined;
  /** True to open the page in a browser, where there is one. */
  readonly open: boolean;
}

export const originOf = (port: number): string => `http://127.0.0.1:${port}`;

/** Returns the port that was asked for, if it is free, or any free one. */
export async function choosePort(wanted: number | undefined): Promise<number> {
  if (wanted !== undefined) {
    await assertPortFree(wanted, '--port');
    return wanted;
  }
  const [port = 0] = await freePorts(1);
  return port;
}

/** The page loads only its own files, and talks to its server and to nodes on this machine. */
const PAGE_HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; frame-src 'self'; " +
    "connect-src 'self' http://127.0.0.1:*; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
};

/** Serves the built pages, with this one at `/`, and the drawings of the statecharts. */
export async function servePages(app: FastifyInstance, first: `${string}.html`): Promise<void> {
  await buildOnFirstUse('demo');
  await app.register(async (scope) => {
    scope.addHook('onRequest', async (_, reply) => void reply.headers(PAGE_HEADERS));
    await scope.register(fastifyStatic, { root: builtFolder('demo', first), index: first });
    const root = builtFolder('dashboard/charts', 'stream-payee.json');
    await scope.register(fastifyStatic, { root, prefix: '/charts/', decorateReply: false });
  });
}

/** Returns a built folder, beside the compiled program or for this file if it runs uncompiled. */
function builtFolder(name: string, file: string): string {
  const folders = [`../../../${name}`, `../../../dist/${name}`].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const found = folders.find((folder) => existsSync(join(folder, file)));
  if (found === undefined) throw new RunnelError('not_compiled', 'the page is not built: run npm run build first');
  return found;
}

/** Opens the link in a browser if the user sits before one. Otherwise the user still has the link. */
export async function showPage(dataDir: string, link: string, { open }: DemoOptions): Promise<void> {
  if (open && process.stdout.isTTY && hasDesktop()) await openPage(dataDir, link, process.env).catch(() => {});
}
