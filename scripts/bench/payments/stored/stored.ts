/** Measures the rows about what Runnel stores. Each version has the machine to itself, and each load has fresh nodes. */
import { sum, table } from '../../shared/figures.ts';
import type { Load } from '../load.ts';
import { lineOf, withLines } from '../nodes/lines.ts';
import type { Contender, Member } from '../nodes/member.ts';
import { figure, reportBooks } from '../report.ts';
import { rows } from '../rows.ts';
import type { Pace } from '../turns.ts';
import { folderBytes } from './folder-bytes.ts';
import { compareStarts, multiplyRows } from './starts.ts';
import { stopAll, type StartAgain } from './stopped.ts';

export const STORED_ROWS = ['kept', 'costs', 'start'];

/** Has the lines of the summary by their titles. The inner keys are the titles of the contenders. */
export type Figures = Map<string, { readonly digits: number; readonly values: Map<string, number> }>;
export type Note = (title: string, value: number, digits?: number) => void;

interface Kind {
  readonly title: string;
  readonly load: Load;
  readonly roles: readonly string[];
}

const ENDS = ['payer', 'payee'];
const PAYMENT: Kind = { title: 'a payment', load: rows.small.load, roles: ENDS };
const OTHER_KINDS: readonly Kind[] = [
  { title: 'a keysend', load: rows.keysend.load, roles: ENDS },
  { title: 'a payment above the dust limit', load: rows.large.load, roles: ENDS },
  { title: 'a forwarded payment', load: rows.small.load, roles: ['payer', 'forwarder', 'payee'] },
];
/** The other kinds get this part of the payments. With all of them, the large ones would have to flow back. */
const OTHERS_SHARE = 1 / 7;

export async function measureStored(
  names: readonly string[],
  runnels: readonly Contender[],
  pace: Pace,
): Promise<Figures> {
  const figures: Figures = new Map();
  for (const runnel of runnels) {
    const note: Note = (title, value, digits = 0) => {
      const values = figures.get(title)?.values ?? new Map<string, number>();
      figures.set(title, { digits, values: values.set(runnel.title, value) });
    };
    const planOf = ({ roles }: Kind, title = runnel.title) => ({ title, contenders: roles.map(() => runnel) });
    const hasStart = names.includes('start');
    if (hasStart || names.includes('kept')) {
      const plans = [planOf(PAYMENT), ...(hasStart ? [planOf(PAYMENT, 'empty')] : [])];
      await withLines(plans, {}, async (lines) => {
        const [members = [], emptyMembers = []] = lines.map((line) => line.members);
        const empty = await stopAll(emptyMembers);
        const old = await countBytes(runnel, members, PAYMENT, pace.keptPayments, note);
        if (!hasStart) return;
        console.error(`making the history of ${runnel.title}`);
        await multiplyRows(
          members.map(({ dataDir }) => dataDir),
          pace,
        );
        console.error(`measuring the starts of ${runnel.title}`);
        await compareStarts(empty, old, pace, note);
      });
    }
    for (const kind of names.includes('costs') ? OTHER_KINDS : []) {
      const payments = Math.round(pace.keptPayments * OTHERS_SHARE);
      await withLines([planOf(kind)], {}, ([line]) => countBytes(runnel, line?.members ?? [], kind, payments, note));
    }
  }
  return figures;
}

/** Makes the payments, and tells how much each has added to the data folders. The nodes have stopped after that. */
async function countBytes(
  runnel: Contender,
  members: readonly Member[],
  { title, load, roles }: Kind,
  payments: number,
  note: Note,
): Promise<StartAgain> {
  console.error(`measuring the bytes that ${runnel.title} keeps for ${title}`);
  const startAgain = await stopAll(members);
  const before = members.map(({ dataDir }) => folderBytes(dataDir));
  const running = await startAgain();
  const line = await lineOf(running);
  await line.run(load, { payments });
  await reportBooks(line);
  await stopAll(running);
  const after = members.map(({ dataDir }) => folderBytes(dataDir));

  const names = [...new Set([...before, ...after].flatMap((bytes) => [...bytes.keys()]))];
  const grown = (node: number, name: string): number =>
    ((after[node]?.get(name) ?? 0) - (before[node]?.get(name) ?? 0)) / payments;
  const lines = names
    .filter((name) => roles.some((_, node) => Math.abs(grown(node, name)) >= 1))
    .map((name) => [name, ...roles.map((_, node) => figure(grown(node, name)))]);
  console.log(`\n${runnel.title}: bytes kept for ${title}, over ${payments}\n${table([['', ...roles], ...lines])}\n`);

  const totalOf = (node: number, some: readonly string[]): number => sum(some.map((name) => grown(node, name)));
  const journal = names.filter((name) => name.startsWith('journal'));
  note(`bytes kept for ${title}: all nodes`, sum(roles.map((_, node) => totalOf(node, names))));
  for (const [node, role] of roles.entries()) {
    note(`bytes kept for ${title}: the ${role}'s journal`, totalOf(node, journal));
    note(`bytes kept for ${title}: the ${role}'s rest`, totalOf(node, names) - totalOf(node, journal));
  }
  return startAgain;
}
