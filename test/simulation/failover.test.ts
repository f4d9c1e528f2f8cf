/**
 * A node on several machines meets each kind of failure under load, on virtual time.
 * `RUNNEL_CASES=1000 npx vitest run test/simulation/failover.test.ts -t soak` plays that many random faults.
 */
// @module-tag long
import { afterEach, describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { moveToLog } from '../../src/features/failover/move.ts';
import { effort } from '../harness/effort.ts';
import { LEASE_MS, Machines, type Machine, type Moment } from '../harness/failover/machines.ts';

const FAULTS = effort({ usual: 25, thorough: 1_000 });
const FAULTS_PER_MESH = Math.min(FAULTS, 50);
const MOMENTS: readonly Moment[] = ['before the append', 'before the answer', 'before the release'];

let site: Machines;

afterEach(({ task }) => {
  if (task.result?.state === 'fail') {
    const lines = site.mesh.story().split('\n');
    process.stderr.write(
      `${lines
        .filter((line) => !line.includes(' sends '))
        .slice(-50)
        .join('\n')}\n`,
    );
  }
  site.end();
});

async function busy(...options: Parameters<typeof Machines.create>): Promise<Machine> {
  site = await Machines.create(...options);
  site.startTraffic();
  await site.paymentsGoOn();
  return site.leader!;
}

async function expectSound(): Promise<void> {
  await site.paymentsGoOn();
  expect(await site.faults()).toEqual([]);
}

const doubtsOf = ({ program }: Machine): number =>
  program.node.alarms.list().filter(({ code }) => code === 'state_unconfirmed').length;

async function killAt(leader: Machine, moment: Moment, losesDisk: boolean): Promise<void> {
  leader.onMoment = (now) => (now === moment ? leader.kill({ losesDisk }) : undefined);
  await site.mesh.until('the leader is killed', () => !leader.isAlive);
}

/** The leader's clock stands still, and its owner force closes a channel, whose commitment the successor revokes. */
async function wakeLate(leader: Machine): Promise<void> {
  leader.stall();
  const [channel] = leader.program.node.channels.all();
  const closing = leader.api.close({
    channel: hexOf(channel!.data.channelId!),
    force: true,
  });
  const outcome = closing.then(
    () => 'answered',
    (error: { code: string }) => error.code,
  );
  await site.untilLeader(leader);
  expect(channel!.lifecycle).toBe('failed');
  await site.paymentsGoOn(20);
  leader.wake();
  await site.mesh.runFor(LEASE_MS);
  if ((await site.mesh.outcome(outcome)) !== 'leadership_lost')
    site.mesh.problems.push(`the close was ${await outcome}`);
}

/** Starts from a backup of the log with empty folders. Bob is away, and the HTLC that he holds in the backup expires. */
async function withExpiredHtlc({ isOld }: { isOld: boolean }): Promise<Machine> {
  const leader = await busy('doubt');
  const { mesh, log } = site;
  const [, bob] = mesh.nodes;
  site.stopTraffic();
  await mesh.runFor(10_000);
  const held = { amountMsat: 50_000_000n, description: 'held', holdBlocks: 1 };
  const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob!.node).holdinvoice(held));
  await mesh.outcome(leader.api.pay({ invoice }));
  await mesh.runFor(1_000);
  const backup = log.backup();
  if (isOld) await mesh.outcome(nodeApi(bob!.node).settleinvoice({ paymentHash }));
  await mesh.runFor(5_000);
  bob!.crash();
  for (const machine of site.all) machine.kill({ losesDisk: true });
  log.restore(backup, { isCopyOfFiles: true });
  mesh.allowsHardship = true;
  leader.start();
  await site.untilLeader();
  await mesh.runFor(5_000);
  for (let round = 0; round < 10; round++) await mesh.mine(20);
  await mesh.runFor(60_000);
  expect(leader.program.node.channels.ofPeer(bob!.nodeId)[0]!.lifecycle).toBe('failed');
  expect([...leader.program.broadcasts]).toEqual([]);
  return leader;
}

describe('a node on several machines', () => {
  it.each(MOMENTS)('loses nothing when the leader and its disk are lost %s', async (moment) => {
    await busy(moment);
    for (let round = 0; round < 3; round++) {
      const leader = site.leader!;
      await killAt(leader, moment, true);
      expect(doubtsOf(await site.untilLeader(leader))).toBe(0);
      leader.start();
      await site.untilWitnessed();
    }
    await expectSound();
  });

  it.each(MOMENTS)('goes on from its own disk after a crash %s', async (moment) => {
    const leader = await busy(`alone ${moment}`, 1);
    await killAt(leader, moment, false);
    leader.start();
    expect(doubtsOf(await site.untilLeader())).toBe(0);
    await expectSound();
    expect(leader.folder.restores).toBe(0);
  });

  it('lets nothing leave a leader that wakes late with a force close waiting', async () => {
    const leader = await busy('late');
    await wakeLate(leader);
    expect([...leader.program.broadcasts]).toEqual([]);
    await expectSound();
    expect(leader.role).toBe('standby');
  });

  it.each(['all', 'answers'] as const)('has one leader among three if the way to the log loses %s', async (loses) => {
    const leader = await busy(loses, 3);
    const { epoch } = site.log.head!;
    leader.loses = loses;
    await site.untilLeader(leader);
    expect(leader.program.isUp).toBe(false);
    leader.loses = 'nothing';
    await expectSound();
    expect(site.log.head!.epoch).toBe(epoch + 1);
    expect(site.standbys).toHaveLength(2);
  });

  it('sends a cancelled commit again to the promoted replica, and lets nothing leave before', async () => {
    const leader = await busy('cancelled');
    const [standby] = site.standbys as [Machine];
    site.log.loseReplica();
    await site.mesh.runFor(100);
    let isAnswered = false;
    void leader.api.invoice({ amountMsat: 7n, description: 'cancelled' }).then(
      () => (isAnswered = true),
      () => {},
    );
    await site.mesh.runFor(1_500);
    expect(standby.failover.status.position).toBeGreaterThan(site.log.head!.acknowledged.position);
    expect(isAnswered).toBe(false);
    site.log.promote();
    await expectSound();
    expect(site.leader).toBe(leader);
    expect(leader.program.database.get("SELECT 1 FROM invoices WHERE description = 'cancelled'")).toBeDefined();
  });

  it('doubts its channels after a takeover across a promotion, until the peers agree', async () => {
    const leader = await busy('promotion');
    const [, bob] = site.mesh.nodes;
    site.mesh.cut(leader.program, bob!);
    const nextIndex = leader.program.node.channels.nextIndex;
    site.log.loseReplica();
    await site.mesh.runFor(500);
    leader.kill({ losesDisk: true });
    site.log.promote();
    const next = await site.untilLeader(leader);
    await site.paymentsGoOn();
    expect(doubtsOf(next)).toBe(1);
    expect(next.program.node.channels.nextIndex).toBeGreaterThan(nextIndex + 10_000);

    // The doubt is in the log, so it outlives another takeover.
    leader.start();
    await site.untilWitnessed();
    next.kill();
    expect(doubtsOf(await site.untilLeader(next))).toBe(1);
    site.mesh.heal(leader.program, bob!);
    await expectSound();
    expect(doubtsOf(leader)).toBe(0);
  });

  it('repairs a log that has lost its last records', async () => {
    const leader = await busy('repair');
    const backup = site.log.backup();
    await site.mesh.until('the log grows', () => site.log.head!.tip.position > backup.head!.tip.position + 10);
    site.log.restore(backup, { isCopyOfFiles: true });
    await expectSound();
    expect(site.leader).toBe(leader);
  });

  it('refuses an older backup, and keeps the working copies, until the owner replaces the log', async () => {
    const leader = await busy('refusal');
    const [standby] = site.standbys as [Machine];
    const backup = site.log.backup();
    await site.mesh.until('the log grows', () => site.log.head!.tip.position > backup.head!.tip.position + 150);
    site.log.restore(backup, { isCopyOfFiles: true });
    await site.mesh.runFor(20 * LEASE_MS);
    expect([leader.role, standby.role]).toEqual(['refusing', 'refusing']);
    expect([leader.folder.restores, standby.folder.restores]).toEqual([0, 1]);
    leader.kill();
    await site.mesh.outcome(moveToLog(leader.host(), leader.folder.database!, { replace: true }));
    leader.start();
    await expectSound();
  });

  it('broadcasts nothing from an older backup with empty folders, an absent peer and an expired HTLC', async () => {
    const leader = await withExpiredHtlc({ isOld: true });
    const { mesh } = site;
    const [, bob] = mesh.nodes;

    // The peer closes the channel when it is back, which costs no penalty.
    bob!.start();
    await mesh.until('the peer closes', () => mesh.chain.hasUnconfirmed);
    await mesh.runFor(1_000);
    // The peer has shown a later state, which the owner cannot overrule.
    expect(await mesh.outcome(leader.api.confirmstate({}))).toEqual({ channelIds: [] });
    expect([...leader.program.broadcasts]).toEqual([]);
    await mesh.mine(1);
    expect(leader.program.node.channels.ofPeer(bob!.nodeId)[0]!.value.lifecycle).toEqual({ closing: 'ahead' });
  });

  it('broadcasts the withheld commitment once the peer agrees that the log is whole', async () => {
    const leader = await withExpiredHtlc({ isOld: false });
    site.mesh.nodes[1]!.start();
    await site.mesh.until('the commitment is broadcast', () => leader.program.broadcasts.size > 0);
    expect(doubtsOf(leader)).toBe(0);
  });

  it('takes over later although it died with a new channel that the log never got', async () => {
    const leader = await busy('new channel');
    const { program } = leader;
    const before = program.backup;
    leader.onMoment = (moment) =>
      moment === 'before the append' && program.backup !== before ? leader.kill() : undefined;
    site.mesh.openChannel(program, site.mesh.nodes[1]!, 500_000n).catch(() => {});
    await site.mesh.until('the leader is killed', () => !leader.isAlive);
    const next = await site.untilLeader(leader);
    leader.start();
    await site.untilWitnessed();
    next.kill();
    expect(await site.untilLeader(next)).toBe(leader);
    expect([site.mesh.problems, [...program.broadcasts]]).toEqual([[], []]);
  });

  it('pauses for ten minutes without the log, writes nothing meanwhile, and goes on', async () => {
    const leader = await busy('outage');
    site.log.isDown = true;
    await site.mesh.runFor(LEASE_MS);
    const { position } = leader.failover.status;
    for (let minute = 0; minute < 10; minute++) {
      site.mesh.chain.mine(1);
      await site.mesh.runFor(60_000);
    }
    expect(site.all.map(({ role }) => role)).toEqual(['paused', 'paused']);
    expect(leader.failover.status.position).toBe(position);
    site.log.restart();
    expect(await site.untilLeader()).toBe(leader);
    expect(doubtsOf(leader)).toBe(0);
    await expectSound();
  });

  it('hands over, and leads again if the standby dies meanwhile', async () => {
    const leader = await busy('handover');
    const [standby] = site.standbys as [Machine];
    const { signal } = new AbortController();
    expect(await site.mesh.outcome(leader.failover.handOver(signal))).toBe(standby.name);
    expect(doubtsOf(await site.untilLeader(leader))).toBe(0);
    await site.untilWitnessed();
    expect(leader.folder.restores).toBe(0);
    leader.kill();
    await expect(site.mesh.outcome(standby.failover.handOver(signal))).rejects.toMatchObject({ code: 'no_standby' });
    await expectSound();
  });

  it('prunes the log behind snapshots, from which a new machine starts', async () => {
    const leader = await busy('snapshots', 1, (made) => (made.snapshotAfterBytes = 1));
    for (let count = 0; count < 3; count++) {
      const { id } = site.log.head!.snapshot;
      await site.mesh.until('there is a new snapshot', () => site.log.head!.snapshot.id !== id);
    }
    expect(site.log.numRecords).toBeLessThan(site.log.head!.tip.position - 20);
    site.add().start();
    await site.untilWitnessed();
    leader.kill();
    await expectSound();
  });

  it.each([
    ['a row that no statement counts', "UPDATE invoices SET description = 'altered'"],
    ['rows that a statement counts', 'DROP TABLE invoices'],
  ])('restores a standby whose tables differ in %s', async (_, damage) => {
    await busy(damage, 2, (made) => (made.snapshotAfterBytes = 1));
    const [standby] = site.standbys as [Machine];
    standby.folder.database!.execute(damage);
    await site.mesh.until('the standby is restored', () => standby.folder.restores === 2);
    await expectSound();
  });

  it('does not lead from a log with an altered record', async () => {
    const leader = await busy('altered', 1);
    leader.kill({ losesDisk: true });
    site.log.record(site.log.head!.tip.position - 3)[30]! ^= 1;
    leader.start();
    await site.mesh.runFor(10 * LEASE_MS);
    expect(leader.failover.status).toMatchObject({ role: 'refusing', problem: expect.stringContaining('altered') });
  });
});

describe('the checks of failover', () => {
  it('find a fault if the gate is removed', async () => {
    const leader = await busy('late', 2, (made) => (made.hasGate = false));
    await wakeLate(leader);
    expect(leader.program.broadcasts.size).toBeGreaterThan(0);
    expect(await site.faults()).not.toEqual([]);
  });

  it('find a fault if the fence is removed', async () => {
    const leader = await busy('late', 2, (made) => (made.log.isFenced = false));
    await wakeLate(leader);
    expect(leader.program.broadcasts.size).toBeGreaterThan(0);
    expect(await site.faults()).not.toEqual([]);
  });
});

describe('a soak', () => {
  const meshes = Array.from({ length: Math.ceil(FAULTS / FAULTS_PER_MESH) }, (_, index) => index + 1);

  it.each(meshes)(`loses nothing in ${FAULTS_PER_MESH} faults (seed %i)`, async (seed) => {
    await busy(`soak ${seed}`, 3, (made) => (made.snapshotAfterBytes = 300_000));
    const { mesh, log } = site;
    const random = mesh.random.fork('faults');
    const aWhile = (): Promise<void> => mesh.runFor(random.pick([50, 1_000, 3_900, 5_200, 8_000]) + random.below(300));
    const faults: Record<string, (leader: Machine) => Promise<unknown>> = {
      kill: (leader) => killAt(leader, random.pick(MOMENTS), random.chance(50)).then(aWhile),
      async 'kill at an effect'(leader) {
        leader.program.crashAfter(random.between(1, 30));
        await mesh.until('the leader is killed', () => !leader.isAlive);
        await aWhile();
      },
      'kill any': async () => random.pick(site.all).kill({ losesDisk: random.chance(50) }),
      'kill all': async () => site.all.forEach((machine) => machine.kill({ losesDisk: random.chance(50) })),
      stall: (leader) => (leader.stall(), aWhile()),
      'wake late': (leader) =>
        site.untilWitnessed().then(() => (site.leader === leader ? wakeLate(leader) : undefined)),
      partition: (leader) => ((leader.loses = random.pick(['all', 'answers'] as const)), aWhile()),
      outage: () => ((log.isDown = true), aWhile().then(() => log.restart())),
      'lost replica': () => (log.loseReplica(), aWhile()),
      promotion: () => (log.loseReplica(), aWhile().then(() => log.promote())),
      handover: (leader) => mesh.outcome(leader.failover.handOver(new AbortController().signal).catch(() => {})),
    };
    for (let count = 0; count < FAULTS_PER_MESH && mesh.problems.length === 0; count++) {
      const name = random.pick(Object.keys(faults));
      const leader = await site.untilLeader();
      mesh.trace(() => `fault ${count}: ${name}, with ${leader.name} as the leader`);
      await faults[name]!(leader);
      log.regainReplica();
      for (const machine of site.all) {
        machine.loses = 'nothing';
        machine.wake();
        if (!machine.isAlive) machine.start();
      }
      // A leader that was cut off may still have to learn that it is none.
      await mesh.until(
        'one machine leads, and is heard',
        () => site.leader?.failover.status.epoch === log.head!.epoch && site.leader.failover.status.lagRecords === 0,
      );
      await site.paymentsGoOn();
    }
    await expectSound();
  });
});
