/** A live lnd is the peer of a node whose leader is killed, and then hands over. */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { withSite, type Site } from '../../scripts/bench/failover/site.ts';
import { findProblems } from '../../src/devnet/cluster/check.ts';
import { takeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { SteadyPayments } from '../../src/devnet/cluster/standby/steady-payments.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { lnd } from '../harness/foreign/programs.ts';
import { hasPostgres } from '../harness/postgres/postgres.ts';

/** lnd logs one of these if it sends or gets an error or a warning, or finds the peer's state wrong. */
const COMPLAINT = /failing link|remote error|received (warning|error)|data loss|force clos|unable to synchronize/i;
const REESTABLISHED = /received re-establishment message from remote side/gi;

async function killAndHandOver({ cluster, machines, peer }: Site): Promise<void> {
  const { node } = machines;
  const [first, second] = machines.all;
  const payments = new SteadyPayments([[peer, node]], new Seeded('lnd'));
  const before = await takeSnapshot(cluster);
  const earlier = readFileSync(peer.options.logPath, 'utf8').length;
  try {
    payments.start();
    await payments.goOn();
    await first!.kill();
    await payments.goOn();
    expect(node.leader.name).toBe(second!.name);

    await first!.restart();
    await machines.untilFollowed();
    expect(await node.client.handover()).toEqual({ leader: first!.name });
    await payments.goOn();
    await payments.finish();
  } finally {
    payments.close();
  }

  expect(findProblems(before, await takeSnapshot(cluster), payments.paid)).toEqual([]);
  for (const { client } of [peer, node])
    expect((await client.channels()).channels).toMatchObject([{ state: 'normal', connection: 'online' }]);
  expect(await cluster.chain.mempool()).toEqual([]);
  const log = readFileSync(peer.options.logPath, 'utf8').slice(earlier);
  expect(log.match(REESTABLISHED)?.length).toBeGreaterThanOrEqual(2);
  expect(log.split('\n').filter((line) => COMPLAINT.test(line))).toEqual([]);
}

describe.skipIf(lnd.path === undefined || bitcoind === undefined || !hasPostgres)(
  'lnd as the peer of a node with a standby',
  () => {
    beforeAll(() => compilePrograms());

    it('sees only a reconnection when each leader dials it from another address', () =>
      withSite({ hops: 1, standbys: 1, hasLnd: true }, killAndHandOver));

    it('sees only a reconnection when it has dialled the node, whose address moves with the lead', () =>
      withSite({ hops: 1, standbys: 1, hasLnd: true, isFloating: true }, killAndHandOver));
  },
);
