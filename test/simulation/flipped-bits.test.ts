import { beforeAll, expect, it } from 'vitest';
/**
 * Flips a bit in every column of every table of a node that uses all features. The node must then work.
 * To save time, one trial has a flip in each table. If a trial fails, we bisect its flips.
 */
// @module-tag long
import { StorageError } from '../../src/common/storage/errors.ts';
import { findingsOf } from '../../src/daemon/doctor/database-check.ts';
import {
  applyFlips,
  columnsOf,
  drawFlip,
  tablesOf,
  type Flip,
} from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { contract, methodNames, type MethodName } from '../../src/features/all/contract.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { effort } from '../harness/effort.ts';
import { busyImage, meshFrom, type BusyImage, type BusyMesh } from '../harness/storage/busy-node.ts';

const ROUNDS = effort({ usual: 1, thorough: 20 });
const SEED = process.env['RUNNEL_PROPERTY_SEED'] ?? '1';

let image: BusyImage;
beforeAll(async () => void (image = await busyImage()));

/** Returns what does not work, or nothing. */
async function trial(flips: readonly Flip[]): Promise<string[]> {
  const busy = await meshFrom(image);
  const { mesh, bob } = busy;
  try {
    applyFlips(bob.database, flips);
    const findings = doctorsMessages(busy);
    const refusal = await refusalOf(busy);
    if (refusal === undefined) return [...(await faultsInUse(busy)), ...mesh.problems, ...missedBy(findings, busy)];
    return [`the start: ${refusal}`];
  } finally {
    mesh.end();
  }
}

/** `runnel doctor --data` reports a missing migration as its only finding. */
function doctorsMessages({ bob }: BusyMesh): string[] {
  // The command opens the file read-only, and SQLite then ignores CHECK constraints.
  bob.database.run('PRAGMA ignore_check_constraints = ON');
  try {
    return findingsOf(bob.database, () => {}).map(({ message }) => message);
  } catch (error) {
    if (error instanceof StorageError && error.code === 'storage_damaged') return [error.message];
    throw error;
  } finally {
    bob.database.run('PRAGMA ignore_check_constraints = OFF');
  }
}

/** Returns the skipped rows that `runnel doctor --data` did not find. It cannot check an entry against an API's schema. */
function missedBy(findings: readonly string[], { mesh }: BusyMesh): string[] {
  const skipped = [...mesh.story().matchAll(/bob warn: a damaged row was skipped: (.*) \{"row":"(.*?)"/g)];
  return skipped
    .filter(([, cause]) => !/^(its field|it is not a valid event|the sums? of|a sum of)/.test(cause!))
    .filter(([, , row]) => !findings.some((finding) => finding.startsWith(row!.split(/[/_]/)[0]!)))
    .map(([, cause, row]) => `doctor: has missed ${row}: ${cause}`);
}

async function refusalOf({ mesh, bob }: BusyMesh): Promise<string | undefined> {
  try {
    bob.start();
    await mesh.until('bob has started', () => bob.isReady || mesh.problems.length > 0);
    await mesh.runFor(8_000);
    return bob.isReady ? undefined : mesh.problems.join();
  } catch (error) {
    return (error as Error).stack;
  }
}

async function faultsInUse(busy: BusyMesh): Promise<string[]> {
  const { mesh, alice, bob, carol } = busy;
  const faults: string[] = [];
  const alarms = (): string => JSON.stringify(bob.node.alarms.list());
  /** Work may fail only if it needs a damaged row, and both the error and the alarm name that row. */
  async function attempt(what: string, work: () => Promise<unknown>): Promise<void> {
    await work().catch(({ code, details, stack }) => {
      const isNamed = code === 'storage_damaged' && mesh.story().includes(`"row":"${details.row}"`);
      if (!what.startsWith('one ') || !isNamed || !alarms().includes('rows_damaged')) faults.push(`${what}: ${stack}`);
    });
  }
  const paid = async (status: Promise<string>): Promise<void> => expect(await status).toBe('succeeded');

  await readEverything(busy, attempt);
  // The flipped bit may have spoiled what was pending, but that must harm nothing else.
  for (const { payee, paymentHash } of image.pending.held)
    await busy.call(mesh.named(payee), 'settleinvoice', { paymentHash }).catch(() => {});
  await busy.pay(alice, image.pending.order.invoice);
  await attempt('a payment', async () => paid(busy.pay(bob, (await busy.invoice(carol)).invoice)));
  await attempt('a forward', async () => paid(busy.pay(alice, (await busy.invoice(carol)).invoice)));
  await attempt('a sale and its webhook', async () => {
    const { invoice, paymentHash } = await busy.invoice(bob, { price: '1 USD' });
    await paid(busy.pay(alice, invoice));
    const { events } = await busy.call(bob, 'feed', { types: ['invoice.paid'], limit: 1_000 });
    expect(events.map(({ data }) => 'paymentHash' in data && data.paymentHash)).toContain(paymentHash);
    if (!mesh.story().includes('"row":"webhooks/')) expect(busy.posted.join()).toContain(paymentHash);
  });
  await attempt('a deposit', async () => {
    const { address } = await busy.call(bob, 'newaddress', {});
    const { txid } = await busy.call(alice, 'withdraw', { address, amountSat: 30_000n });
    await busy.mine(1);
    expect(bob.tipHash).toBe(mesh.chain.tipHash);
    expect((await busy.call(bob, 'utxos', {})).utxos.map(({ outpoint }) => outpoint.slice(0, 64))).toContain(txid);
  });
  await attempt('archiving', () => busy.archive());
  await attempt('the ledger', () => busy.call(bob, 'books', {}));
  const trouble =
    mesh.story().match(/^.* bob (error|warn): .*(discarded|channel_frozen|"err"|\n\s+at ).*(\n.*){0,6}/gm) ?? [];
  return [...faults, ...trouble.slice(0, 1)];
}

const LISTS = methodNames.filter((name) => {
  const { http, input } = contract[name];
  return http.method === 'GET' && input.safeParse({}).success && name !== 'showtoken' && name !== 'streamterms';
});

async function readEverything(
  busy: BusyMesh,
  attempt: (what: string, work: () => Promise<unknown>) => Promise<void>,
): Promise<void> {
  const { bob } = busy;
  const read = (what: string, name: MethodName, input: object) =>
    attempt(what, () => busy.call(bob, name, input as never));
  for (const name of LISTS.filter((each) => each in nodeApi(bob.node))) await read(name, name, {});
  for (const name of ['channels', 'streams'] as const) await read(`all ${name}`, name, { all: true });
  await read('the whole feed', 'feed', { after: 0, types: ['order.expired', 'invoice.paid', 'onchain.sent'] });
  await attempt('the details', async () => {
    for (const { channelId: channel } of (await busy.call(bob, 'channels', {})).channels.slice(0, 3)) {
      for (const name of ['channel', 'journal'] as const) await read(name, name, { channel });
      await read('one audit file', 'audit', { channel });
    }
    for (const { paymentHash } of (await busy.call(bob, 'payments', {})).payments)
      await read('one payment', 'payment', { paymentHash });
  });
}

/** Returns the faults of the smallest sets of flips that still fail. */
async function bisected(flips: readonly Flip[]): Promise<string[]> {
  const faults = await trial(flips).catch((error: Error) => [error.stack!]);
  if (faults.length === 0) return [];
  const half = flips.length >> 1;
  const found = half === 0 ? [] : [...(await bisected(flips.slice(0, half))), ...(await bisected(flips.slice(half)))];
  // A channel is rebuilt from its journal, so damage in both may stop the node, although each half alone does not.
  if (found.length > 0 || (half > 0 && faults[0]!.includes('both the row and the journal'))) return found;
  return [`${flips.map(({ name }) => name).join('; ')}: ${faults[0]}`];
}

it('works without damage', async () => {
  expect(await trial([])).toEqual([]);
});

it.each(Array.from({ length: ROUNDS }, (_, round) => round))(
  'works after a flipped bit in any column, round %i',
  async (round) => {
    const random = new Seeded(`flips ${SEED} ${round}`);
    const { mesh, bob } = await meshFrom(image);
    const byTable = tablesOf(bob.database)
      // `changed_rows` is empty between commits. A flip in a checksum and one in its row would be two flips.
      .filter((table) => table !== 'changed_rows' && table !== 'row_checksums')
      .map((table) => {
        const flips = columnsOf(bob.database, table).flatMap(
          (column) => drawFlip(bob.database, random, table, column) ?? [],
        );
        expect.soft(flips, `the test needs a row in ${table}`).not.toEqual([]);
        return random.shuffled(flips);
      });
    mesh.end();
    const shared = Array.from({ length: Math.max(...byTable.map(({ length }) => length)) }, (): Flip[] => []);
    for (const flips of byTable)
      random.shuffled(shared).forEach((each, place) => each.push(...flips.slice(place, place + 1)));
    const faults: string[] = [];
    for (const flips of shared) faults.push(...(await bisected(flips)));
    expect(faults).toEqual([]);
  },
);
