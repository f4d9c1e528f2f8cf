// @module-tag long
import { beforeAll, expect, it } from 'vitest';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { checkFiles } from '../../../../src/web/viewer/check-files.ts';
import { FileApi } from '../../../../src/web/viewer/file-api.ts';
import { FileJournal } from '../../../../src/web/viewer/file-journal.ts';
import { auditedChannel, entriesOf, linesOf } from '../../../harness/audit/audited-channel.ts';
import { endedChannel, type EndedChannel } from '../../../harness/audit/ended-channel.ts';

const bytesOf = (lines: readonly string[]): Uint8Array => new TextEncoder().encode(`${lines.join('\n')}\n`);

let ended: EndedChannel;
beforeAll(async () => {
  ended = await endedChannel('this node has had enough');
});

it('a file gives each moment as its node does, forwards and backwards, but for what only the wallet knows', async () => {
  const node = nodeApi(ended.mesh.named('alice').node);
  const file = new FileApi(new FileJournal(bytesOf(ended.files[0])));
  const { channelId, total } = file.journal(0, 1);
  const all = Array.from({ length: total }, (_, sequence) => sequence);
  for (const sequence of [...all, ...all.filter((each) => each % 7 === 0).reverse()]) {
    const { pending: _pending, closingTree: _tree, ...known } = await node.moment({ channel: channelId, sequence });
    expect(await file.moment(sequence)).toMatchObject(known);
  }
  expect((await file.moment(total - 1)).why?.text).toBe(
    'The peer failed the channel with an error, saying: “this node has had enough” (by “this node” the peer means itself).',
  );
});

it('the payments of a file explain its balances to the millisatoshi', () => {
  const { files, comparisons } = checkFiles(ended.files.map(bytesOf), () => {});
  expect(comparisons).toMatchObject([{ report: { agrees: true } }]);
  expect(files[0]!.payments.map(({ direction, amountMsat, outcome }) => [direction, amountMsat, outcome])).toEqual([
    ['offered', 250_000_001n, 'paid'],
    ['received', 40_000_000n, 'paid'],
    ['offered', 1_500n, 'paid'],
    ['offered', 7_000_000n, 'failed'],
  ]);
  expect(files[0]!.report.state?.localMsat).toBe(String(700_000_000n - 250_000_001n + 40_000_000n - 1_500n));
});

it('a file that begins with a checkpoint is shown from there, with the HTLCs that were on their way', async () => {
  const [end] = auditedChannel(5, 4);
  const first = entriesOf(end).find(
    ({ entry: { event } }) => event.type === 'checkpoint' && event.snapshot.htlcs.length > 0,
  )!.entry.sequence;
  const bytes = bytesOf(linesOf(end, entriesOf(end, first)));
  const moment = await new FileApi(new FileJournal(bytes)).moment(first);
  const { payments } = checkFiles([bytes], () => {}).files[0]!;
  expect(payments.filter(({ sequence }) => sequence === first)).toMatchObject(
    moment.htlcs.map(({ paymentHash }) => ({ paymentHash, outcome: 'paid' })),
  );
  expect([moment.first, moment.htlcs.length > 0]).toEqual([first, true]);
});
