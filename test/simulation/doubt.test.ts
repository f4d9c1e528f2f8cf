/** Kills a forwarding node whose next peer then stays away. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { ownCommitment } from '../../src/api/answers/closing/pending-api.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { played } from '../harness/hostile.ts';

it.each([
  { sat: 100_000, tolerated: [], told: /bob's commitment with dave/ },
  { sat: 8_000, tolerated: ['in doubt'], told: /since an unclean stop, so the node does not force close it/ },
])(
  'decides after a crash whether a forward of $sat sat is worth the risk to its channel',
  async ({ sat, tolerated, told }) => {
    const held = { count: 1, expiry: 15, answer: 'withhold', after: 80 } as const;
    const deeds = [
      { kind: 'forward', from: 'alice', to: 'dave', sat, ...held },
      { kind: 'offline', peer: 'dave' },
      { kind: 'restart' },
    ] as const;
    const circumstances = {
      dishonest: ['dave'],
      coinsSat: [900_000],
      climate: { usualPerKw: 500, floorPercent: 0 },
    } as const;
    const outcome = await played(
      deeds.map((deed) => [0, deed]),
      circumstances,
    );
    expect(outcome.tolerated, outcome.story).toEqual(tolerated);
    expect(outcome.story).toMatch(told);
  },
);

it.each(['peer', 'tower'])('ends the doubt after a crash when the %s agrees', async (witness) => {
  const mesh = await Mesh.create({ seed: 'doubt', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(1_000);
  if (witness === 'tower') {
    const tower = await MeshTower.create(mesh, 'tower', 100);
    await mesh.outcome(alice.node.towers.add({ address: tower.ownAddress, isOwn: true, name: tower.name }));
  }
  await mesh.outcome(mesh.pay(alice, bob, 1_000_000n));
  await mesh.runFor(5_000);
  for (const node of [alice, bob]) node.crash();
  alice.start();
  await mesh.until('alice is up', () => alice.isReady);
  expect(alice.node.unverifiedChannels.stateOf({ index: 0 })).toBe(witness === 'tower' ? 'trusted' : 'unconfirmed');
  bob.start();
  await mesh.runFor(10_000);
  expect(alice.node.unverifiedChannels.stateOf({ index: 0 })).toBe('trusted');
  expect([alice.node.channels.nextIndex > 1_000, mesh.problems]).toEqual([true, []]);
});

/** Alice has 1,000,000 sat in a channel with Bob, who holds her payment. */
async function withHeldPayment(amountMsat: bigint) {
  const mesh = await Mesh.create({ seed: 'held', nodes: ['alice', 'bob'], isStrict: false });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(1_000);
  const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob.node).holdinvoice({ amountMsat }));
  await mesh.outcome(nodeApi(alice.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
  await mesh.runFor(1_000);
  const channel = () => alice.node.channels.get(0)!;
  const expiry = [...channel().htlcs.rows()][0]!.details.cltvExpiry;
  const txid = displayTxid(ownCommitment(channel())!.txid);
  const restart = async (): Promise<void> => {
    alice.crash();
    alice.start();
    await mesh.until('alice is up', () => alice.isReady);
    await mesh.runFor(40_000);
  };
  return {
    mesh,
    alice,
    bob,
    paymentHash,
    restart,
    hasBroadcast: () => alice.broadcasts.has(txid),
    alarms: () => alice.node.alarms.list().map(({ code }) => code),
    async expire(): Promise<void> {
      await mesh.mine(expiry + 3 - mesh.chain.height);
      await mesh.runFor(40_000);
    },
  };
}

it('takes a large payment of its own to the chain after a crash', async () => {
  const { bob, restart, expire, hasBroadcast } = await withHeldPayment(300_000_000n);
  bob.crash();
  await restart();
  await expire();
  expect(hasBroadcast()).toBe(true);
});

it('takes no tower for a witness that has learnt the state from the copy in doubt', async () => {
  const { mesh, alice, bob, paymentHash, restart, expire, hasBroadcast } = await withHeldPayment(1_000_000n);
  const snapshot = alice.copyDatabase();
  await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash }));
  await mesh.runFor(1_000);
  for (const node of [alice, bob]) node.crash();
  alice.database = snapshot;
  await restart();
  const tower = await MeshTower.create(mesh, 'tower', 100);
  await mesh.outcome(alice.node.towers.add({ address: tower.ownAddress, isOwn: true, name: tower.name }));
  await mesh.runFor(5_000);
  await restart();
  await expire();
  expect([hasBroadcast(), alice.node.unverifiedChannels.stateOf({ index: 0 })]).toEqual([false, 'unconfirmed']);
});

it("ends the alarm about a withheld commitment when a block has the peer's", async () => {
  const { mesh, alice, bob, restart, expire, alarms } = await withHeldPayment(1_000_000n);
  bob.crash();
  await restart();
  await expire();
  expect(alarms()).toContain('state_unconfirmed');
  mesh.cut(alice, bob);
  bob.start();
  await mesh.until('bob is up', () => bob.isReady);
  const [channel] = (await mesh.outcome(nodeApi(bob.node).channels({}))).channels;
  await mesh.outcome(nodeApi(bob.node).close({ channel: channel!.channelId, force: true }));
  await mesh.runFor(1_000);
  await mesh.mine(1);
  await mesh.runFor(1_000);
  expect(alice.node.channels.get(0)?.lifecycle).toBe('closing');
  expect(alarms()).not.toContain('state_unconfirmed');
});
