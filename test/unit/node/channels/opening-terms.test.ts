// @module-tag long
import { describe, expect, it } from 'vitest';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { renderPendingBody } from '../../../../src/cli/render/pending.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { apiOf, channelWith, gatherTrio, pays } from '../../../harness/opening/trio.ts';

const LARGE = { maxFundingSatoshis: 1_000_000_000n };

describe('a large channel', () => {
  it('waits for six blocks, and carries more than 2^24 sat at once, also where only a hint tells of it', async () => {
    const more = { trusts: {}, coinSat: 200_000_000n, policyOf: () => LARGE };
    const { mesh, alice, bob, carol } = await gatherTrio('large', more);
    await mesh.outcome(mesh.openChannel(bob, alice, 150_000_000n, { announce: false }));
    await mesh.runFor(1_000);
    await mesh.mine(5);
    await mesh.runFor(1_000);
    expect(channelWith(alice, bob).lifecycle).toBe('confirming');
    await mesh.mine(1);
    await mesh.runFor(1_000);
    const { policies } = await apiOf(bob).channel({ channel: carol.nodeId });
    expect(policies.remote?.htlcMaximumMsat).toBe(200_000_000_000n);
    expect(await pays(mesh, carol, alice, 100_000_000_001n)).toBe('succeeded');
    expect(await pays(mesh, alice, carol, 2n ** 32n + 1n)).toBe('succeeded');
    expect(channelWith(alice, bob).data.toLocalMsat).toBeGreaterThan(95_000_000_000n);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it("is refused with our setting, the peer's missing feature or the peer's limit as the reason", async () => {
    const limits: Record<string, object> = { alice: LARGE, carol: { maxFundingSatoshis: 20_000_000n } };
    const { mesh, alice, bob, carol } = await gatherTrio('refused', { policyOf: (name) => limits[name] ?? {} });
    const offers = [alice, carol].map(({ nodeId }) => bob.node.peers.features(nodeId));
    expect(
      [...offers, alice.node.peers.features(bob.nodeId)].map((each) =>
        hasFeature(each, 'option_support_large_channel'),
      ),
    ).toEqual([true, true, false]);
    await expect(mesh.outcome(mesh.openChannel(bob, alice, 2n ** 24n))).rejects.toThrow(
      'this node sets this limit by channel.max_funding_sat',
    );
    await expect(mesh.outcome(mesh.openChannel(alice, bob, 2n ** 24n))).rejects.toThrow(
      'the peer does not offer option_support_large_channel',
    );
    await expect(mesh.outcome(mesh.openChannel(alice, carol, 20_000_001n))).rejects.toThrow(
      'the accepter sets this limit by channel.max_funding_sat',
    );
  });
});

describe('a promised address', () => {
  it('gets the balance, and no other may be named; the views count the money as gone from the wallet', async () => {
    const { mesh, alice, bob, carol } = await gatherTrio('promise', { trusts: {} });
    const [closeTo, other] = [carol, alice].map(({ node }) => node.wallet.newAddress().address) as [string, string];
    const { channelId: channel } = await mesh.outcome(
      apiOf(alice).open({ nodeId: bob.nodeId, amountSat: 1_000_000n, closeTo }),
    );
    await mesh.settle();
    expect((await apiOf(alice).channel({ channel })).closeTo).toEqual({ local: closeTo });
    expect((await apiOf(bob).channel({ channel })).closeTo).toEqual({ remote: closeTo });
    await expect(async () => apiOf(alice).close({ channel, address: other })).rejects.toMatchObject({
      code: 'close_address_promised',
      message: expect.stringContaining(closeTo),
    });

    const wallets = () => [alice, carol].map(({ node }) => node.wallet.balance().confirmedSat) as [bigint, bigint];
    const before = wallets();
    await mesh.outcome(apiOf(alice).close({ channel, address: closeTo }));
    await mesh.settle();
    const paidSat = wallets()[1] - before[1];
    expect([wallets()[0], paidSat > 990_000n]).toEqual([before[0], true]);
    expect(await apiOf(alice).channel({ channel })).toMatchObject({
      state: 'closed',
      pending: { totals: { recoveredSat: paidSat, limboSat: 0n, lostSat: 0n, feesSat: 1_000_000n - paidSat } },
    });
    const { pending } = await apiOf(alice).channel({ channel });
    expect(renderPendingBody(pending!)).toMatch(
      new RegExp(`back in the wallet +0 sat\\npaid to another wallet +[\\d\u202f]+ sat\\n`),
    );
    expect((await apiOf(alice).balance({})).channels).toMatchObject({ localMsat: 0n, closingMsat: 0n });
    const { transactions } = await apiOf(alice).transactions({});
    expect(transactions.reduce((sum, { inSat, outSat }) => sum + inSat - outSat, 0n)).toBe(before[0]);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it('must be a segwit address of this network', async () => {
    const { alice, bob } = await gatherTrio('older kind');
    const open = (closeTo: string) => apiOf(alice).open({ nodeId: bob.nodeId, amountSat: 100_000n, closeTo });
    await expect(open('mipcBbFg9gMiCh81Kj8tqqdgoZub1ZJRfn')).rejects.toThrow('expected a segwit address');
    await expect(open('bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4')).rejects.toThrow(
      'expected an address of this network',
    );
  });
});
