/** A node on several machines meets a log that was rolled back, damaged disks, and standbys that could not run it. */
// @module-tag long
import { afterEach, describe, expect, it } from 'vitest';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { detach, moveFromLog, moveToLog } from '../../src/features/failover/move.ts';
import { WorkingCopy } from '../../src/features/failover/working-copy.ts';
import { archiveBefore } from '../../src/features/history/archiver.ts';
import { Outbox } from '../../src/features/history/outbox.ts';
import { MemoryArchive } from '../harness/books/archive.ts';
import { LEASE_MS, Machines, type Machine } from '../harness/failover/machines.ts';

const { signal } = new AbortController();
let site: Machines;
afterEach(() => site.end());

/** Returns the leader and the standbys. The node has an invoice with the description `sound`. */
async function start(seed: string, count: number, snapshotAfterBytes = Infinity): Promise<[Machine, Machine]> {
  site = await Machines.create(seed, count, (made) => (made.snapshotAfterBytes = snapshotAfterBytes));
  await invoices(1, 'sound');
  return site.all as [Machine, Machine];
}

async function invoices(count: number, description = 'more'): Promise<void> {
  for (let made = 0; made < count; made++)
    await site.mesh.outcome(site.leader!.api.invoice({ amountMsat: 1n, description }));
  await site.mesh.runFor(1_500);
}

async function expectSound(): Promise<void> {
  await site.untilLeader();
  site.startTraffic();
  await site.paymentsGoOn(2);
  expect(await site.faults()).toEqual([]);
}

const handOver = ({ failover }: Machine): Promise<string> => site.mesh.outcome(failover.handOver(signal));
const replaceBy = (machine: Machine): Promise<unknown> =>
  site.mesh.outcome(moveToLog(machine.host(), machine.folder.database!, { replace: true }));

describe('a log that was rolled back', () => {
  async function rollBack(seed: string): Promise<Machine> {
    const [first] = await start(seed, 1);
    const backup = site.log.backup();
    await invoices(80);
    first.kill();
    site.log.restore(backup);
    return first;
  }

  it('gets no new leader once a machine has seen that, even if that machine stops', async () => {
    const first = (await rollBack('noted')).start();
    await site.mesh.until('it refuses', () => first.role === 'refusing');
    first.kill();
    const second = site.add().start();
    await site.mesh.runFor(4 * LEASE_MS);
    expect(second.failover.status).toMatchObject({ role: 'refusing', problem: expect.stringContaining(first.name) });
    second.kill();
    await expect(replaceBy(second)).rejects.toThrow('run the command there');
    await expect(site.mesh.outcome(moveFromLog(second.host()))).rejects.toThrow('rolled back');
    await replaceBy(first);
    first.start();
    await site.untilLeader();
    second.start();
    await expectSound();
  });

  it('loses a leader that came before the machine that knows better', async () => {
    const first = await rollBack('late');
    const second = site.add().start();
    expect(await site.untilLeader()).toBe(second);
    first.start();
    await site.mesh.runFor(2 * LEASE_MS);
    expect([first.role, second.role, second.program.isUp]).toEqual(['refusing', 'refusing', false]);
    expect(first.folder.restores).toBe(0);
  });

  it('is not what a folder that was left behind takes a new log for', async () => {
    const [leader, standby] = await start('left behind', 2);
    standby.kill();
    await site.mesh.outcome(leader.program.stop());
    leader.kill();
    detach(WorkingCopy.of(leader.folder.database!)!, true);
    site.log.restore({ head: undefined, records: new Map(), chunks: new Map() });
    await site.mesh.outcome(moveToLog(leader.host(), leader.folder.database!));
    expect(site.log.head!.tip.position).toBeGreaterThan(standby.failover.status.acknowledged);
  });
});

describe("damage on the leader's disk", () => {
  const damage = ({ folder }: Machine): unknown =>
    applyFlips(folder.database!, [
      { table: 'invoices', column: 'description', value: "'damaged'", where: "description = 'sound'", name: '' },
    ]);
  const isSound = ({ folder }: Machine): boolean =>
    folder.database!.get("SELECT 1 FROM invoices WHERE description = 'sound'") !== undefined;
  const makeSnapshotDue = (): unknown => Object.assign(site.log.head!, { bytesSinceSnapshot: 1e9 });

  it.each([1, 2])('gets into no snapshot, and is repaired from the log, with %i machines', async (count) => {
    const [leader] = await start('repair', count, 1e8);
    const { id } = site.log.head!.snapshot;
    damage(leader);
    makeSnapshotDue();
    await site.mesh.until('there is a new snapshot', () => site.log.head!.snapshot.id !== id);
    expect(leader.failover.repaired).toContain('rebuilt from the log');
    site.add().start();
    await expectSound();
    expect(site.all.every(isSound)).toBe(true);
  });

  it('stays away from a standby if an earlier version has published it, also after a restart', async () => {
    const [leader, standby] = await start('unchecked', 2, 1e8);
    // Such a version publishes whatever it has, and says nothing of a check.
    const { publish } = site.log;
    site.log.publish = (snapshot, epoch) => publish({ ...snapshot, digest: 'other', isChecked: false }, epoch);
    makeSnapshotDue();
    await site.mesh.until('the standby refuses', () => standby.role === 'refusing');
    standby.kill();
    standby.start();
    await invoices(1);
    expect(standby.failover.status).toMatchObject({
      role: 'refusing',
      problem: expect.stringContaining('one of the two disks'),
      position: leader.failover.status.position,
    });
    expect(standby.folder.restores).toBe(1);
  });

  it('is named by the leader, and not published, if it has changed what a statement did', async () => {
    const [leader, standby] = await start('outcome', 2, 1e8);
    const { id } = site.log.head!.snapshot;
    damage(leader);
    leader.program.database.run("UPDATE invoices SET description = description WHERE description = 'sound'");
    makeSnapshotDue();
    await site.mesh.until('the leader knows', () => leader.failover.status.problem !== undefined);
    await site.mesh.runFor(2 * LEASE_MS);
    expect([leader.role, standby.role, site.log.head!.snapshot.id]).toEqual(['leader', 'refusing', id]);
  });

  it('is not blamed for a record that PostgreSQL has damaged, which the next snapshot mends', async () => {
    const [leader] = await start('mended', 1, 1e8);
    const { id } = site.log.head!.snapshot;
    site.log.record(site.log.head!.tip.position)[30]! ^= 1;
    makeSnapshotDue();
    await site.mesh.until('there is a new snapshot', () => site.log.head!.snapshot.id !== id);
    site.add().start();
    await expectSound();
    expect(leader.folder.restores).toBe(0);
  });
});

describe('a standby that could not run the node', () => {
  it('says that it lacks its chain, and takes over only when it has one', async () => {
    const [leader, standby] = await start('chain', 2);
    standby.chainProblem = 'no chain';
    await site.mesh.runFor(500);
    expect(standby.failover.status).toMatchObject({ role: 'standby', problem: 'no chain' });
    await expect(handOver(leader)).rejects.toThrow('no standby is ready');
    leader.kill();
    await site.mesh.runFor(3 * LEASE_MS);
    expect(standby.role).toBe('standby');
    standby.chainProblem = undefined;
    expect(await site.untilLeader(leader)).toBe(standby);
  });

  it('refuses tables of a newer version', async () => {
    const [leader, standby] = await start('newer', 2);
    leader.program.database.run(
      "INSERT INTO migrations SELECT 'channels', count(*), 'later' FROM migrations WHERE component = 'channels'",
    );
    await site.mesh.runFor(1_000);
    expect(standby.failover.status).toMatchObject({ role: 'refusing', problem: expect.stringContaining('upgrade') });
    await expect(handOver(leader)).rejects.toThrow('no standby is ready');
  });

  it('gets no handover if its version cannot say so', async () => {
    const [leader] = await start('earlier', 1);
    await site.log.report({ id: '0123456789abcdef', name: 'earlier', position: site.log.head!.tip.position });
    await expect(handOver(leader)).rejects.toThrow('no standby is ready');
  });
});

describe('a leader that loses its disk while it archives', () => {
  it('leaves the deleted records to its successor, which replicates them', async () => {
    const replica = new MemoryArchive();
    site = await Machines.create('archive', 2, (made) => {
      made.optionsOf = () => ({ replicateArchive: (month, text) => replica.append(month, text) });
    });
    site.startTraffic();
    await site.paymentsGoOn(4);
    expect(await site.faults()).toEqual([]);
    const first = site.leader!;
    const own = new MemoryArchive();
    // The upload of the invoices never ends, while the log carries their deletion to the standby.
    const upload = (_: string, text: string) =>
      text.includes('"type":"invoice"') ? new Promise<void>(() => {}) : undefined;
    void archiveBefore(first.program.node, own, site.mesh.clock.now(), upload);
    await site.mesh.until('the invoices are archived', () => own.of('invoice').length > 0);
    await site.mesh.runFor(1_000);
    first.kill({ losesDisk: true });
    const second = await site.untilLeader(first);
    expect(await site.mesh.outcome(second.api.invoices({ status: 'paid' }))).toMatchObject({ total: 0 });
    await site.mesh.runFor(15_000);
    expect([replica.of('invoice'), new Outbox(second.program.database).isEmpty]).toEqual([own.of('invoice'), true]);
  });
});
