import { expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Alarms } from '../../../../src/common/alarms/alarms.ts';
import { UnverifiedChannels } from '../../../../src/lightning/channels/unverified-channels.ts';
import { UnverifiedStore } from '../../../../src/lightning/channels/unverified-store.ts';
import { REGTEST_CHAIN_HASH } from '../../../harness/channel/pair.ts';
import {
  askToSplice,
  commitmentsOf,
  lastBroadcast,
  seeSplice,
  splicingPair,
} from '../../../harness/channel/splices.ts';
import { silentLog } from '../../../harness/node/node-parts.ts';

it('withholds our commitment on each funding of a channel in doubt, whichever a block holds', async () => {
  const pair = splicingPair();
  const { alice } = pair;
  askToSplice(alice, 100_000n);
  pair.settle();
  const transactions = [...commitmentsOf(alice), lastBroadcast(alice)];
  const database = openDatabase({ path: ':memory:' });
  new UnverifiedStore(database).save(0, 'suspect');
  const channels = {
    all: () => [],
    get: () => ({
      index: 0,
      lifecycle: 'failed',
      data: alice.data,
      htlcs: alice.actor.getSnapshot().context.htlcs,
      rivalTxids: [],
    }),
  };
  const unverifiedChannels = new UnverifiedChannels(
    { database, chainHash: REGTEST_CHAIN_HASH, randomBytes: (size) => new Uint8Array(size) },
    {
      channels,
      tasks: { after: () => {} },
      repairedIndexes: [],
      alarms: new Alarms({ logger: silentLog }),
    } as unknown as ConstructorParameters<typeof UnverifiedChannels>[1],
  );
  await unverifiedChannels.start();
  const withheld = () => transactions.map((transaction) => unverifiedChannels.withholds(transaction));
  alice.send({ type: 'forceClose' });
  seeSplice(alice, 1);
  expect(withheld()).toEqual([true, true, false]);
  alice.send({ ...alice.data.confirmation!, type: 'fundingDepth', depth: 0 });
  expect(withheld()).toEqual([true, true, false]);
});
