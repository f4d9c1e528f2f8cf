// @module-tag long
import { describe, expect, it } from 'vitest';
import { DEFAULT_PEER_SHARES, MAX_WAIT_MS } from '../../../machines/forwarding/peer-share.ts';
import { forwardsApi } from '../../../src/api/answers/payments/forwards-api.ts';
import { NodeMetrics } from '../../../src/daemon/node-metrics.ts';
import { faultsOf } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { isThorough } from '../../harness/effort.ts';

const NO_LIMITS = { ...DEFAULT_PEER_SHARES, slotsPercent: 100, liquidityPercent: 100 };

/** Mallory and Alice pay through Bob. Carol accepts `slots` HTLCs from him, and Dave is on another channel. */
async function setUp(slots: number, peerShares = DEFAULT_PEER_SHARES) {
  const mesh = await Mesh.create({
    seed: 'jamming',
    nodes: ['mallory', 'alice', 'bob', 'carol', 'dave'],
    policyOf: (name) => (name === 'carol' ? { maxAcceptedHtlcs: slots } : {}),
  });
  const [mallory, alice, bob, carol, dave] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode, MeshNode];
  const restart = async (): Promise<void> => {
    bob.crash();
    bob.start();
    await mesh.runFor(5_000);
  };
  bob.options = { peerShares };
  await restart();
  for (const [from, to, amountSat] of [
    [mallory, bob, 2_500_000n],
    [alice, bob, 1_000_000n],
    [bob, carol, 1_000_000n],
    [bob, dave, 1_000_000n],
  ] as const)
    await mesh.outcome(mesh.openChannel(from, to, amountSat));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(10_000);
  /** Returns how the payments stand after some seconds. A hold invoice of 20 blocks keeps each if `isHeld`. */
  const pay = async (payer: MeshNode, payee: MeshNode, { count = 1, amountMsat = 1_000n, isHeld = false } = {}) => {
    const one = () => mesh.pay(payer, payee, amountMsat, isHeld ? { blocks: 20 } : undefined);
    const hashes = await mesh.outcome(Promise.all(Array.from({ length: count }, one)));
    await mesh.runFor(10_000);
    return hashes.map((hash) => payer.node.payments.getPayment(hash).status);
  };
  const forwards = async (status: 'failed' | 'inFlight') =>
    (await nodeApi(bob.node).forwards({ status, limit: 1_000 })).forwards;
  const states = async () => (await forwards('inFlight')).map(({ state }) => state).sort();
  const alarms = () => bob.node.alarms.list().map(({ code }) => code);
  /** Mines until the hold invoices cancel themselves, which is before any HTLC expires. */
  const end = async (): Promise<void> => {
    await mesh.runFor(60_000);
    await mesh.mine(30);
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
    expect(alarms()).toEqual([]);
  };
  return { mesh, mallory, alice, bob, carol, dave, pay, forwards, states, alarms, restart, end };
}

const times = (count: number, text: string): string[] => Array.from({ length: count }, () => text);

describe.each(isThorough ? [8, 483] : [8])('a channel with %i slots', (slots) => {
  const share = Math.floor(slots / 2);

  it('is filled by held HTLCs without the limits, while other channels carry on', async () => {
    const { mesh, mallory, alice, carol, dave, pay, forwards, states, end } = await setUp(slots, NO_LIMITS);
    await pay(mallory, carol, { count: slots, isHeld: true });
    expect(await states()).toEqual(times(slots, 'offered'));
    // Until they count as held, a forward would wait for one of them to end.
    await mesh.runFor(90_000);
    expect([await pay(alice, carol), await pay(alice, dave)]).toEqual([['failed'], ['succeeded']]);
    const [refused] = await forwards('failed');
    expect([refused?.failureCode, refused?.limit]).toEqual(['temporary_channel_failure', undefined]);
    await end();
  });

  it('keeps half of them for other peers, also after a restart', async () => {
    const { mesh, mallory, alice, bob, carol, pay, forwards, states, alarms, restart, end } = await setUp(slots);
    await pay(mallory, carol, { count: slots, isHeld: true });
    expect(await states()).toEqual([...times(share, 'offered'), ...times(slots - share, 'waiting')]);
    expect([await pay(alice, carol), alarms()]).toEqual([['succeeded'], []]);
    await mesh.runFor(MAX_WAIT_MS);
    expect((await forwards('failed')).at(-1)).toMatchObject({
      failureCode: 'temporary_channel_failure',
      limit: 'slots',
    });
    expect(bob.node.alarms.list()).toMatchObject([
      { code: 'channel_jammed', message: expect.stringMatching(/from mallory .* channel's slots/) },
    ]);
    await mesh.runFor(90_000);
    await restart();
    // Bob refuses Mallory's payment, which then waits for her held ones to end.
    expect([await pay(mallory, carol), await pay(alice, carol)]).toEqual([['inFlight'], ['succeeded']]);
    expect([await states(), alarms()]).toEqual([times(share, 'offered'), ['channel_jammed']]);
    const { text } = await new NodeMetrics().scrape(bob.node);
    expect(text).toContain(`runnel_forwards_held ${share}\n`);
    expect(text).toContain(`runnel_forwards_held_msat ${share * 1_000}\n`);
    expect(text).toMatch(/runnel_forwards_limited_total\{limit="slots"\} [1-9]/);
    await end();
  });

  it('passes a burst of quick payments without a refusal', async () => {
    const { mallory, carol, pay, forwards, end } = await setUp(slots);
    const count = Math.min(5 * slots, 600);
    expect(await pay(mallory, carol, { count })).toEqual(times(count, 'succeeded'));
    expect(await forwards('failed')).toEqual([]);
    await end();
  });
});

describe('the limits by peer', () => {
  it('refuse a peer whose held forwards take most of the liquidity, and no other', async () => {
    const { mesh, mallory, alice, carol, pay, forwards, states, end } = await setUp(483);
    await pay(mallory, carol, { amountMsat: 600_000_000n, isHeld: true });
    await mesh.runFor(90_000);
    expect(await pay(mallory, carol)).toEqual(['succeeded']);
    await pay(mallory, carol, { amountMsat: 200_000_000n, isHeld: true });
    await pay(mallory, carol);
    expect(await states()).toEqual(['offered', 'offered', 'waiting']);
    await mesh.runFor(90_000);
    // Bob refuses Mallory's payment, which then waits for her held ones to end.
    expect([await pay(mallory, carol), await pay(alice, carol)]).toEqual([['inFlight'], ['succeeded']]);
    expect((await forwards('failed'))[0]).toMatchObject({ limit: 'liquidity' });
    await end();
  });

  it.each(['crash', 'failed commit'])('give back the forwards that wait during a %s', async (fault) => {
    const { mesh, mallory, alice, bob, carol, pay, states, restart, end } = await setUp(4);
    await pay(mallory, carol, { count: 4, isHeld: true });
    if (fault === 'crash') await restart();
    else bob.failCommit(1, 'storage_constraint');
    await pay(alice, carol);
    await mesh.runFor(120_000);
    expect(await states()).toEqual(times(2, 'offered'));
    await end();
  });
});

describe('a node that keeps HTLCs', () => {
  it('fails them after their seconds, after its blocks, before their expiry, or when it is told', async () => {
    const { mesh, alice, carol, pay, states, end } = await setUp(483);
    const keep = (terms: object) => mesh.outcome(nodeApi(carol.node).keephtlcs(terms));
    const blocksLeft = (): number => {
      const [htlc] = [...carol.node.channels.all()].flatMap(({ htlcs }) => [...htlcs.rows()]);
      return htlc!.details.cltvExpiry - mesh.chain.height;
    };
    const ends: [object, () => Promise<unknown>][] = [
      [{ seconds: 15 }, async () => {}],
      [{ untilBlocks: 2 }, () => mesh.mine(2)],
      // Within its first minute, the payer would try again at the new height.
      [{}, () => mesh.runFor(60_000).then(() => mesh.mine(blocksLeft() - 6))],
      [{}, async () => expect(await keep({ share: 0 })).toEqual({ numHtlcs: 1, amountMsat: 1_000n })],
    ];
    for (const [terms, then] of ends) {
      await keep(terms);
      expect([await pay(alice, carol), await states()]).toEqual([['inFlight'], ['offered']]);
      await then();
      await mesh.runFor(10_000);
      expect(await states(), JSON.stringify(terms)).toEqual([]);
    }
    await keep({ share: 0.5 });
    expect(new Set(await pay(alice, carol, { count: 12 }))).toEqual(new Set(['inFlight', 'succeeded']));
    await keep({ share: 0 });
    await end();
  });

  it('is refused on another chain than regtest', async () => {
    const node = { options: { chainName: 'main' } } as Parameters<typeof forwardsApi>[0];
    await expect(forwardsApi(node).keephtlcs({})).rejects.toMatchObject({ code: 'regtest_only' });
  });
});
