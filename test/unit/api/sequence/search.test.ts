// @module-tag long
import { beforeAll, expect, it } from 'vitest';
import { bytesOf, displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { readQuery } from '../../../../src/api/search/query.ts';
import { namesOf } from '../../../../src/api/sequence/trace-journal.ts';
import { renderMatches } from '../../../../src/cli/render/search.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { renderJudgement } from '../../../../src/features/audit/commands/text.ts';
import { headlineOfAll, isFaultless } from '../../../../src/features/audit/report-words.ts';
import { checkFiles } from '../../../../src/web/viewer/check-files.ts';
import { readAll } from '../../../../src/web/viewer/limits.ts';
import { searchFile } from '../../../../src/web/viewer/search-files.ts';
import { channelOf } from '../../../harness/endings/endings.ts';
import { filesOf, lineOfThree, nameIn, rest } from '../../../harness/mesh/sequences.ts';

let mesh: Mesh;
let hash: string;
let invoice: string;
let probe: string;

beforeAll(async () => {
  mesh = await lineOfThree('search');
  const [alice, carol] = [mesh.named('alice'), mesh.named('carol')];
  const paid = await mesh.outcome(mesh.pay(alice, carol, 25_000_000n));
  probe = hexOf(await mesh.outcome(mesh.probe(alice, carol, 1_000n, true)));
  await rest(mesh);
  [hash, invoice] = [hexOf(paid), carol.node.payments.getInvoice(paid).invoice!];
});

const search = (name: string, query: string) => nodeApi(mesh.named(name).node).search({ query });
const found = async (name: string, query: string) =>
  (await search(name, query)).matches.map(({ kind, id }) => [kind, id]);
const firstChannel = () => channelOf(mesh.named('alice'), mesh.named('bob')).data;

it('each node finds a payment by its hash or its invoice, as people paste them', async () => {
  const forms = [
    ` “${hash.toUpperCase()}”\n`,
    `${hash.slice(0, 32)}\n  ${hash.slice(32)}`,
    `${hash.slice(0, 8)}…${hash.slice(-4)}`,
    `0x${hash.slice(0, 8)}`,
    `'LIGHTNING:${invoice.toUpperCase()}'`,
  ];
  for (const form of forms) {
    const all = await Promise.all(['alice', 'bob', 'carol'].map((name) => found(name, form)));
    expect(all).toEqual([[['payment', hash]], [['forward', hash]], [['invoice', hash]]]);
  }
  expect(await found('carol', probe)).toEqual([['htlc', probe]]);
});

it('other bytes in a journal than a payment hash are no HTLC', async () => {
  const { node } = mesh.named('bob');
  const { preimage } = await nodeApi(mesh.named('alice').node).payment({ paymentHash: hash });
  expect(
    node.channelStore.mentions(channelOf(mesh.named('bob'), mesh.named('alice')).index, bytesOf(preimage!), 0, 1_000),
  ).not.toEqual([]);
  expect(await found('bob', preimage!)).toEqual([]);
});

it('a node finds its channels, their transactions and other nodes', async () => {
  const { channelId, shortChannelId = '', peerId } = namesOf(firstChannel());
  const colons = shortChannelId.replaceAll('x', ' : ');
  for (const form of [channelId.slice(0, 8), shortChannelId.toUpperCase(), colons, `${firstChannel().shortChannelId}`])
    expect(await found('alice', form)).toEqual([['channel', channelId]]);
  const txid = displayTxid(firstChannel().funding!.txid);
  expect((await search('bob', `${txid}:0`)).matches).toEqual([
    { kind: 'transaction', id: txid, text: `funds the channel ${shortChannelId} with alice`, channelId },
  ]);
  for (const form of [' "BOB" ', 'bo', peerId.slice(0, 10), `${peerId}@127.0.0.1:9735`])
    expect(await found('alice', form)).toEqual([
      ['node', peerId],
      ['channel', channelId],
    ]);
});

it('a search without a match says what can be searched', async () => {
  for (const form of [
    '',
    '""',
    'nobody',
    'lnbc1nonsense',
    invoice.slice(0, -9),
    'ab'.repeat(32),
    'f'.repeat(65),
    '9'.repeat(19),
  ])
    expect(renderMatches(await search('bob', form))).toMatch(/^Nothing found\. Search for a payment hash, a txid/);
});

it('many files are each verified, compared by channel, and searched', () => {
  const files = mesh.nodes.flatMap(filesOf);
  const verdict = checkFiles(files, () => {});
  expect(verdict.comparisons.map(({ places }) => places)).toEqual([
    [0, 1],
    [2, 3],
  ]);
  expect(headlineOfAll(verdict)).toMatch(/^All 4 files pass all checks, and the two ends/);
  const kinds = (text: string) =>
    searchFile(readQuery(text), { ...verdict.files[0]!, name: 'Shop.audit' }, nameIn(mesh)).map(({ kind }) => kind);
  const words = [invoice, displayTxid(firstChannel().funding!.txid), 'shop', mesh.named('bob').nodeId, 'nobody'];
  expect(words.map(kinds)).toEqual([['htlc'], ['transaction'], ['channel'], ['node'], []]);
  const damaged = checkFiles(files.slice(0, 3).with(2, files[2]!.subarray(0, -900)), () => {});
  expect([headlineOfAll(damaged), damaged.reports.map(({ holds }) => holds)]).toEqual([
    '1 of the 3 files has a fault.',
    [true, true, false],
  ]);
});

it('the files of two channels are no mix-up, and have nothing to compare', () => {
  const verdict = checkFiles(filesOf(mesh.named('bob')), () => {});
  const headline = 'Both files pass all checks. They are of two channels, so there is nothing to compare.';
  expect([isFaultless(verdict), headlineOfAll(verdict)]).toEqual([true, headline]);
  expect(renderJudgement(verdict, ['in', 'out'])).toMatch(/^Both files pass all checks.*\n\nin\n[^]*\n\nout\n/);
});

it('a page refuses more files than it holds, before it reads one', async () => {
  await expect(readAll(Array(65).fill(0), () => expect.unreachable())).rejects.toThrow(
    'at most 64 files, and these are 65',
  );
});
