import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { keepCommitment } from '../../src/devnet/cluster/cheat/folders.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { serveFalseFilters } from '../harness/chain/false-filters.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { describeBehindNat, Internet } from '../harness/nat/internet.ts';
import { bitcoindOn, HostedNode, P2P_PORT, PATIENCE } from '../harness/nat/programs.ts';

describeBehindNat('two light nodes behind two NATs', () => {
  beforeAll(compilePrograms, 600_000);

  it.skipIf(bitcoind === undefined)(
    'open a channel and pay, and one punishes a cheat after 500 blocks of sleep although a peer serves false filters',
    { timeout: 900_000 },
    async () => {
      const internet = await Internet.create();
      const [first, second, third] = await Promise.all([internet.server(), internet.server(), internet.server()]);
      const [home, office] = await Promise.all([internet.laptop(), internet.laptop()]);
      const [chain, other] = await Promise.all([bitcoindOn(first), bitcoindOn(second)]);
      await chain.mine(1);
      await other.rpc.call('addnode', [`${first.address}:${P2P_PORT}`, 'onetry']);
      // The third peer is honest at first, so that nobody has found it out before it matters.
      let thirdPort = await first.expose(P2P_PORT);
      const liar = await serveFalseFilters({ host: '127.0.0.1', port: thirdPort });
      onTestFinished(liar.stop);
      (await third.listen(P2P_PORT)).on('connection', (socket) =>
        pipeline(socket, connect(thirdPort, '127.0.0.1'), socket, () => {}),
      );
      const relay = await HostedNode.on(first, ...chain.rpcFlags);
      const peers = [third, first, second].map(({ address }) => `${address}:${P2P_PORT}`).join(',');
      const light = ['--chain-backend', 'p2p', '--chain-peers', peers, '--bootstrap', relay.uri];
      const [alice, bob] = await Promise.all([HostedNode.on(office, ...light), HostedNode.on(home, ...light)]);
      const servesFilters = async () => (await bob.api.getinfo()).bitcoinPeers?.map(({ hasFilters }) => hasFilters);
      await expect.poll(servesFilters, PATIENCE).toEqual([true, true, true]);
      for (const { api } of [alice, bob]) await chain.mine(1, (await api.newaddress()).address);
      await chain.mine(100);
      await Promise.all([alice, bob].map((node) => node.shows({ chainBackend: 'p2p', blockHeight: 103 })));

      await bob.runnel('open', relay.id, '500000', '--private');
      await chain.confirm(3);
      await bob.shows({ reachability: { status: 'relayed', relays: [relay.id] } });
      const { channelId } = await alice.api.open({ nodeId: bob.id, amountSat: 1_000_000n, private: true });
      await chain.confirm(3);
      await Promise.all([alice.shows({ numActiveChannels: 1 }), bob.shows({ numActiveChannels: 2 })]);
      const revoked = keepCommitment(alice.dataDir, channelId).transaction;
      await alice.pay(bob, 200_000_000n);
      // The second payment can only succeed once the commitment before the first one is revoked.
      await alice.pay(bob, 1_000n);
      const { onchain: before } = await bob.api.balance();
      await Promise.all([bob.stop(), alice.stop()]);

      const asleepAt = (await chain.rpc.call('getblockcount')) as number;
      await chain.mine(20);
      await chain.rpc.call('sendrawtransaction', [revoked.toHex()]);
      await chain.mine(480);
      await expect.poll(() => other.rpc.call('getblockcount'), PATIENCE).toBe(asleepAt + 500);
      thirdPort = liar.port;

      await bob.start();
      const cheatersOutput = revoked.outs.findIndex(({ value }) => value > 900_000n);
      const spending = () =>
        chain.rpc.call('gettxspendingprevout', [[{ txid: revoked.getId(), vout: cheatersOutput }]]);
      await expect.poll(spending, PATIENCE).toMatchObject([{ spendingtxid: expect.any(String) }]);
      expect(liar.lies()).toBeGreaterThan(0);
      await chain.mine(1);
      const gainSat = async (): Promise<bigint> => (await bob.api.balance()).onchain.confirmedSat - before.confirmedSat;
      await expect.poll(gainSat, PATIENCE).toBeGreaterThan(950_000n);
    },
  );
});
