/** What commands say in situations in which a message could mislead. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { psbtBytes } from '../../../src/common/input/psbt-text.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { render } from '../../harness/cli/render.ts';

beforeEach(makeFolder);
afterEach(stop);

const pending = exampleOutput('pending');
const channel = pending.channels[0]!;
const totals = { limboSat: 0n, recoveredSat: 0n, lostSat: 0n, feesSat: 0n };
const reason = { by: 'local', code: 'data_lost', text: 'ended by us: … with your latest commitment' };
const pendingWith = (changes: object): string =>
  render('pending', { ...pending, totals, channels: [{ ...channel, outputs: [], totals, ...changes }] });

it('does not call the balance of a restored channel 0, nor speak to its peer', () => {
  const text = pendingWith({ state: 'fallenBehind', closing: undefined, reason });
  expect(text).toContain('with bob: data loss');
  expect(text).toContain('asks the peer to force close it');
  expect(text.match(/(?<=ours, not yet in the wallet +)\w+/g)).toEqual(['unknown', 'unknown']);
});

it('does not blame the loss for a close before it', () => {
  const text = pendingWith({ closing: { ...channel.closing, kind: 'mutual' }, reason });
  expect(text).toContain('had been closed before the restore');
});

it('calls a force close as `close` does', () => {
  expect(pendingWith({ state: 'failed' })).toContain('with bob: force closing');
});

it('writes the singular for one channel', () => {
  const info = { ...exampleOutput('getinfo'), numGraphNodes: 2, numGraphChannels: 1 };
  expect(render('getinfo', info, true)).toMatch(/2 nodes, 1 channel$/m);
  const graph = exampleOutput('graph');
  expect(render('graph', { ...graph, channels: graph.channels.slice(0, 1) })).toMatch(/^1 channel$/m);
});

it('says that a peer sells no channels', () => {
  const quote = { ...exampleOutput('liquidityQuotes').quotes[0], refusal: 'Method not found' };
  expect(render('liquidityQuotes', { quotes: [quote] })).toMatch(/ sells no channels\.$/);
});

it('holds no payment of an invoice that is settled', () => {
  const invoice = { ...exampleOutput('settleinvoice'), hold: true };
  expect(render('settleinvoice', { ...invoice, status: 'accepted' })).toContain('holds the payment');
  expect(render('settleinvoice', { ...invoice, status: 'paid' })).not.toContain('holds the payment');
});

it("says how to start a cluster's node", async () => {
  writeFileSync(join(dataDir, 'cluster.json'), '{}');
  mkdirSync(join(dataDir, 'bob'));
  const { stderr } = await runnel('--datadir', join(dataDir, 'bob'), 'getinfo');
  expect(stderr).toContain('cluster restart bob`');
  expect(stderr).not.toContain('runneld');
});

it('names a PSBT file that is empty', async () => {
  await start();
  const file = join(dataDir, 'signed.psbt');
  writeFileSync(file, '');
  const stderr = `runnel: ${file} is empty: save the PSBT again in your wallet\n`;
  expect(await runnel('psbt', 'send', file)).toMatchObject({ status: 2, stderr });
});

it('finds a PSBT in an answer of JSON-RPC, and in a code fence', () => {
  const { psbt } = contract.psbtSend.example.input;
  for (const text of [
    JSON.stringify({ result: { psbt } }),
    JSON.stringify({ result: psbt }),
    `\`\`\`\n${psbt}\n\`\`\``,
  ])
    expect(psbtBytes(text)).toEqual(psbtBytes(psbt));
});
