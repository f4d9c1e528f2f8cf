/** A peer can keep a splice out of the blocks, so a splice in leaves the confirmed coins that other channels' HTLCs need. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { nameOf } from '../../../../src/lightning/chain/onchain-resolver.ts';
import { channelOf, settled } from '../../../harness/endings/endings.ts';
import { line, openLine, withFewCoins } from '../../../harness/endings/forwarding-line.ts';
import { splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { apiOf } from '../../../harness/opening/trio.ts';

describe('a splice in, while a forward of other channels is in flight', () => {
  it("may take the wallet's only coin when that forward has ended, and not before", async () => {
    const { mesh, forwarder, payer, other, holder, hash } = await line(
      'one coin',
      500_000_000n,
      withFewCoins(400_000n),
    );
    await expect(splice(mesh, forwarder, other, SPLICE_IN)).rejects.toThrow('the HTLCs in flight may need');
    expect(forwarder.node.wallet.reservations()).toEqual([]);
    await holder.answer(mesh, hash);
    await settled(mesh, forwarder, payer);
    await splice(mesh, forwarder, other, SPLICE_IN);
    expect(channelOf(forwarder, other).data.splices).toHaveLength(1);
  });

  it('leaves a confirmed coin if the owner asks for all', async () => {
    const { mesh, forwarder, other } = await line('all', 500_000_000n, withFewCoins(400_000n, 50_000n));
    const channel = nameOf(channelOf(forwarder, other));
    const { amountSat } = await mesh.outcome(apiOf(forwarder).spliceIn({ channel, all: true, feeratePerKw: 1_000 }));
    expect(amountSat).toBeGreaterThan(350_000n);
    expect(forwarder.node.wallet.availableForFeesSat()).toBe(50_000n);
  });

  it('takes its freed coins back only when that forward has ended', async () => {
    const { mesh, payer, forwarder, payee, other, holder } = await openLine('freed', withFewCoins(400_000n));
    const { splicer, wallet } = forwarder.node;
    other.loses = (type) => type === 'tx_signatures';
    splicer.splice(channelOf(forwarder, other), SPLICE_IN).catch(() => {});
    await mesh.runFor(31 * 60_000);
    const hash = await mesh.outcome(mesh.pay(payer, payee, 500_000_000n));
    await mesh.until('the HTLC stands', () => holder.holds(hash));
    other.loses = () => false;
    await mesh.runFor(5 * 60_000);
    expect(wallet.availableForFeesSat()).toBe(400_000n);
    await holder.answer(mesh, hash);
    await mesh.runFor(5 * 60_000);
    expect([channelOf(forwarder, other).value.funding, wallet.availableForFeesSat()]).toEqual(['pending', 0n]);
  });
});
