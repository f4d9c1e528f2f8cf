/** Gives simulated nodes an archive in memory, and holds a node after archiving against the node before. */
import { sumOf } from '../../../protocols/units.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { MONTH, type ArchiveFiles, type Line } from '../../../src/features/history/archive.ts';
import { archiveBefore } from '../../../src/features/history/archiver.ts';
import { answered, entriesOf, summaryOf } from './books.ts';

export class MemoryArchive implements ArchiveFiles {
  /** Runs before each addition, and may throw. */
  beforeAppend: () => void = () => {};
  /** Each check of the files reports this, if it is set. */
  damage: string | undefined;
  readonly #texts: string[] = [];

  append(month: string, text: string): void {
    if (!MONTH.test(month)) throw new RangeError(`${month} is not a month`);
    this.beforeAppend();
    this.#texts.push(text);
  }

  async repair(_signal: AbortSignal, onRepair: (month: string, message: string) => void): Promise<void> {
    if (this.damage !== undefined) onRepair('2026-03', this.damage);
  }

  /** Returns the data of the lines of one type. A repeated line counts once. */
  of(type: Line['type']): Record<string, unknown>[] {
    const lines = this.#texts.flatMap((text) => text.trimEnd().split('\n')).map((line) => JSON.parse(line) as Line);
    const byId = new Map(lines.filter((line) => line.type === type).map(({ id, data }) => [id, data]));
    return [...byId.values()] as Record<string, unknown>[];
  }
}

export const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === 'bigint' ? String(each) : each));

/** Returns what archiving before `cutMs` must not change, by name. Only periods that end in the past can be compared. */
async function figuresOf(mesh: Mesh, self: MeshNode, cutMs: number, endMs: number): Promise<Record<string, string>> {
  const figures: Record<string, string> = {};
  const periods = {
    'the books': { until: endMs },
    'the books before the cut': { until: cutMs - 1 },
    'the books after the cut': { since: cutMs, until: endMs },
    'the books a moment after the cut': { since: cutMs + 3, until: endMs },
  };
  for (const [name, period] of Object.entries(periods)) {
    const { accounts } = await summaryOf(mesh, self, period);
    figures[name] = textOf(accounts.map((each) => [each.openingMsat, each.sums, each.remainderMsat, each.closingMsat]));
  }
  const api = nodeApi(self.node);
  const { payments, invoices, forwards, fees } = await answered(mesh, api.overview({}));
  const { events } = await answered(mesh, api.feed({ after: 0, limit: Number.MAX_SAFE_INTEGER }));
  const sold = await answered(mesh, api.liquiditySales({}));
  return {
    ...figures,
    'the totals': textOf([payments, invoices.paid, forwards, fees.totalMsat, fees.lostMsat, sold.routingFeesMsat]),
    'the feed after the cut': textOf(events.filter(({ timestamp }) => Date.parse(timestamp) >= cutMs)),
    'the spending of tokens': textOf(self.node.tokens.list().map((token) => self.node.payments.spentMsat(token))),
  };
}

/** Archives what a node at rest has before `cutMs`. Names what that has changed, and what the archive lacks. */
export async function archiveFaults(
  mesh: Mesh,
  self: MeshNode,
  files: MemoryArchive,
  cutMs: number,
): Promise<string[]> {
  const endMs = mesh.clock.now() + 10;
  const before = await figuresOf(mesh, self, cutMs, endMs);
  const entries = await entriesOf(mesh, self, { until: cutMs - 1 });
  await answered(mesh, archiveBefore(self.node, files, cutMs));
  const after = await figuresOf(mesh, self, cutMs, endMs);
  const faults = Object.keys(before).flatMap((name) =>
    before[name] === after[name] ? [] : `${name}: ${before[name]} became ${after[name]}`,
  );
  const archived = files.of('entry').map(({ amountMsat }) => BigInt(amountMsat as string));
  const count = entries.reduce((sum, { numArchived = 1 }) => sum + numArchived, 0);
  if (archived.length !== count || sumOf(archived) !== sumOf(entries.map(({ amountMsat }) => amountMsat)))
    faults.push(`the archive has ${archived.length} entries, which are not the ${count} of the books`);
  return faults.map((fault) => `${self.name}, cut at ${cutMs}: ${fault}`);
}
