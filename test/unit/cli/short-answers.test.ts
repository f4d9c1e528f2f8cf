/** Everyday commands print about ten lines with the result first, and `--verbose` prints the details. */
// @module-tag long
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ADDRESS, ALICE, BOB } from '../../../src/api/contract/examples.ts';
import { ApiError } from '../../../src/api/errors.ts';
import { nodeName } from '../../../src/cli/render/names.ts';
import { formatMsat, formatSat } from '../../../src/common/amounts.ts';
import { paragraph, table } from '../../../src/common/text.ts';
import type { VerbName } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, fake, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { render } from '../../harness/cli/render.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';

beforeEach(makeFolder);
afterEach(stop);

const MAX_LINES = 12;
/** An audit has a verdict, both node ids, two txids and a graded story. It must fit on one screen. */
const MAX_AUDIT_LINES = 24;
const expectShort = (text: string, maxLines = MAX_LINES): void =>
  expect(text.trimEnd().split('\n').length, text).toBeLessThanOrEqual(maxLines);

it('answers briefly from a payment to its audit, and in full with --verbose', async () => {
  const mesh = await meshFor({
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['bob', 'carol', 1_000_000n],
    ],
  });
  const environment = { RUNNEL_HOST: mesh.alice.url, RUNNEL_TOKEN: mesh.alice.token };
  async function check(args: string[], summary: RegExp, details: RegExp, maxLines?: number): Promise<void> {
    const { stdout, stderr } = await run(args, { environment });
    expect(stdout, stderr).toMatch(summary);
    expectShort(stdout, maxLines);
    expect(stdout).not.toMatch(details);
    expect((await run([...args, '--verbose'], { environment })).stdout).toMatch(details);
  }
  const { invoice, paymentHash } = await mesh.carol.invoice({ amountMsat: 2_500_000n });
  const paid = /^status +succeeded\namount +2\u202f500 sat\n[^]*route +bob \(\w{16}\) → carol \(\w{16}\)\n/;
  await check(['pay', invoice], paid, /attempt 1[^]*bob \(\w{66}\)/);
  await check(['payment', paymentHash], paid, /pathfinding learned/);
  await check(['probe', 'carol', '1000'], /^would arrive +yes/, /attempt 1/);
  await check(['getinfo'], /^node id[^]*full node \(RPC\)[^]*Lightning peers +1/, /graph +3 nodes/);
  await check(['overview'], /can be sent/, /last 7 days/);
  await check(['balance'], /channels, local/, /immature +0 sat/);
  await check(['channel', 'bob'], /^state .*\npeer +bob /, /feerate +[\d.]+ sat\/vB/);

  await mesh.alice.close({ channel: 'bob' });
  await mesh.wait(5_000);
  await mesh.mine(1);
  const closed =
    /^result +the cooperative close is confirmed, and our funds are in the wallet\nclosing transaction +\w{64}\nclosing fee +\S+ sat.*\nback in the wallet +\d+\u202f\d{3} sat/;
  await check(['close', 'bob', '--wait'], closed, /our commitment \d[^]*last journal entries/);
  const file = join(dataDir, 'channel.audit');
  await run(['audit', 'export', 'bob', '--out', file], { environment });
  await check(
    ['audit', 'verify', file],
    /^PROVEN BY SIGNATURES: Both sides signed a cooperative close[^]*The chain was not checked[^]*any alias/,
    /funding key/,
    MAX_AUDIT_LINES,
  );
});

it.each<VerbName>(['keysend', 'rebalance', 'refund', 'invoice', 'open', 'close', 'spliceIn', 'withdraw'])(
  'answers %s briefly',
  (name) => expectShort(render(name, exampleOutput(name))),
);

describe('a summary', () => {
  it('stays short for a payment with many parts and failed attempts', () => {
    const payment = exampleOutput('pay');
    const attempts = Array.from({ length: 30 }, (_, index) => ({
      ...payment.attempts[0],
      status: index < 20 ? 'failed' : 'succeeded',
    }));
    const text = render('pay', { ...payment, attempts });
    expectShort(text);
    expect(text).toMatch(/and 7 more parts\nattempts +20 of 30 failed/);
  });

  it('shows the losses, the error and the unverified state of a channel', () => {
    const closing = exampleOutput('pending').channels[0]!;
    const pending = { ...closing, contestedSat: 700n, totals: { ...closing.totals, lostSat: 900n } };
    expect(render('channel', { ...exampleOutput('channel'), pending, doubt: 'unconfirmed', error: 'frozen' })).toMatch(
      /may still claim +700 sat\nlost +900 sat\n[^]*warning +unverified.*\nerror +frozen/,
    );
  });

  it('of the overview shows alarms and losses', () => {
    const overview = exampleOutput('overview');
    const { alarms } = exampleOutput('pending');
    expect(render('overview', { ...overview, alarms, fees: { ...overview.fees, lostMsat: 7_000n } })).toMatch(
      /lost by forwarding +7 sat[^]*ALARMS/,
    );
  });

  it('of a failed payment says why it failed', () => {
    const failure = { code: 'no_route', message: 'bob is offline' };
    expect(render('payment', { ...exampleOutput('payment'), status: 'failed', failure })).toMatch(
      /^status +failed[^]*failure +bob is offline/,
    );
  });

  it.each(['overview', 'balance'] as const)('of %s warns about the fee reserve', (name) => {
    const output = exampleOutput(name);
    expect(render(name, { ...output, onchain: { ...output.onchain, warning: 'too few UTXOs' } })).toContain(
      'too few UTXOs',
    );
  });
});

describe('an alias', () => {
  it('is omitted if it repeats the node id', () => expect(nodeName(BOB, BOB.slice(0, 16))).toBe(BOB.slice(0, 16)));

  it.each([
    ['bob', 'bob'],
    ['alice (02a1633cafcc01eb) → x', '"alice (02a1633cafcc01eb) → x"'],
    [ALICE.slice(0, 16), `"${ALICE.slice(0, 16)}"`],
    ['\u0430lice', '"\u0430lice"'],
    ['a"\n\u001b[2J\u202e', '"a\\"\ufffd\ufffd[2J\ufffd"'],
  ])('%j is shown as %s, with the node id', (alias, shown) => {
    expect(nodeName(BOB, alias)).toBe(`${shown} (${BOB.slice(0, 16)})`);
  });

  it.each([
    ['is refused', () => Promise.reject(new ApiError('forbidden', 'right_missing', 'no permission'))],
    ['hangs', () => new Promise<never>(() => {})],
  ])('whose lookup %s does not hide the result of a payment', async (_, graph) => {
    await start({ graph });
    const stdout = expect.stringMatching(/^status +succeeded[^]*route +0[23]\w{14}\b/);
    expect(await runnel('keysend', BOB, '5')).toEqual({ status: 0, stdout, stderr: '' });
  });
});

describe('a printed amount', () => {
  const printed = formatMsat(2_998n);

  it.each([
    [`invoice ${printed}`, { amountMsat: 2_998n }],
    [`offer --label x ${printed} tea`, { amountMsat: 2_998n, description: 'tea' }],
    ['offer --label x 2.50 USD tea', { price: '2.50 USD', description: 'tea' }],
    [`keysend ${BOB} ${printed} --max-fee=${printed}`, { amountMsat: 2_998n, maxFeeMsat: 2_998n }],
    [
      `withdraw ${ADDRESS} ${formatSat(1_250_000n)} --feerate 10.0 sat/vB`,
      { amountSat: 1_250_000n, feeratePerKw: 2_500 },
    ],
    ['label 1234 btc', { label: 'btc' }],
  ])('is read back without quotes: %s', async (line, input) => {
    await start();
    expect(await runnel('--json', ...line.split(' '))).toMatchObject({ status: 0, stderr: '' });
    expect(fake.calls.at(-1)?.input).toMatchObject(input);
  });

  it.each(['invoice 2 998 msat', 'offer 2 998 msat', 'offer 250 000 sat'])(
    'is rejected with plain spaces: %s',
    async (line) => {
      await start();
      expect(await runnel(...line.split(' '))).toMatchObject({
        status: 2,
        stderr: expect.stringContaining('in quotes'),
      });
      expect(fake.calls).toEqual([]);
    },
  );

  it('is aligned to the right, and never wrapped', () => {
    expect(table(['FEE'], [[printed], ['5 sat'], ['any']], '')).toBe(`       FEE\n${printed}\n     5 sat\n       any`);
    for (let width = 78; width < 90; width++)
      expect(paragraph(`${'x'.repeat(width)} ${printed} more`)).toContain(printed);
  });
});

it.each(['settleinvoice', 'cancelinvoice'] as const)('answers %s with the status first', (name) => {
  expect(render(name, exampleOutput(name))).toMatch(/^status /);
});

it.each([
  ['covering', 'watching'],
  ['away', 'offline'],
])('calls a tower that is %s "%s", as the dashboard does', (state, name) => {
  const { cover, towers } = exampleOutput('towers');
  expect(render('towers', { cover, towers: [{ ...towers[0], state }] })).toMatch(new RegExp(`state +${name}\n`));
});

it('marks the forwards that wait for a hook, and those that a hook has settled', async () => {
  const output = exampleOutput('forwards');
  const forward = output.forwards[0]!;
  const forwards: (typeof forward)[] = [
    { ...forward, status: 'inFlight', state: 'intercepted' },
    { ...forward, status: 'settled', settledByHook: true },
  ];
  await start({ forwards: async () => ({ ...output, forwards }) });
  expect((await runnel('forwards')).stdout).toMatch(/inFlight \(intercepted\)[^]*settled \(preimage from a hook\)/);
});

it('names the peers of forwards, and leaves the payment hash to --verbose', async () => {
  const { incoming, paymentHash } = exampleOutput('forwards').forwards[0]!;
  const channel = { ...exampleOutput('channel'), channelId: incoming.channelId!, alias: 'erin' };
  await start({ channels: async () => ({ channels: [channel] }) });
  const { stdout } = await runnel('forwards');
  expect(stdout).toContain(`erin (${incoming.shortChannelId})`);
  expect(stdout).not.toMatch(/.{100}/);
  expect((await runnel('forwards', '--verbose')).stdout).toContain(paymentHash);
});

it('reports a funded channel even if the lookup of its peer fails', async () => {
  await start({ channels: () => Promise.reject(new ApiError('forbidden', 'right_missing', 'no permission')) });
  expect(await runnel('open', BOB, '100000')).toMatchObject({ status: 0, stdout: expect.stringMatching(/^channel /) });
});
