import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { channelOf } from '../../../harness/endings/endings.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

describe('a fee estimate', () => {
  it('is what is then paid, and leaves no trace', async () => {
    const mesh = await Mesh.create({ seed: 'estimates', nodes: ['alice', 'bob', 'carol'] });
    const [alice, bob, carol] = [mesh.named('alice'), mesh.named('bob'), mesh.named('carol')];
    const api = nodeApi(alice.node);
    const feeOf = (txid: string): bigint => {
      const paid = alice.node.wallet.listTransactions().find((each) => each.txid === txid);
      return paid?.feeSat ?? 0n;
    };
    const before = [alice.node.wallet.balance(), alice.node.wallet.reservations()];
    const estimated = async (input: Parameters<typeof api.estimatefee>[0]) => {
      const answer = await mesh.outcome(api.estimatefee(input));
      return answer;
    };

    const asked = { address: ADDRESS, amountSat: 50_000n, feeratePerKw: 1_000_000 };
    const withdrawal = await estimated({ action: 'withdraw', ...asked });
    const opening = { amountSat: 600_000n, feeratePerKw: 2_000 };
    const two = await estimated({ action: 'open', numChannels: 2, ...opening });
    expect([alice.node.wallet.balance(), alice.node.wallet.reservations()]).toEqual(before);
    expect(withdrawal).toEqual({ feeSat: 562_000n, amountSat: 50_000n });
    const sent = await mesh.outcome(api.withdraw(asked));
    expect([sent.feeSat, sent.amountSat]).toEqual([withdrawal.feeSat, withdrawal.amountSat]);

    // The withdrawal is replaced: its whole new fee counts.
    const bump = { txid: sent.txid, feeratePerKw: 1_200_000 };
    const raise = await estimated({ action: 'bumpfee', ...bump, txid: sent.txid.slice(0, 12) });
    const raised = await mesh.outcome(api.bumpfee(bump));
    expect(raise).toEqual({ feeSat: raised.feeSat, amountSat: 50_000n });

    for (const peer of [bob, carol]) await mesh.outcome(mesh.connect(alice, peer));
    await mesh.outcome(api.connect({ nodeId: bob.nodeId }));
    const channels = [bob, carol].map(({ nodeId }) => ({ nodeId, amountSat: 300_000n }));
    const twice = [...channels, { nodeId: bob.nodeId.slice(0, 12), amountSat: 300_000n }];
    await expect(api.openmany({ channels: twice })).rejects.toMatchObject({ code: 'peer_named_twice' });
    const { fundingTxid, channels: opened } = await mesh.outcome(api.openmany({ channels, feeratePerKw: 2_000 }));
    expect(two).toEqual({ feeSat: feeOf(fundingTxid), amountSat: 600_000n });
    expect(opened.map(({ nodeId, channelId, fundingOutpoint }) => [nodeId, channelId, fundingOutpoint])).toEqual(
      [bob, carol].map((peer) => {
        const { data } = channelOf(alice, peer);
        return [peer.nodeId, hexOf(channelIdOf(data)), `${fundingTxid}:${data.funding?.outputIndex}`];
      }),
    );

    await mesh.settle();
    const [{ channelId: channel } = { channelId: '' }] = opened;
    const closing = { channel, feeratePerKw: 20_000 };
    const close = await estimated({ action: 'close', ...closing });
    expect(close.amountSat).toBe(300_000n);
    await mesh.outcome(api.close(closing));
    await mesh.until('both signed', () => channelOf(alice, bob).waitingClose !== undefined);
    expect(channelOf(alice, bob).waitingClose?.feeSat).toBe(close.feeSat);

    // Carol did not open the channel and has no balance: a mutual close costs her nothing, her commitment neither.
    const theirs = nodeApi(carol.node);
    const other = { channel: opened[1]?.channelId ?? '' };
    for (const force of [true, false])
      expect(await mesh.outcome(theirs.estimatefee({ action: 'close', ...other, force }))).toMatchObject({
        feeSat: 0n,
      });

    // The child of a commitment may cost up to all that the channel holds.
    const { closingTxid = '' } = await mesh.outcome(api.close({ ...other, force: true }));
    await mesh.runFor(5_000);
    const child = await estimated({ action: 'bumpfee', txid: closingTxid, feeratePerKw: 100_000 });
    const made = await mesh.outcome(api.bumpfee({ txid: closingTxid, feeratePerKw: 100_000 }));
    expect(child.feeSat).toBe(made.feeSat);
    expect(child.amountSat).toBeGreaterThan(295_000n);
    expect(Transaction.fromHex(made.rawTransaction).ins.length).toBeGreaterThan(1);
  });
});
