import { sumOf } from '../../../protocols/units.ts';
import { aliasOf } from '../../api/answers/channels/shown-channel.ts';
import { rateView } from '../../api/answers/payments/rates-api.ts';
import type { NodeNames } from '../../api/answers/reads.ts';
import { readBlockTimes } from '../../api/answers/transactions-api.ts';
import type { ApiNode } from '../../api/core-parts.ts';
import { invalidRequest } from '../../api/errors.ts';
import type { Answers } from '../../api/method.ts';
import { timeInZone } from '../../common/local-time.ts';
import type { Input, Output } from '../all/contract.ts';
import { QUARTER_HOUR_MS } from './archived-sums.ts';
import { Books, type Cutoff, type Period } from './books.ts';
import type { methods } from './contract.ts';
import type { BookEntry } from './entry.ts';
import { JournalReceipts } from './journal-receipts.ts';
import { statementOf } from './statement.ts';
import { Sums, sumsOf } from './sums.ts';

/** A payee behind blinded paths may have a new key for each invoice, so there is no end to their number. */
const MOST_COUNTERPARTIES = 1_000;

/** Reads the books of a node, by default as they stand now. */
export function readBooks(
  node: ApiNode,
  cutoff: Cutoff = { timeMs: node.options.clock.now() + 1, height: node.height },
  journalReceipts: JournalReceipts = new JournalReceipts(node.channelStore),
): Promise<Books> {
  const { channelStore, streamStore, wallet, options } = node;
  const sources = { channelStore, streamStore, wallet, journalReceipts, database: options.database };
  return Books.read({ ...sources, readBlockTimes: (heights) => readBlockTimes(node, true, heights) }, cutoff);
}

/** Returns entries as the API shows them. */
export function entryViews(node: NodeNames, entries: readonly BookEntry[]): Output<'bookentries'>['entries'] {
  const parties = new Set(entries.map(({ counterparty }) => counterparty));
  const aliases = new Map([...parties].map((counterparty) => [counterparty, nameOf(node, counterparty)]));
  return entries.map(({ exchangeRate, ...entry }) => ({
    alias: aliases.get(entry.counterparty),
    exchangeRate: exchangeRate && rateView(exchangeRate),
    ...entry,
  }));
}

/** The API's methods for the books. */
export function booksApi(node: ApiNode): Answers<typeof methods> {
  const journalReceipts = new JournalReceipts(node.channelStore);
  /** The pages of a report share the books that were read for it. */
  let last: Books | undefined;
  const read = async (cutoff?: Cutoff): Promise<Books> => (last = await readBooks(node, cutoff, journalReceipts));
  return {
    books: async (input) => {
      const period = periodOf(input);
      return summaryOf(node, await read(), period);
    },
    bookdays: async ({ zone, ...input }) => {
      const [period, zoneName] = [periodOf(input), zoneOf(zone)];
      const days = await sumsByDay(await read(), period, zoneName);
      return { days: [...days].map(([day, sums]) => ({ day, sums: sums.list() })) };
    },
    bookentries: async ({ cursor, ...input }) => {
      const period = periodOf(input);
      const [timeMs, height = 0, fromMs = 0, archivedMs = 0] = cursor?.split('.').map(Number) ?? [];
      const known = last !== undefined && cursorOf(last, fromMs) === cursor ? last : undefined;
      const books = known ?? (await read(timeMs === undefined ? undefined : { timeMs, height, archivedMs }));
      const { entries, nextMs } = await books.page({ ...period, fromMs: Math.max(fromMs, period.fromMs) });
      return { entries: entryViews(node, entries), ...(nextMs !== undefined && { next: cursorOf(books, nextMs) }) };
    },
  };
}

function periodOf({ since = 0, until = Number.MAX_SAFE_INTEGER - 1 }: Input<'books'>): Period {
  if (until < since) throw invalidRequest([{ field: 'until', message: 'expected a time that is not before `since`' }]);
  return { fromMs: since, endMs: until + 1 };
}

/** Returns the zone's own spelling, since a format is kept in memory for each name. */
function zoneOf(timeZone: string | undefined): string {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw invalidRequest([{ field: 'zone', message: 'expected a time zone such as Europe/Berlin or UTC' }]);
  }
}

const cursorOf = ({ cutoff, archivedMs }: Books, fromMs: number): string =>
  `${cutoff.timeMs}.${cutoff.height}.${fromMs}${archivedMs === 0 ? '' : `.${archivedMs}`}`;

/** The counterparty of a stream channel may be a shop or a server, which has no alias. */
const nameOf = (node: NodeNames, counterparty: string | undefined): string | undefined =>
  counterparty !== undefined && /^0[23][0-9a-f]{64}$/.test(counterparty) ? aliasOf(node, counterparty) : undefined;

async function summaryOf(node: ApiNode, books: Books, period: Period): Promise<Output<'books'>> {
  const { accounts, byCounterparty } = await statementOf(books, period);
  const total = (field: 'openingMsat' | 'remainderMsat' | 'closingMsat') => sumOf(accounts.map((each) => each[field]));
  const ranked = [...byCounterparty]
    .map(([counterparty, sums]) => ({ counterparty, sums, size: Number(sums.turnoverMsat) }))
    .sort((a, b) => b.size - a.size);
  const others = ranked.splice(MOST_COUNTERPARTIES);
  if (others.length > 0) ranked.push({ counterparty: 'others', sums: together(others), size: 0 });
  return {
    nodeId: node.nodeId,
    alias: aliasOf(node, node.nodeId),
    madeAtMs: books.cutoff.timeMs - 1,
    blockHeight: books.cutoff.height,
    ...(period.fromMs < books.archivedMs && { archivedBeforeMs: books.archivedMs }),
    isBalanced: accounts.every(({ remainderMsat }) => remainderMsat === 0n),
    openingMsat: total('openingMsat'),
    sums: together(accounts).list(),
    remainderMsat: total('remainderMsat'),
    closingMsat: total('closingMsat'),
    accounts: accounts.map((each) => ({ ...each, alias: nameOf(node, each.counterparty), sums: each.sums.list() })),
    counterparties: ranked.map(({ counterparty, sums }) => ({
      counterparty,
      alias: nameOf(node, counterparty),
      sums: sums.list(),
    })),
    cursor: cursorOf(books, period.fromMs),
  };
}

function together(parts: readonly { readonly sums: Sums }[]): Sums {
  const all = new Sums();
  for (const { sums } of parts) all.addAll(sums);
  return all;
}

/** Adds up the entries of a period by the days of a time zone, oldest first. */
async function sumsByDay(books: Books, period: Period, zone: string | undefined): Promise<Map<string, Sums>> {
  const byDay = new Map<string, Sums>();
  let last = { quarter: -1, day: '' };
  await books.forEach(period, (entry) => {
    // Asking for the date of each entry would be slow.
    const quarter = Math.floor(entry.timeMs / QUARTER_HOUR_MS);
    if (quarter !== last.quarter) last = { quarter, day: timeInZone(entry.timeMs, zone).slice(0, 'YYYY-MM-DD'.length) };
    sumsOf(byDay, last.day).add(entry);
  });
  return byDay;
}
