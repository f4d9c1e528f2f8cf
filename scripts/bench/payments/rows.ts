import { alternate, type Comparison } from './alternate.ts';
import { withLdk } from './ldk/ldk-process.ts';
import type { Line } from './line.ts';
import { SMALL, type Load } from './load.ts';
import { memoryText, reportBooks, reportRows, type Measured } from './report.ts';
import { withLine } from './start-line.ts';

const ROUNDS = 2;
const ROUND = { seconds: 3 };
/** WebAssembly is compiled sooner than JavaScript. */
const LDK_WARM_UP = { payments: 800, seconds: 8 };

interface Row {
  readonly name: string;
  readonly title: string;
  readonly hops: number;
  readonly load: Load;
  /** The row is compared with Runnel under this load, and not with LDK, which fails what a channel has no room for. */
  readonly beside?: Load;
}

export const rows: readonly Row[] = [
  { name: 'small', title: '1 hop, 1,000 msat, 100 at once', hops: 1, load: SMALL },
  { name: 'http', title: '1 hop, 1,000 msat, 100 at once, by HTTP', hops: 1, load: { ...SMALL, isByHttp: true } },
  { name: 'large', title: '1 hop, 1,000,000 msat, 100 at once', hops: 1, load: { ...SMALL, amountMsat: 1_000_000n } },
  { name: 'alone', title: '1 hop, 1,000 msat, one alone', hops: 1, load: { ...SMALL, atOnce: 1 } },
  {
    name: 'burst',
    title: '1 hop, 1,000 msat, 1,000 at once',
    hops: 1,
    load: { ...SMALL, atOnce: 1_000 },
    beside: SMALL,
  },
  { name: 'hops', title: '3 hops, 1,000 msat, 50 at once', hops: 3, load: { ...SMALL, atOnce: 50 } },
];

/** Prints the tables. Rows with the same number of hops share their Runnel nodes, which saves their warming up. */
export async function measureRows(chosen: readonly Row[]): Promise<void> {
  const measured: Measured[] = [];
  for (const hops of new Set(chosen.map((row) => row.hops))) {
    await withLine(hops, async (line) => {
      console.log(`${hops + 1} idle nodes: ${memoryText(line)}`);
      for (const row of chosen.filter((each) => each.hops === hops)) {
        console.error(`measuring ${row.title}`);
        const otherName = row.beside === undefined ? 'LDK' : `${row.beside.atOnce} at once`;
        measured.push({ title: row.title, otherName, ...(await measure(line, row)) });
      }
      await reportBooks(line);
    });
  }
  reportRows(measured);
}

async function measure(line: Line, { hops, load, beside }: Row): Promise<Comparison> {
  await line.warmUp(load);
  const run = () => line.run(load, ROUND);
  if (beside !== undefined) return alternate(ROUNDS, run, () => line.run(beside, ROUND));
  return withLdk(hops, async (runLdk) => {
    await runLdk(load, LDK_WARM_UP);
    return alternate(ROUNDS, run, () => runLdk(load, ROUND));
  });
}
