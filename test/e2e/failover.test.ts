/** A node with a log meets each kind of failure, at its default settings. Each test goes on where the last one ended. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import {
  clientOf,
  lndClientOf,
  PAYMENT_MSAT,
  runnel,
  Site,
  statusOf,
  until,
  type Machine,
} from '../harness/failover/site.ts';
import { hasPgBouncer, hasPostgres, startPgBouncer } from '../harness/postgres/postgres.ts';

const WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%WITH moved%'";

describe.skipIf(bitcoind === undefined || !hasPostgres)('a node with a log in PostgreSQL', () => {
  const site = new Site();
  let one: Machine;

  beforeAll(async () => {
    one = await site.setUp();
  });
  afterAll(() => site.tearDown());
  afterEach(async ({ task }) => {
    await site.stopTraffic();
    if (task.result?.state !== 'fail') return;
    for (const { name, daemon } of site.machines.values()) {
      const lines = daemon.log.split('\n').filter((line) => !/payment|invoice/.test(line));
      process.stderr.write(`== ${name}\n${lines.slice(-25).join('\n')}\n`);
    }
  });

  /** Plays a fault under load, and checks that payments go on afterwards and that the books are right. */
  async function underLoad(fault: (leader: Machine) => Promise<void>): Promise<void> {
    site.startTraffic();
    await site.paymentsGoOn();
    await fault(await site.leader());
    await site.paymentsGoOn();
    await site.stopTraffic();
    await site.checkBooks(await site.leader());
  }

  const others = (leader: Machine): Machine[] => site.running.filter((machine) => machine !== leader);
  const alarmsOf = async (machine: Machine): Promise<string[]> =>
    (await clientOf(machine).getinfo()).alarms.map(({ code }) => code);
  const signal = ({ daemon }: Machine, name: NodeJS.Signals): void => void process.kill(daemon.process.pid!, name);

  it('moves to PostgreSQL with one command, which refuses a server that could lose commits', async () => {
    const url = site.urlOf(one);
    expect((await runnel(one.dataDir, 'handover')).output).toContain('runs on SQLite alone');
    expect((await runnel(one.dataDir, 'move-to-postgres', url)).output).toContain('stop that process first');
    await one.daemon.process.stop();
    const wrong = await runnel(one.dataDir, 'move-to-postgres', url.replace(site.primary.password, 'hunter2'));
    expect(wrong.output).toContain('check the user and the password');
    expect(wrong.output).not.toContain('hunter2');
    await site.primary.set('fsync', 'off');
    expect((await runnel(one.dataDir, 'move-to-postgres', url)).output).toContain('fsync is off');
    await site.primary.set('fsync', 'on');

    expect(await runnel(one.dataDir, 'move-to-postgres', url)).toMatchObject({
      status: 0,
      output: expect.stringContaining('checked snapshot'),
    });
    expect(statSync(join(one.dataDir, 'runneld.toml')).mode & 0o077).toBe(0);
    await site.start('one');
    await site.leader();
    expect(one.daemon.log).not.toContain('log may be stale');
    await underLoad(async () => {
      expect((await runnel(one.dataDir, 'handover')).output).toContain('no standby is ready');
    });
    const { nodeId } = await clientOf(one).getinfo();
    const clear = `position('load' IN record) + position('${nodeId}' IN record) + position('INSERT' IN record)`;
    expect(await site.primary.query(`SELECT sum(${clear})::int AS found FROM runnel_records`)).toEqual([{ found: 0 }]);
  });

  it('goes on after kill -9 of the leader and the loss of its disk, on a machine that had only seed and URL', async () => {
    const two = await site.start('two');
    await site.untilStandby(two);
    await expect(clientOf(two).balance()).rejects.toMatchObject({ code: 'not_leader', details: { leader: 'one' } });
    await underLoad((leader) => site.destroy(leader));
    expect(await statusOf(two)).toMatchObject({ role: 'leader', epoch: 2 });
    expect(two.daemon.log).not.toContain('log may be stale');
  });

  it('restarts after kill -9 without restoring a snapshot', async () => {
    await underLoad(async (leader) => {
      await leader.daemon.process.kill();
      await site.start(leader.name);
      expect((await site.leader()).daemon.log).not.toMatch(/log may be stale|restoring/);
    });
  });

  it('keeps frozen UTXOs, channel policies, AMP invoices and indexes on the machine that takes over', async () => {
    const [before, bob] = [clientOf(await site.leader()), clientOf(site.bob)];
    const { outpoint } = (await before.utxos()).utxos[0]!;
    await before.freezeutxo({ utxos: [outpoint] });
    const policy = { forwarding: 'off', htlcMaximumMsat: 7_000_000n, inboundFeeProportionalMillionths: -5 } as const;
    await before.setpolicy(policy);
    const { invoice, paymentHash } = await before.invoice({ amountMsat: PAYMENT_MSAT, amp: true });
    expect(await bob.pay({ invoice, amp: true })).toMatchObject({ status: 'succeeded' });

    const { addInvoice, listInvoices, listPayments, subscribeInvoices } = Lightning.method;
    const oldLnd = lndClientOf(await site.leader());
    const newest = { reversed: true, numMaxInvoices: 5n };
    const seen = await oldLnd.call(listInvoices, newest);
    const seenPayments = await oldLnd.call(listPayments, { reversed: true, maxPayments: 5n });
    const { settleIndex } = seen.invoices.at(-1)!;

    const heir = await site.start('heir');
    await site.untilStandby(heir);
    await underLoad((leader) => site.destroy(leader));

    const after = clientOf(heir);
    expect((await after.utxos()).utxos.filter(({ frozen }) => frozen)).toMatchObject([{ outpoint }]);
    const { channelId } = await site.channelOf(after);
    expect((await after.channel({ channel: channelId })).policies.local).toMatchObject(policy);
    expect(await bob.pay({ invoice, amp: true, again: true })).toMatchObject({ status: 'succeeded' });
    const { invoices } = await after.invoices({ paymentHash });
    expect(invoices).toMatchObject([{ status: 'open' }, { status: 'paid' }, { status: 'paid' }]);

    const lnd = lndClientOf(heir);
    const indexesOf = ({ invoices }: typeof seen) => invoices.map(({ rHash, addIndex }) => [rHash, addIndex]);
    const again = await lnd.call(listInvoices, { ...newest, indexOffset: seen.lastIndexOffset + 1n });
    expect(indexesOf(again)).toEqual(indexesOf(seen));
    const samePayments = { reversed: true, maxPayments: 5n, indexOffset: seenPayments.lastIndexOffset + 1n };
    expect((await lnd.call(listPayments, samePayments)).payments).toEqual(seenPayments.payments);
    // The AMP invoice was paid last, so the replay has every settlement since, from both machines, without a gap.
    const replay = lnd.stream(subscribeInvoices, { settleIndex });
    for (let index = settleIndex + 1n, isLast = false; !isLast; index++) {
      const settled = await replay.next();
      expect(settled.settleIndex).toBe(index);
      isLast = settled.isAmp;
    }
    const { lastIndexOffset } = await lnd.call(listInvoices, newest);
    expect(lastIndexOffset).toBeGreaterThan(5_000n);
    expect((await lnd.call(addInvoice)).addIndex).toBe(lastIndexOffset + 1n);
    lnd.close();
    await after.unfreezeutxo({ utxos: [outpoint] });
    await after.setpolicy({ forwarding: 'on' });
  });

  it('hands over, and back', async () => {
    await site.untilStandby(await site.start('three'));
    await underLoad(async (first) => {
      const [second] = others(first) as [Machine];
      expect((await runnel(first.dataDir, 'handover')).output).toContain(`${second.name} leads now`);
      await site.paymentsGoOn();
      await site.untilStandby(first);
      expect(await clientOf(second).handover()).toEqual({ leader: first.name });
      expect(first.daemon.log + second.daemon.log).not.toContain('log may be stale');
    });
  });

  it('broadcasts nothing from a frozen leader that wakes after a takeover with a force close waiting', async () => {
    await underLoad(async (leader) => {
      await site.untilStandby(others(leader)[0]!);
      const client = clientOf(leader);
      const { channelId } = await site.channelOf(client);
      signal(leader, 'SIGSTOP');
      const closing = client.close({ channel: channelId, force: true }).catch((error: unknown) => error);
      await site.leader(() => others(leader));
      // The commitment of the old leader is revoked now.
      await site.paymentsGoOn();
      signal(leader, 'SIGCONT');
      expect(await closing).toMatchObject({ kind: 'unavailable' });
      await site.untilStandby(leader);
    });
  });

  it.each(['answers', 'all'] as const)(
    'has one leader among three machines if the way to PostgreSQL loses %s',
    async (loses) => {
      if (!site.machines.has('four')) await site.untilStandby(await site.start('four'));
      await underLoad(async (leader) => {
        const { epoch } = (await statusOf(leader))!;
        leader.proxy.loses = loses;
        await site.untilRole(leader, 'paused');
        expect(await alarmsOf(leader)).toEqual(['log_unusable']);
        const next = await site.leader(() => others(leader));
        leader.proxy.heal();
        for (const machine of others(next)) await site.untilStandby(machine);
        // Its last commits never reached the log, so its files are set aside.
        if (loses === 'all') expect(readdirSync(leader.dataDir)).not.toContain('channel.backup');
        expect(await statusOf(next)).toMatchObject({ role: 'leader', epoch: epoch + 1 });
      });
    },
  );

  it('keeps its peers when only an answer is lost', async () => {
    await site.destroy(others(await site.leader())[0]!);
    await underLoad(async (leader) => {
      const { epoch } = (await statusOf(leader))!;
      leader.proxy.loses = 'answers';
      await sleep(300);
      leader.proxy.heal();
      await site.paymentsGoOn();
      expect(await statusOf(leader)).toMatchObject({ role: 'leader', epoch });
    });
  });

  it('takes a cancelled commit for no answer, and sends it again to the promoted replica', async () => {
    const leader = await site.leader();
    const client = clientOf(leader);
    const { primary, replica } = site;
    await primary.set('client_min_messages', 'error');
    await replica.stop();
    let isAnswered = false;
    const asked = client.invoice({ amountMsat: 7n, description: 'cancelled' });
    asked.then(() => (isAnswered = true)).catch(() => {});
    const position = async () => Number((await primary.query<{ position: string }>('TABLE runnel_heads'))[0]!.position);
    await until('the commit is visible', async () => {
      await primary.query(`SELECT pg_cancel_backend(pid) FROM (${WAITING}) AS waiting`);
      const status = (await statusOf(leader))!;
      return status.lagRecords > 0 && (await position()) === status.position;
    });
    await sleep(500);
    expect(isAnswered).toBe(false);
    // The standby has applied a record that will vanish. Whoever claims first leads, so it waits here.
    const [standby] = others(leader) as [Machine];
    signal(standby, 'SIGSTOP');
    await primary.stop('immediate');
    await replica.start();
    await replica.promote();
    await expect(asked).rejects.toMatchObject({ code: 'leadership_lost' });
    site.primary = replica;
    await until('the missing replica is named', async () =>
      /no synchronous replica/.test((await statusOf(leader))!.problem!),
    );
    await site.addReplica();
    expect(await site.leader()).toBe(leader);
    signal(standby, 'SIGCONT');
    expect((await client.invoices({ limit: 1 })).invoices).toMatchObject([{ description: 'cancelled' }]);
    await underLoad(() => site.untilStandby(standby));
    expect(await alarmsOf(leader)).toEqual([]);
  });

  it('stays paused, with one alarm, while only the replica is away', async () => {
    await underLoad(async () => {
      await site.replica.stop();
      for (const machine of site.running) await site.untilRole(machine, 'paused');
      const alarms = () => Promise.all(site.running.map(async (each) => (await clientOf(each).getinfo()).alarms));
      const first = (await alarms()).map(([alarm]) => [
        { sinceMs: alarm!.sinceMs, message: expect.stringContaining('replica') },
      ]);
      await sleep(6_000);
      expect(await alarms()).toMatchObject(first);
      await site.replica.start();
    });
  });

  it('pauses while PostgreSQL is away, and then goes on without taking its state for old', async () => {
    await underLoad(async (leader) => {
      const doubts = leader.daemon.log.split('log may be stale').length;
      await site.primary.stop('immediate');
      for (const machine of site.running) await site.untilRole(machine, 'paused');
      await expect(clientOf(leader).balance()).rejects.toMatchObject({ code: 'not_leader' });
      await sleep(6_000);
      await site.primary.start();
      expect(await site.leader()).toBe(leader);
      expect(leader.daemon.log.split('log may be stale').length).toBe(doubts);
    });
  });

  it.skipIf(!hasPgBouncer)('runs and hands over through PgBouncer', async () => {
    const bouncer = await startPgBouncer(site.primary);
    const reconnect = (port: number | undefined): void => {
      site.detour = port;
      for (const { proxy } of site.running) proxy.heal();
    };
    try {
      await underLoad(async (leader) => {
        reconnect(Number(new URL(bouncer.through(site.primary.url())).port));
        await site.untilStandby(others(leader)[0]!);
        await clientOf(leader).handover();
      });
    } finally {
      reconnect(undefined);
      await bouncer.stop();
    }
  });

  it('refuses a restored backup, until the machine with the most records replaces it', async () => {
    const backup = await site.primary.backup();
    site.servers.push(backup);
    await underLoad(async (leader) => {
      const { position } = (await statusOf(leader))!;
      await until('the log has grown', async () => (await statusOf(leader))!.position > position + 200);
      await site.primary.stop('immediate');
      await backup.start();
      await site.switchTo(backup);
      const [standby] = others(leader) as [Machine];
      for (const machine of [leader, standby]) await site.untilRole(machine, 'refusing');
      expect((await statusOf(standby))!.problem).toContain('rolled back');
      await leader.daemon.process.stop();
      expect((await runnel(leader.dataDir, 'move-to-postgres')).output).toContain('--replace');
      await standby.daemon.process.stop();
      expect(await runnel(leader.dataDir, 'move-to-postgres', '--replace')).toMatchObject({ status: 0 });
      await site.start(leader.name);
      await site.leader();
      await site.untilStandby(await site.start(standby.name));
    });
  });

  it('moves back to SQLite with one command, and to PostgreSQL again', async () => {
    const leader = await site.leader();
    const [standby] = others(leader) as [Machine];
    await standby.daemon.process.stop();
    expect((await runnel(standby.dataDir, 'move-to-sqlite')).output).toContain(`${leader.name} leads`);
    await leader.daemon.process.stop();
    expect(await runnel(leader.dataDir, 'move-to-sqlite')).toEqual({
      status: 0,
      output: expect.stringMatching(/^[^\n]*SQLite alone[^\n]*\n$/),
    });
    expect(readFileSync(join(leader.dataDir, 'runneld.toml'), 'utf8')).not.toContain('postgres://');
    await site.untilRole(await site.start(standby.name), 'refusing');
    await (await site.start(leader.name)).daemon.client();
    site.startTraffic();
    await site.paymentsGoOn();
    await site.stopTraffic();
    await site.checkBooks(leader);

    await leader.daemon.process.stop();
    await standby.daemon.process.stop();
    expect(await runnel(leader.dataDir, 'move-to-postgres', site.urlOf(leader))).toMatchObject({ status: 0 });
    await site.start(leader.name);
    await site.leader();
    await underLoad(async () => site.untilStandby(await site.start(standby.name)));
  });

  it('refuses to start from the old log with a folder that has gone on alone, until the log is replaced', async () => {
    const leader = await site.leader();
    const [standby] = others(leader) as [Machine];
    await standby.daemon.process.stop();
    await leader.daemon.process.stop();
    expect((await runnel(leader.dataDir, 'move-to-sqlite', '--force')).output).toContain('The log was not closed');
    writeFileSync(join(leader.dataDir, 'runneld.toml'), `[postgres]\nurl = "${site.urlOf(leader)}"\n`);
    expect(await (await site.start(leader.name)).daemon.process.ended).toBe('ended with exit status 2');
    expect(leader.daemon.log).toContain('move-to-postgres --replace');
    expect(await runnel(leader.dataDir, 'move-to-postgres', '--replace')).toMatchObject({ status: 0 });
    await site.start(leader.name);
    await site.leader();
    await underLoad(async () => site.untilStandby(await site.start(standby.name)));
  });

  it('broadcasts no commitment from an old backup with empty folders, an absent peer and an expired HTLC', async () => {
    const alice = clientOf(await site.leader());
    const bob = clientOf(site.bob);
    const { invoice, paymentHash } = await bob.holdinvoice({
      amountMsat: 50_000_000n,
      description: 'held',
      holdBlocks: 1,
    });
    const before = (await site.channelOf(bob)).localMsat;
    const paying = alice.pay({ invoice });
    await until('Bob holds it', async () => (await bob.invoices({ paymentHash })).invoices[0]!.status === 'accepted');
    const backup = await site.primary.backup();
    site.servers.push(backup);
    await bob.settleinvoice({ paymentHash });
    expect(await paying).toMatchObject({ status: 'succeeded' });
    await until('the commitment with the HTLC is revoked', async () => (await site.channelOf(bob)).localMsat > before);
    for (const machine of site.running) await site.destroy(machine);
    await site.bob.process.stop();
    await site.primary.stop();
    await backup.start();
    await site.switchTo(backup);

    const five = await site.start('five');
    await site.leader();
    expect(await alarmsOf(five)).toContain('state_unconfirmed');
    const { channelId } = await site.channelOf(clientOf(five));
    await expect(clientOf(five).close({ channel: channelId, force: true })).rejects.toMatchObject({
      code: 'state_unconfirmed',
    });
    await site.mine(200, five);
    await until('the channel has failed', async () => (await site.channelOf(clientOf(five))).state === 'failed');
    await site.mine(2, five);
    await five.daemon.process.kill();
    await site.start('five');
    await site.leader();
    await site.mine(1, five);
    await sleep(1_000);
    expect(await site.mempool()).toEqual([]);
    expect(await site.channelOf(clientOf(five))).toMatchObject({ state: 'failed' });

    // An owner who confirms such a log is wrong, but this shows that nothing else held the commitment back.
    expect((await runnel(five.dataDir, 'confirmstate')).output).toContain('may be force closed again');
    await until('the commitment is broadcast', async () => (await site.mempool()).length > 0);
  });
});
