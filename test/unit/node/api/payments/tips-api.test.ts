import { afterEach, expect, it } from 'vitest';
import { tipsApi } from '../../../../../src/api/answers/payments/tips-api.ts';
import type { ApiNode } from '../../../../../src/api/core-parts.ts';
import { renderTips } from '../../../../../src/cli/render/tips.ts';
import type { Output } from '../../../../../src/features/all/contract.ts';
import { FakeNet, finish, quietly } from '../../../../harness/payments/fixtures.ts';

const net = new FakeNet();
net.open('listener', 'host', 100_000_000n, 0n);
net.open('listener', 'app', 100_000_000n, 0n);
net.boot();
afterEach(() => finish(net));

it('takes payees with their splits as people write them, and shows what waits for them', async () => {
  const [host, app] = [net.node('host').nodeId, net.node('app').nodeId];
  const parts = {
    payments: net.node('listener').hub,
    gossip: { store: { alias: (id: string) => (id === host ? Buffer.from('\u001b[2Jhost') : undefined) } },
  };
  const api = tipsApi(parts as unknown as ApiNode);
  const call = async (request: Promise<Output<'tips'>>): Promise<Output<'tips'>> => {
    quietly(request);
    await net.settle();
    return request;
  };
  await call(
    api.tip({ amountMsat: 10_000n, to: [` ${host.toUpperCase()} `, `${app}: 10 %`], podcast: 'p' }, undefined),
  );
  const { tips } = await call(api.tip({ amountMsat: 1_000n, to: [`${host}:3`, `${app}:1`], podcast: 'p' }, undefined));
  expect(tips).toMatchObject([
    { nodeId: host, owedMsat: 9_750n, inFlightMsat: 0n, podcast: 'p', tries: 0 },
    { nodeId: app, owedMsat: 1_250n },
  ]);
  expect(renderTips({ tips })).not.toContain('\u001b');
  expect(await call(api.canceltips({ nodeId: host }, undefined))).toMatchObject({ tips: [{ nodeId: app }] });
});
