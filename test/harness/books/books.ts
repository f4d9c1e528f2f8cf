/** Reads the books of simulated nodes, and holds the books of adjacent periods against each other. */
import { sumOf, toMsat } from '../../../protocols/units.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { booksApi } from '../../../src/features/accounting/api.ts';
import type { Input, Output } from '../../../src/features/all/contract.ts';

export type Summary = Output<'books'>;
export type Entry = Output<'bookentries'>['entries'][number];

/** Lets time pass in small steps, since the books give way to other work many times. */
export async function answered<T>(mesh: Mesh, asked: Promise<T>): Promise<T> {
  const pending = Symbol('pending');
  while ((await Promise.race([asked, pending])) === pending) await mesh.runFor(1);
  return asked;
}

export const summaryOf = (mesh: Mesh, { node }: MeshNode, period: Input<'books'> = {}): Promise<Summary> =>
  answered(mesh, booksApi(node).books(period));

export async function entriesOf(mesh: Mesh, { node }: MeshNode, period: Input<'books'> = {}): Promise<Entry[]> {
  const api = booksApi(node);
  const all: Entry[] = [];
  let cursor: string | undefined;
  do {
    const { entries, next } = await answered(mesh, api.bookentries({ ...period, cursor }));
    all.push(...entries);
    cursor = next;
  } while (cursor !== undefined);
  return all;
}

/** Returns what each kind of entry has added, for the node or for one account. */
export const netsOf = ({ sums }: Pick<Summary, 'sums'>): Record<string, bigint> =>
  Object.fromEntries(sums.map(({ kind, inMsat, outMsat }) => [kind, inMsat - outMsat]));

/** Adds up all figures of some summaries by name. */
function figuresOf(summaries: readonly Summary[]): Map<string, bigint> {
  const figures = new Map<string, bigint>();
  const parts = summaries.flatMap(({ accounts, counterparties }) => [
    ...accounts.map(({ account, sums }) => ({ name: account, sums })),
    ...counterparties.map(({ counterparty, sums }) => ({ name: `with ${counterparty}`, sums })),
  ]);
  for (const { name, sums } of parts) {
    for (const { kind, count, inMsat, outMsat } of sums) {
      for (const [what, value] of Object.entries({ count: BigInt(count), inMsat, outMsat }))
        figures.set(`${name} ${kind} ${what}`, (figures.get(`${name} ${kind} ${what}`) ?? 0n) + value);
    }
  }
  return figures;
}

const balancesOf = ({ accounts }: Summary, edge: 'openingMsat' | 'closingMsat'): string =>
  accounts.flatMap((each) => (each[edge] === 0n ? [] : `${each.account} ${each[edge]}`)).join();

/** Names each on-chain entry that takes its account below zero, unless its whole block does. */
function overdrafts(entries: readonly Entry[]): string[] {
  const balances = new Map<string, bigint>();
  const faults = new Map<string, string>();
  const below = new Map<string, boolean>();
  for (const { account, kind, amountMsat, blockHeight } of entries) {
    const balanceMsat = (balances.get(account) ?? 0n) + amountMsat;
    balances.set(account, balanceMsat);
    if (blockHeight === undefined) continue;
    const key = `${account} ${blockHeight}`;
    below.set(key, balanceMsat < 0n);
    if (balanceMsat < 0n && amountMsat < 0n) faults.set(key, `${account} has ${balanceMsat} msat after ${kind}`);
  }
  return [...faults].flatMap(([key, fault]) => (below.get(key) === true ? [] : fault));
}

/**
 * Cuts the life of each node in two at some times, most of them at an entry or just beside it, where HTLCs are under
 * way. Both parts must balance, meet at the same balances, and add up to the whole.
 */
export async function bookFaults(mesh: Mesh, cuts: number): Promise<string[]> {
  const faults: string[] = [];
  const random = new Seeded('cuts');
  for (const node of mesh.nodes.filter(({ isUp }) => isUp)) {
    const note = (fault: string): void => void faults.push(`${node.name}: ${fault}`);
    const read = async (period: Input<'books'>): Promise<Summary> => {
      const summary = await summaryOf(mesh, node, period);
      for (const { account, remainderMsat } of summary.accounts)
        if (remainderMsat !== 0n) note(`${account} has a remainder of ${remainderMsat} in ${JSON.stringify(period)}`);
      return summary;
    };
    const whole = await read({});
    const entries = await entriesOf(mesh, node);
    if (sumOf(entries.map(({ amountMsat }) => amountMsat)) !== whole.closingMsat)
      note('the entries are not the balance');
    overdrafts(entries).forEach(note);
    const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = node.node.wallet.balance({ withFrozen: true });
    const walletMsat = toMsat(confirmedSat + unconfirmedSat + reservedSat + immatureSat);
    const wallet = whole.accounts[0]!;
    if (wallet.notes.length === 0 && wallet.closingMsat !== walletMsat) note(`the wallet has ${walletMsat} msat`);
    const times = [...new Set(entries.map(({ timeMs }) => timeMs))];
    for (let cut = 0; cut < cuts && times.length > 0; cut++) {
      const cutMs = random.pick(times) + random.pick([-200, -5, -2, 0, 0, 1, 1, 3, 200]);
      const [first, second] = [await read({ until: cutMs - 1 }), await read({ since: cutMs })];
      if (balancesOf(first, 'closingMsat') !== balancesOf(second, 'openingMsat')) note(`two balances at ${cutMs}`);
      const [parts, joint] = [figuresOf([first, second]), figuresOf([whole])];
      for (const name of new Set([...parts.keys(), ...joint.keys()]))
        if (parts.get(name) !== joint.get(name)) note(`${name} does not add up across ${cutMs}`);
    }
  }
  return faults;
}
