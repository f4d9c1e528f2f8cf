import { beforeAll, expect, it } from 'vitest';
import { findApi } from '../../src/sdk/client/client.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { describeBehindNat, Internet } from '../harness/nat/internet.ts';
import { bitcoindOn, HostedNode } from '../harness/nat/programs.ts';

describeBehindNat('two nodes behind two NATs', () => {
  beforeAll(compilePrograms, 600_000);

  it.skipIf(bitcoind === undefined)(
    'find each other by id, open a channel, and pay again after their relay has restarted',
    async () => {
      const internet = await Internet.create();
      const [server, home, office] = await Promise.all([internet.server(), internet.laptop(), internet.laptop()]);
      const chain = await bitcoindOn(server);
      await chain.mine(1);
      const [relay, bob] = await Promise.all([
        HostedNode.on(server, ...chain.rpcFlags),
        HostedNode.on(home, ...chain.rpcFlags),
      ]);
      const alice = await HostedNode.on(office, ...chain.rpcFlags, '--bootstrap', relay.uri);
      for (const { api } of [alice, bob]) await chain.mine(1, (await api.newaddress()).address);
      await chain.mine(100);
      await relay.shows({ reachability: { status: 'direct', relays: [] } });
      expect((await relay.api.getinfo()).addresses).toContain(`/ip4/${server.address}/tcp/9736`);
      await bob.shows({ blockHeight: 103, reachability: { status: 'local', relays: [] } });

      await bob.runnel('connect', relay.uri);
      await bob.runnel('open', relay.id, '500000', '--private');
      await chain.confirm(3);
      await bob.shows({ reachability: { status: 'relayed', relays: [relay.id] } });
      expect(await bob.runnel('getinfo')).toContain(`through the relay ${relay.id}`);
      // Alice has no channel with the relay.
      await alice.shows({ blockHeight: 106, reachability: { status: 'local', relays: [] } });

      expect(await alice.runnel('connect', bob.id)).toContain('/p2p-circuit');
      await alice.runnel('disconnect', bob.id);
      await alice.runnel('open', bob.id, '400000', '--private');
      await chain.confirm(3);
      await Promise.all([alice.shows({ numActiveChannels: 1 }), bob.shows({ numActiveChannels: 2 })]);
      await alice.pay(bob, 1_000_000n);
      expect(await bob.runnel('peers')).toMatch(new RegExp(`${alice.id}.*inbound.*through the relay ${relay.id}`));

      // Bob starts while his relay is down.
      await Promise.all([relay.stop('SIGKILL'), bob.stop('SIGKILL')]);
      await bob.start();
      await Promise.all([alice.shows({ numActiveChannels: 0 }), bob.shows({ numActiveChannels: 0 })]);
      await relay.start();
      await bob.shows({ reachability: { status: 'relayed', relays: [relay.id] } });
      await Promise.all([alice.shows({ numActiveChannels: 1 }), bob.shows({ numActiveChannels: 2 })]);
      await alice.pay(bob, 1_000_000n);

      const { url, token } = findApi(relay.dataDir)!;
      const metrics = await (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text();
      expect(metrics).toMatch(/^runnel_relay_reservations 1$/m);
      expect(metrics).toMatch(/^runnel_relay_bytes_total [1-9]/m);
    },
  );
});
