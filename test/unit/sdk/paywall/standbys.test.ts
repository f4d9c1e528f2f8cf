import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { paywall } from '../../../../src/sdk/paywall/paywall.ts';
import { fakeDaemon, LEADER, STANDBY } from '../../../harness/api/fake-daemons.ts';
import { TOKEN } from '../../../harness/api/fake-node.ts';

it('asks whichever daemon leads for the invoice of a challenge', async () => {
  const [first, second] = await Promise.all([fakeDaemon(LEADER), fakeDaemon(STANDBY)]);
  const folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'));
  const pay = paywall({ node: [second.url, first.url], token: TOKEN, folder, streams: false });
  onTestFinished(async () => {
    await pay.close();
    rmSync(folder, { recursive: true });
  });
  const serve = pay.fetch({ msat: 250n }, () => new Response('quote'));
  const ask = async () => (await serve(new Request('https://shop.example/quote'))).status;
  expect(await ask()).toBe(402);
  first.become(STANDBY);
  second.become(LEADER);
  expect(await ask()).toBe(402);
  expect([first, second].map((daemon) => daemon.inputsOf('invoice').length)).toEqual([1, 1]);
});
