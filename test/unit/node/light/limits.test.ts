// @module-tag long
import { describe, expect, it } from 'vitest';
import { behaviourOf } from '../../../../src/daemon/behaviour.ts';
import { configKeys } from '../../../../src/daemon/config/keys.ts';
import { configSchema } from '../../../../src/daemon/config/schema.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { makeLight } from '../../../harness/chain/as-light.ts';
import { render } from '../../../harness/cli/render.ts';
import { channelOf, openBetween, quiet, usable } from '../../../harness/endings/endings.ts';
import { mineAbove, mineOnly, statuses } from '../../../harness/mesh/adversity.ts';
import { PeerPair } from '../../../harness/streams/peer-pair.ts';

const NO_SETTINGS = Object.fromEntries(configKeys.flatMap(({ path }) => (path.length > 1 ? [[path[0], {}]] : [])));

describe('a light node', () => {
  it('pays another light node through the one public node that both know', async () => {
    const mesh = await Mesh.create({ seed: 'light route', nodes: ['alice', 'hub', 'bob'] });
    const [alice, hub, bob] = [mesh.named('alice'), mesh.named('hub'), mesh.named('bob')];
    for (const node of [alice, bob]) {
      await makeLight(mesh, node);
      await mesh.outcome(mesh.openChannel(node, hub, 1_000_000n, { pushMsat: 400_000_000n }));
    }
    await quiet(mesh);
    await mesh.mine(7);
    await usable(mesh);
    await mesh.runFor(30_000);
    // A keysend has no route hints, so the route comes from gossip.
    await mesh.outcome(mesh.keysend(alice, bob, 300_000_000n));
    await quiet(mesh);
    expect(statuses(alice)).toEqual(['300000000 succeeded']);
    expect([hub.node.graph.channelCount, alice.node.gossip.store.countOf('chain')]).toEqual([2, 1]);
    expect(mesh.problems).toEqual([]);
  });

  it('refuses a stream channel before the payer locks coins, and gives a paywall no terms', async () => {
    const pair = await PeerPair.create('light payee');
    const { mesh, payer, payee } = pair;
    await makeLight(mesh, payee);
    await quiet(mesh);
    await mesh.outcome(mesh.connect(payer, payee));
    await expect(pair.open()).rejects.toThrow(/a light node accepts no stream channels/);
    expect(payer.node.streams.all()).toEqual([]);
    await expect(pair.ask(payee, 'streamterms', {})).rejects.toThrow(/--chain-backend bitcoind/);
  });

  it("trusts a peer's zero-conf funding for 12 blocks, and then waits for a block to hold it", async () => {
    const mesh = await Mesh.create({ seed: 'light zero-conf', nodes: ['hub', 'light'], trusts: { light: ['hub'] } });
    const [hub, node] = [mesh.named('hub'), mesh.named('light')];
    await makeLight(mesh, node);
    await mesh.outcome(mesh.openChannel(hub, node, 1_000_000n, { isZeroConf: true, announce: false }));
    await usable(mesh);
    for (let blocks = 0; blocks < 11; blocks++) await mineOnly(mesh);
    expect(channelOf(node, hub).isUsable).toBe(true);
    await mineOnly(mesh);
    expect(channelOf(node, hub).isUsable).toBe(false);
    expect(node.node.alarms.list()).toMatchObject([{ code: 'funding_missing' }]);
    await mineAbove(mesh);
    expect([channelOf(node, hub).isUsable, node.node.alarms.list()]).toEqual([true, []]);
  });

  it('asks for a delay of a week unless its owner names one, and a node at its defaults agrees', async () => {
    const policyOf = (name: string, channel = {}) =>
      behaviourOf(configSchema.parse({ ...NO_SETTINGS, channel }), { isLight: name === 'light' }).channelPolicy;
    expect(policyOf('light', { toSelfDelay: 144 }).toSelfDelay).toBe(144);
    const mesh = await Mesh.create({
      seed: 'light delay',
      nodes: ['light', 'hub'],
      policyOf: (name) => ({ ...policyOf(name), minimumDepth: 1 }),
    });
    const [node, hub] = [mesh.named('light'), mesh.named('hub')];
    await openBetween(mesh, node, hub, 1_000_000n, 0n);
    expect(channelOf(hub, node).data).toMatchObject({ local: { toSelfDelay: 144 }, remote: { toSelfDelay: 1_008 } });
  });

  it('shows its backend and its Bitcoin peers', async () => {
    const mesh = await Mesh.create({ seed: 'light info', nodes: ['light'] });
    const node = mesh.named('light');
    const getinfo = () => mesh.outcome(nodeApi(node.node).getinfo({}));
    expect(await getinfo()).toMatchObject({ chainBackend: 'bitcoind' });
    expect(await getinfo()).not.toHaveProperty('bitcoinPeers');
    await makeLight(mesh, node);
    const info = { ...(await getinfo()), version: '1', apiPort: 1 };
    expect(render('getinfo', info)).toMatch(
      /chain backend:? +light node \(p2p\)\nBitcoin peers +10.0.0.1:18444, 10.0.0.2:18444/,
    );
    expect(render('overview', await nodeApi(node.node).overview({}))).toMatch(/Bitcoin peers +2/);
  });
});
