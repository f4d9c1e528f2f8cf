// @module-tag long
import { describe, expect, it } from 'vitest';
import { ELSEWHERE } from '../../../../src/devnet/testing/simulated/splices.ts';
import { pairOf } from '../../../harness/dishonest/splicing.ts';
import { channelOf } from '../../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN, spliceOutTo } from '../../../harness/endings/splices.ts';
import { apiOf, pays } from '../../../harness/opening/trio.ts';

describe('the peer in a channel of 5,030,000 sat', () => {
  it.each([
    ['opened at that size', 5_030_000n],
    ['opened with 30,000 sat and spliced', 30_000n],
  ])('cannot pay away all but 10,000 sat, a fifth of its reserve (%s)', async (_, capacitySat) => {
    const { mesh, owner, peer } = await pairOf('reserve', { capacitySat, pushSat: 0n });
    if (capacitySat < 5_030_000n) {
      await splice(mesh, peer, owner, { ...SPLICE_IN, amountSat: 5_030_000n - capacitySat });
      await lock(mesh, owner, peer);
    }
    // A dishonest peer keeps no reserve of its own accord.
    Object.assign(channelOf(peer, owner).data.remote!, { channelReserveSatoshis: 354n });
    await mesh.outcome(mesh.pay(peer, owner, 5_020_000_000n));
    await mesh.runFor(10_000);
    expect(channelOf(owner, peer).data.toRemoteMsat / 1_000n).toBeGreaterThanOrEqual(50_300n);
  });

  it('can pay down to its reserve after a splice, and keeps its channel when it tries more', async () => {
    const { mesh, owner, peer } = await pairOf('reserve', { capacitySat: 30_000n, pushSat: 0n });
    await splice(mesh, peer, owner, { ...SPLICE_IN, amountSat: 5_000_000n });
    await lock(mesh, owner, peer);
    Object.assign(channelOf(peer, owner).data.remote!, { channelReserveSatoshis: 354n });
    expect(await pays(mesh, peer, owner, 4_979_700_001n)).toBe('failed');
    expect(await pays(mesh, peer, owner, 4_979_700_000n)).toBe('succeeded');
  });
});

it.each([
  ['in', SPLICE_IN],
  ['out', spliceOutTo(ELSEWHERE)],
])('says that it can receive what an honest peer can send after a splice %s', async (_, order) => {
  const { mesh, owner, peer } = await pairOf('kept reserve');
  await splice(mesh, peer, owner, order);
  await lock(mesh, owner, peer);
  const { receivableMsat } = await apiOf(owner).overview({});
  expect(receivableMsat).toBe((await apiOf(peer).overview({})).spendableMsat);
  expect(await pays(mesh, peer, owner, receivableMsat)).toBe('succeeded');
});

describe('an invoice above the limit of a channel that the peer splices', () => {
  it('has a warning, although another channel could receive it', async () => {
    const { mesh, owner, peer } = await pairOf('two channels');
    await mesh.outcome(mesh.openChannel(peer, owner, 2_000_000n, { announce: false }));
    await mesh.runFor(1_000);
    await mesh.mine(3);
    await mesh.runFor(1_000);
    await splice(mesh, peer, owner, SPLICE_IN);
    const warning = async (amountMsat: bigint) =>
      (await mesh.outcome(apiOf(owner).invoice({ amountMsat }))).inboundWarning;
    expect(await warning(250_000_000n)).toBeUndefined();
    expect(await warning(1_000_000_000n)).toMatch(
      /may fail until a splice has enough confirmations.* only 250\u202f000 sat/,
    );
  });
});
