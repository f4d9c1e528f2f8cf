import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import type { StartNode } from '../../../src/daemon/facade.ts';
import { runDaemon } from '../../../src/daemon/run-daemon.ts';
import { SystemdNotices } from '../../../src/daemon/systemd-notices.ts';
import { createClient, findApi } from '../../../src/sdk/client/client.ts';
import { fakeNode } from '../../harness/api/fake-node.ts';
import { whenTruthy } from '../../harness/patience.ts';

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'runnel-daemon-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

it('tells the node which token asks, so that the node can keep to its limits', async () => {
  const fake = fakeNode();
  const { api, events, tokens, logger } = fake;
  const startNode: StartNode = async () => ({
    api,
    events,
    tokens,
    metrics: async () => ({ contentType: 'text/plain', text: '' }),
    up: Promise.resolve(),
    startup: async () => undefined,
    stop: async () => {},
    failed: new Promise<never>(() => {}),
  });
  const ending = new AbortController();
  const { config } = loadConfig({ dataDir, flags: { api_port: '0' } });
  const systemd = new SystemdNotices({}, () => {});
  const running = runDaemon({ config, logger, version: '0.1.0', startNode, signal: ending.signal, systemd });
  const full = await whenTruthy(() => findApi(dataDir));
  const budget = { amountMsat: 1_000n, per: 'day' } as const;
  const { token, secret } = tokens.create({ name: 'agent', can: ['pay'], budget, expiresAtMs: undefined });
  for (const key of [secret, full.token]) await createClient({ url: full.url, token: key }).payments();
  expect(fake.calls).toEqual([
    { name: 'payments', input: {}, caller: token.id },
    { name: 'payments', input: {} },
  ]);
  ending.abort();
  await running;
});
