/** A log that a released version wrote goes on in this one. `test/released/README.md` says what the sample holds. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { ProcessGroup } from '../../src/devnet/cluster/process.ts';
import type { Bitcoind } from '../harness/chain/bitcoind.ts';
import { Daemons, type Daemon } from '../harness/cluster/daemon.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { clientOf, until } from '../harness/failover/site.ts';
import { hasPostgres, PostgresServer } from '../harness/postgres/postgres.ts';

it.skipIf(!hasPostgres)('leads from the log of 9122e808, checks it, and hands over', async () => {
  compilePrograms();
  const [daemons, group, server] = [new Daemons(), new ProcessGroup(() => {}), await PostgresServer.create()];
  onTestFinished(async () => {
    await group.stop();
    await Promise.all([daemons.stop(), server.remove()]);
  });
  const folder = daemons.dataDirOf('.');
  execFileSync('tar', ['-xzf', join(repo, 'test/released/9122e808-log.tar.gz'), '--no-same-owner', '-C', folder]);
  await server.query(readFileSync(join(folder, 'log.sql'), 'utf8'));
  writeFileSync(join(folder, 'alice/runneld.toml'), `[postgres]\nurl = "${server.url()}"\nreplicated_storage = true\n`);
  cpSync(join(folder, 'alice'), join(folder, 'standby'), { recursive: true });
  const [port] = await freePorts(1);
  const args = ['--datadir', join(folder, 'chain'), '--rpcport', String(port)];
  group.start({ name: 'chain', program: 'chain', args, logPath: join(folder, 'chain.log') });
  const chain = { url: `http://127.0.0.1:${port}`, cookieFile: join(folder, 'chain/.cookie') } as Bitcoind;
  const start = (name: string): Daemon => daemons.start(name, chain, '--postgres-name', name);
  const [alice, bob] = [start('alice'), start('bob')];

  async function paysBob(payer: Daemon): Promise<bigint> {
    await until('the channel is usable', async () => {
      const { nodeId, addresses } = await clientOf(bob).getinfo();
      await clientOf(payer).connect({ nodeId, address: addresses.find((address) => !address.startsWith('/'))! });
      return (await clientOf(payer).getinfo()).numActiveChannels === 1;
    });
    const before = (await clientOf(payer).channels()).channels[0]!.localMsat;
    const { invoice } = await clientOf(bob).invoice({ amountMsat: 1_000_000n, description: 'later' });
    expect(await clientOf(payer).pay({ invoice })).toMatchObject({ status: 'succeeded' });
    return before;
  }

  expect(await paysBob(alice)).toBe(899_000_000n);
  expect((await clientOf(alice).invoices({})).invoices).toMatchObject([{ description: 'order 4444' }]);
  const standby = start('standby');
  await until('the standby follows', async () => (await clientOf(alice).getinfo()).failover!.standbys.length === 1);
  await server.query('UPDATE runnel_heads SET bytes_since_snapshot = 70000000');
  await alice.says('made a snapshot');
  expect(await server.query("SELECT FROM runnel_heads WHERE snapshot->'isChecked' = 'true'")).toHaveLength(1);
  expect(await clientOf(alice).handover()).toEqual({ leader: 'standby' });
  expect(await paysBob(standby)).toBe(898_000_000n);
});
