/** Plays random faults on a node that pays, is paid and forwards all the time, and checks its books. */
import { findProblems } from '../../../src/devnet/cluster/check.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { takeSnapshot, type NodeSnapshot } from '../../../src/devnet/cluster/snapshot.ts';
import { failoverOf } from '../../../src/devnet/cluster/standby/machines.ts';
import { SteadyPayments, type Paid } from '../../../src/devnet/cluster/standby/steady-payments.ts';
import { untilFor } from '../../../src/devnet/cluster/wait.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { ApiError } from '../../../src/sdk/client/client.ts';
import { table } from '../shared/figures.ts';
import { residentMb } from '../shared/usage.ts';
import { faults, type Fault } from './faults.ts';
import { withSite, type Site } from './site.ts';

/** This is the shortest lease that the setting allows. */
const LEASE_SECONDS = 2;
const FAULTS_PER_CHECK = 25;
const FAULTS_PER_BLOCK = 10;
const PAGE = 1_000;

export async function soak(count: number, seed: string): Promise<void> {
  console.log(
    `${count} faults, seed ${seed}: bob runs on three machines, between alice and carol.\n` +
      `To save time, postgres.lease_seconds is ${LEASE_SECONDS} and not the default, and most faults end within the lease.`,
  );
  await withSite({ hops: 2, standbys: 2, leaseSeconds: LEASE_SECONDS }, (site) => play(site, count, new Seeded(seed)));
}

async function play(site: Site, count: number, random: Seeded): Promise<void> {
  const { cluster, machines } = site;
  const [alice, bob, carol] = cluster.nodes;
  if (alice === undefined || bob === undefined || carol === undefined) throw new RangeError('expected three nodes');
  const across = [alice, carol] as const;
  const payments = new SteadyPayments([[alice, bob], [bob, carol], across], random.fork('amounts'));
  const stage = { ...site, random: random.fork('details'), forwards: () => payments.goOn([across]) };
  const lots = faults.flatMap((fault) => Array.from({ length: fault.share }, () => fault));
  const daemons = [alice, carol, ...machines.all];
  const times = new Map<Fault, number[]>(faults.map((fault) => [fault, []]));
  const before = await takeSnapshot(cluster);
  const beganMs = performance.now();
  let played = 0;
  let last = 'none';
  try {
    while (played < count) {
      payments.start();
      await payments.goOn();
      for (const end = Math.min(count, played + FAULTS_PER_CHECK); played < end;) {
        const fault = random.pick(lots);
        const startMs = performance.now();
        last = `${fault.name}, at ${new Date().toISOString()}, while ${bob.leader.name} led`;
        const isHit = (await fault.play(stage)) !== false;
        await payments.goOn();
        for (const daemon of daemons) daemon.process.assertRunning();
        if (!isHit) continue;
        times.get(fault)?.push(performance.now() - startMs);
        if (++played % FAULTS_PER_BLOCK === 0) await cluster.chain.mine(1);
      }
      await payments.finish();
      await check(site, before, payments.paid, { readsAll: played === count });
      const minutes = ((performance.now() - beganMs) / 60_000).toFixed(1);
      const memory = daemons.map(({ name, process }) => `${name} ${residentMb(process.pid).toFixed(0)}`).join(', ');
      const epoch = (await failoverOf(bob.leader))?.epoch;
      console.log(
        `${played} faults, ${minutes} min, ${payments.paid.length} payments, epoch ${epoch}; RSS MB: ${memory}`,
      );
    }
  } catch (error) {
    console.log(`FAILED after ${played} faults. The last one: ${last}`);
    for (const daemon of machines.all) console.log(`${daemon.name}: ${JSON.stringify(await failoverOf(daemon))}`);
    // A daemon that has ended explains more than the timeout that follows from it.
    for (const { process } of daemons) if (!process.isExpectedToEnd) process.assertRunning();
    throw error;
  } finally {
    payments.close();
    const rows = [...times].map(([{ name }, ms]) => [name, String(ms.length), (Math.max(0, ...ms) / 1_000).toFixed(1)]);
    console.log(`\n${table([['fault', 'times', 'longest until payments went on (s)'], ...rows])}\n`);
    console.log(
      `tries repeated: ${[...payments.repeated].map(([reason, n]) => `${n} ${reason}`).join(', ') || 'none'}`,
    );
  }
  console.log('No millisatoshi was lost, no payment happened twice or was forgotten, and no channel closed.');
}

/** Throws unless balances and records are what the answers to the payments lead to. No payment may be under way. */
async function check(
  { cluster, machines }: Site,
  before: readonly NodeSnapshot[],
  paid: readonly Paid[],
  { readsAll }: { readonly readsAll: boolean },
): Promise<void> {
  const until = untilFor(cluster.nodes);
  let problems: string[] = [];
  await until('the leader answers', async () => {
    try {
      problems = findProblems(before, await takeSnapshot(cluster), paid);
      for (const node of cluster.nodes) problems.push(...(await recordProblems(node, paid, readsAll)));
      return undefined;
    } catch (error) {
      // On a busy machine, so short a lease can run out without any fault.
      if (error instanceof ApiError && error.kind === 'unavailable') return error.message;
      throw error;
    }
  });
  for (const txid of await cluster.chain.mempool()) problems.push(`the transaction ${txid} was broadcast`);
  if (problems.length > 0) throw new Error(problems.join('\n'));
  await until('one machine leads, and the others follow', async () => {
    const all = await Promise.all(machines.all.map(failoverOf));
    const roles = all.map((status) => status?.role).sort();
    return roles.join() === 'leader,standby,standby' ? undefined : JSON.stringify(all);
  });
}

/** Compares the number of a node's payments and paid invoices with the answers. With `readsAll`, it compares each one. */
async function recordProblems(
  { name, client }: NodeProcess,
  paid: readonly Paid[],
  readsAll: boolean,
): Promise<string[]> {
  const problems: string[] = [];
  for (const end of ['from', 'to'] as const) {
    const told = paid.filter((payment) => payment[end] === name);
    const what = end === 'from' ? 'payments' : 'paid invoices';
    const missing = new Set(told.map(({ paymentHash }) => paymentHash));
    let cursor: string | undefined;
    do {
      const paging = { limit: readsAll ? PAGE : 1, cursor };
      const page =
        end === 'from'
          ? await client.payments({ status: 'succeeded', ...paging })
          : await client.invoices({ status: 'paid', ...paging });
      if (cursor === undefined && page.total !== told.length)
        problems.push(`${name} has ${page.total} ${what}, expected ${told.length}`);
      for (const { paymentHash } of 'payments' in page ? page.payments : page.invoices) missing.delete(paymentHash);
      cursor = readsAll ? page.next : undefined;
    } while (cursor !== undefined);
    if (readsAll) for (const hash of missing) problems.push(`${hash} is not among the ${what} of ${name}`);
  }
  return problems;
}
