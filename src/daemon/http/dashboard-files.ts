/**
 * Serves the dashboard's built files on an API server. They hold no secret, and their headers keep other pages away
 * from them.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fastifyStatic } from '@fastify/static';
import type { FastifyInstance } from 'fastify';
import { buildOnFirstUse } from '../../adapters/process/first-use.ts';
import { ApiError } from '../../api/errors.ts';

/** Says whether the dashboard shows one node, a tower without a node, or a whole cluster. */
export type DashboardKind = 'node' | 'tower' | 'cluster';

export interface DashboardOptions {
  readonly kind: DashboardKind;
  readonly version: string;
  /** The folder with the built files; `dist/dashboard` of this package by default. */
  readonly folder?: string;
}

/**
 * With these headers, the browser loads, runs and shows only content of this server, and no other page can embed this
 * one.
 */
const HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cross-Origin-Opener-Policy': 'same-origin',
};

/**
 * Adds `/`, `/assets/*`, `/charts/*` and `/dashboard.json`, which need no token. If a path under them has no file, the
 * server's own handler answers that it was not found.
 */
export async function addDashboard(
  app: FastifyInstance,
  { kind, version, folder: given }: DashboardOptions,
): Promise<void> {
  const folder = given ?? builtFolder();
  await app.register(async (scope) => {
    scope.addHook('onRoute', (route) => {
      route.config = { ...route.config, public: true };
    });
    scope.addHook('onRequest', async (_, reply) => {
      void reply.headers(HEADERS);
    });
    scope.get('/dashboard.json', async (_, reply) => {
      void reply.header('Cache-Control', 'no-store');
      return { kind, version };
    });
    if (folder === undefined) {
      scope.get('/', () => {
        const hint = 'run `npm run build` in the folder of Runnel, and restart';
        throw new ApiError('notFound', 'dashboard_not_built', 'the dashboard is not built here', { hint });
      });
      return;
    }
    if (given === undefined) buildChartsOnFirstVisit(scope);
    // The name of an asset contains a hash of its content, so it may be cached for good. Other files may change with
    // the next build.
    const forEver = { maxAge: '365d', immutable: true };
    await scope.register(fastifyStatic, {
      root: join(folder, 'assets'),
      prefix: '/assets/',
      preCompressed: true,
      ...forEver,
    });
    await scope.register(fastifyStatic, { root: join(folder, 'charts'), prefix: '/charts/', decorateReply: false });
    scope.get('/', (_, reply) => reply.sendFile('index.html', folder, { maxAge: 0, immutable: false }));
  });
}

/** The build starts when a browser opens the page, so it is usually done before the user asks for a chart. */
function buildChartsOnFirstVisit(scope: FastifyInstance): void {
  let building: Promise<void> | undefined;
  scope.addHook('onRequest', async ({ url, headers }) => {
    const isChart = url.startsWith('/charts/');
    const isVisit = url === '/' && headers.accept?.includes('text/html') === true;
    // A failed build has printed its cause. It is not repeated, since these routes need no token.
    if (isChart || isVisit) building ??= buildOnFirstUse('charts').catch(() => {});
    if (isChart) await building;
  });
}

/** Returns the build beside the compiled program, or the one for this file if it runs uncompiled. */
function builtFolder(): string | undefined {
  const folders = ['../../../dashboard', '../../../dist/dashboard'].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  return folders.find((folder) => existsSync(join(folder, 'index.html')));
}
