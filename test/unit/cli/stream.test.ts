// @module-tag long
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { FakePayee, makePurse } from '../../harness/pay/fake-payee.ts';
import { FakeSeller } from '../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../harness/pay/fake-wallet.ts';
import { listen } from '../../harness/pay/listening-seller.ts';
import { walletApi } from '../../harness/pay/wallet-api.ts';

const CHANNEL = `${'ab'.repeat(32)}:0`;
const REST = `the rest comes back with its closing transaction; if that is not worth its fee, all comes back from block ${exampleOutput('closestream').expiryHeight} on\n`;
const NODE = `02${'ab'.repeat(32)}`;

let wallet: FakeWallet;
let payee: FakePayee;
let shop: Awaited<ReturnType<typeof listen>>;
let url: string;
let closed: string[];
let paidMsat: bigint;

beforeEach(async () => {
  makeFolder();
  wallet = new FakeWallet();
  payee = new FakePayee({ priceMsat: 250n, seller: new FakeSeller({ priceMsat: 250n }) });
  shop = await listen(payee);
  url = `${shop.url}/quote`;
  closed = [];
  paidMsat = 1_500n;
  const example = exampleOutput('closestream');
  await start({
    ...walletApi(wallet),
    streams: async () => ({
      streams: [
        { ...example, channel: CHANNEL, role: 'payer', peer: url },
        { ...example, channel: `${'cd'.repeat(32)}:0`, role: 'payee', peer: 'radio' },
        { ...example, channel: `${'ef'.repeat(32)}:0`, role: 'payer', peer: NODE },
      ],
    }),
    streampurse: async () => ({ purse: makePurse({ payee: url }) }),
    closestream: async ({ channel, agreedMsat }) => {
      closed.push(agreedMsat === undefined ? channel : `${channel} at ${agreedMsat} msat`);
      return { ...example, state: 'closing', paidMsat };
    },
    openstream: async ({ nodeId, capacitySat }) => ({ ...example, role: 'payer', peer: nodeId, capacitySat }),
  });
});
afterEach(async () => {
  shop.close();
  await stop();
});

describe('runnel stream open', () => {
  it('has the node lock coins on the terms of the server, and `runnel fetch` pays with them', async () => {
    const { status, stdout, stderr } = await runnel('stream', 'open', url, '20000');
    expect([status, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(/CHANNEL +THIS NODE/);
    expect(stdout).not.toContain('runnel-purse');
    expect(wallet.funded).toMatchObject([{ payee: url, capacitySat: 20_000n, blocks: 2_016 }]);
    const fetched = await runnel('fetch', url, '--max-sat', '1');
    expect(fetched.stderr).toBe('cost 0.25 sat, by stream channel; 19\u202f645.75 sat left in it\n');
    const next = await runnel('fetch', url, '--max-sat', '1');
    expect(next.stderr).toContain('; 19\u202f645.5 sat left in it');
    expect(wallet.paidMsat).toBe(0n);
  });

  it.each([
    [['19999'], 'accepts no channel below 20\u202f000 sat', undefined],
    [['20000'], 'asks for no payment: it answered with status 200', () => new Response('free')],
    [
      ['20000'],
      'accepts no stream channels',
      () => new FakeSeller({ priceMsat: 1n }).challenge(new Request('http://a')),
    ],
  ])('says what is wrong: %s %s', async (args, message, answer) => {
    if (answer !== undefined) payee.disturb = answer;
    const { status, stderr } = await runnel('stream', 'open', url, ...args);
    expect(status).toBeGreaterThan(0);
    expect(stderr).toContain(message);
    expect(wallet.funded).toEqual([]);
  });
});

describe('a stream channel to a node', () => {
  it.each([NODE, 'alice'])('is opened by its id or alias: %s', async (name) => {
    const { status, stdout, stderr } = await runnel('stream', 'open', name, '20000');
    expect([status, stderr]).toEqual([0, '']);
    expect(stdout).toContain(name.slice(0, 20));
  });

  it('is closed by that node, which says what it takes', async () => {
    const { stdout } = await runnel('stream', 'close', 'efef');
    expect(stdout).toBe(`${NODE} closes the channel, and takes 1.5 sat of it\n${REST}`);
    expect(closed).toEqual(['efef']);
  });

  it('comes back after its expiry if nothing was paid', async () => {
    paidMsat = 0n;
    const { stdout } = await runnel('stream', 'close', 'efef');
    expect(stdout).toMatch(/^nothing was paid: all of it comes back from block \d+ on\n$/);
  });
});

describe('runnel stream close', () => {
  it('closes a channel that pays the node', async () => {
    expect((await runnel('stream', 'close', 'cdcd')).status).toBe(0);
    expect(closed).toEqual(['cdcd']);
  });

  it('asks the server otherwise, and signs what was spent', async () => {
    await runnel('stream', 'open', url, '20000');
    for (let count = 0; count < 3; count++) await runnel('fetch', url, '--max-sat', '1');
    const { status, stdout, stderr } = await runnel('stream', 'close', 'abab');
    expect([status, stdout, stderr]).toEqual([0, `${url} closes the channel, and takes 0.75 sat of it\n${REST}`, '']);
    expect(payee.sums.signedMsat).toBe(750n);
    expect(closed).toEqual([`${CHANNEL} at 750 msat`]);
  });

  it('closes no channel that is not named clearly', async () => {
    const { status, stderr } = await runnel('stream', 'close', '');
    expect([status, closed]).toEqual([2, []]);
    expect(stderr).toContain('expected at least 4 digits');
  });

  it('says when the coins come back if the server does not close', async () => {
    const { status, stderr } = await runnel('stream', 'close', 'abab');
    expect(status).toBe(1);
    expect(stderr).toMatch(/does not know the channel.*reclaims the funds at block 2119, unless .* closes first/s);
  });
});
