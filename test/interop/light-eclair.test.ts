/** A light node reads the chain over Bitcoin's P2P protocol, and so knows neither eclair's UTXOs nor the mempool. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { dualEclair } from '../harness/foreign/dual-peers.ts';
import { DEPTH, DualWorld } from '../harness/foreign/dual-world.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import { atRest, commitmentDues, finish, forceClose, wallets } from '../harness/foreign/foreign-endings.ts';
import { balancedBooks, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';

const SPLICE_SAT = 200_000n;

describe.skipIf(dualEclair.path === undefined || bitcoind === undefined)(
  'a light node and eclair',
  { timeout: TIMEOUT_MS },
  () => {
    const dual = new DualWorld(dualEclair);
    beforeAll(() => dual.start({ isLight: true }), TIMEOUT_MS);
    afterAll(() => dual.stop(), TIMEOUT_MS);

    it('the light node adds to a channel of eclair, splices it, and force closes it while eclair is down', async () => {
      const { world } = dual;
      const { client } = world.runnel;
      const opened = await dual.confirm(await dual.begin('foreign'));
      const { channelId } = opened;
      await dual.payBothWays(opened);
      const { txid } = await client.spliceIn({ channel: channelId, amountSat: SPLICE_SAT });
      await eventually(async () => expect(await world.chain.mempool()).toEqual([txid]));
      await world.mine(DEPTH);
      expect((await world.usable(txid)).capacitySat).toBe(opened.capacitySat + SPLICE_SAT);
      const started = { channel: await atRest(world, channelId, 0), underway: [], walletsBefore: await wallets(world) };
      await world.stopNode('foreign');
      await forceClose(world, 'runnel', started.channel);
      await world.startNode('foreign');
      await finish(world, started, commitmentDues(world, started, 'runnel'));
      await balancedBooks(client);
    });
  },
);
