/**
 * Moves history to the archive. The books go first and the feed second, since both read the records that follow. Each
 * portion leaves a node whose books balance and whose feed can be read, so the work may end anywhere.
 */
import { hexOf } from '../../../protocols/hex.ts';
import { notingSkipped } from '../../common/storage/damaged-rows.ts';
import type { Node } from '../../node/node.ts';
import { entryViews, readBooks } from '../accounting/api.ts';
import { ArchivedSums } from '../accounting/archived-sums.ts';
import { bookEntry } from '../accounting/contract.ts';
import { htlcsSince } from '../accounting/shares.ts';
import { lineOf, textsByMonth, type ArchiveFiles, type Portion } from './archive.ts';
import { eventPortions, oldestSubjectMs } from './events.ts';
import { Outbox, type StoreLines } from './outbox.ts';
import { forwardPortions, invoicePortions, paymentPortions, salePortions } from './records.ts';

/** Payments have the node to themselves for this long between two portions. */
const PAUSE_MS = 20;

/** Archives what ended before a time, also with `replicate` if given. Returns the number of lines that it has written. */
export async function archiveBefore(
  node: Node,
  files: ArchiveFiles,
  cutMs: number,
  replicate?: StoreLines,
): Promise<number> {
  const { database } = node.options;
  const outbox = new Outbox(database);
  let written = 0;
  async function pause(): Promise<void> {
    await node.tasks.sleep(PAUSE_MS);
    node.tasks.signal.throwIfAborted();
  }
  async function move({ lines, commit }: Portion): Promise<void> {
    node.tasks.signal.throwIfAborted();
    const texts = textsByMonth(lines);
    for (const [month, text] of texts) files.append(month, text);
    database.transaction(() => {
      if (replicate !== undefined) for (const [month, text] of texts) outbox.add(month, text);
      commit();
    });
    if (replicate !== undefined) await outbox.drain(replicate, node.tasks.signal);
    written += lines.length;
    return pause();
  }
  async function moveAll(portions: Iterable<Portion>): Promise<void> {
    for (const portion of portions) await move(portion);
  }

  const sums = new ArchivedSums(database);
  // The owner may have raised the limit since the entries were added up. Then they must stay as they are.
  if (sums.summedMs <= cutMs) {
    for await (const portion of entryPortions(node, sums, cutMs)) await move(portion);
    if (sums.cutMs < cutMs) sums.replaceEntries();
  }
  const beforeMs = Math.min(cutMs, sums.cutMs);
  await moveAll(eventPortions(node, beforeMs));
  const needed = await neededHashes(node, sums.cutMs);
  const toldMs = Math.min(beforeMs, await oldestSubjectMs(database, pause));
  await moveAll(invoicePortions(node, { beforeMs: toldMs, needed }));
  await moveAll(paymentPortions(node, { beforeMs: toldMs, needed }));
  await moveAll(forwardPortions(node, { beforeMs, needed }));
  await moveAll(salePortions(node, beforeMs));
  return written;
}

/** The archive gets the on-chain entries too, so that a month's file has all of its books. */
async function* entryPortions(node: Node, sums: ArchivedSums, endMs: number): AsyncGenerator<Portion> {
  if (sums.summedMs >= endMs) return;
  const books = await readBooks(node);
  while (sums.summedMs < endMs) {
    const period = { fromMs: sums.summedMs, endMs };
    const [{ entries, nextMs = endMs }, skipped] = await notingSkipped(
      node.options.database,
      () => books.page(period),
      /^(?:payments|invoices|circuits)$/,
    );
    // A page has all entries of a millisecond, so their numbers do not depend on where it begins.
    const numbers = new Map<number, number>();
    const lines = entryViews(node, entries).map((view) => {
      const { timeMs } = view;
      const number = numbers.get(timeMs) ?? 0;
      numbers.set(timeMs, number + 1);
      return lineOf({ type: 'entry', id: `${timeMs}.${number}`, timeMs }, bookEntry, view);
    });
    yield { lines, commit: () => sums.add(entries, books.channels, nextMs, skipped) };
  }
}

/** Tips, wallet apps, zaps, refund links, and bought and sold channels name records that their owners still read. */
const NAMED_HASHES = `
  SELECT lower(hex(sent_hash)) AS hash FROM tips WHERE sent_hash IS NOT NULL
  UNION ALL SELECT payment_hash FROM nwc_requests WHERE response IS NULL AND payment_hash IS NOT NULL
  UNION ALL SELECT lower(hex(payment_hash)) FROM zaps
  UNION ALL SELECT lower(hex(refunded_invoice)) FROM withdraw_links WHERE state IN ('open', 'paying')
  UNION ALL SELECT lower(hex(payment_hash)) FROM liquidity_purchases
  UNION ALL SELECT lower(hex(payment_hash)) FROM liquidity_sales`;

/**
 * Returns the payment hashes whose records must stay, however old. The books look up each HTLC that a channel had at the
 * cut. A channel that was force closed has its last HTLCs for good.
 */
async function neededHashes({ channelStore, options }: Node, cutMs: number): Promise<ReadonlySet<string>> {
  const hashes = new Set(options.database.all<{ hash: string }>(NAMED_HASHES).map(({ hash }) => hash));
  for (const index of [...channelStore.indexes('live'), ...channelStore.indexes('ended')]) {
    for (const { details } of await htlcsSince(channelStore, index, cutMs)) hashes.add(hexOf(details.paymentHash));
  }
  return hashes;
}
