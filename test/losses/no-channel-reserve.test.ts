/** An opener that asks for no channel reserve gains nothing by that. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { rewrite, say } from '../harness/dishonest/splicing.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, quiet } from '../harness/endings/endings.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { meshOf, withCoins } from '../harness/losses/attacks.ts';
import { mineOnly, mineUntil, type Trial } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

describe('a channel whose opener asks no reserve', () => {
  async function noReserve(zeroFee: boolean, capacitySat = 1_000_000n) {
    const mesh = await meshOf('no reserve', ['opener', 'accepter'], { zeroFee });
    const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
    rewrite(opener, (message) =>
      message.type === 'open_channel' ? { ...message, channelReserveSatoshis: 0n } : undefined,
    );
    await openBetween(mesh, opener, accepter, capacitySat, 0n);
    Object.assign(channelOf(opener, accepter).data.local, { channelReserveSatoshis: 0n });
    return { mesh, opener, accepter };
  }

  it("refuses a feerate that would leave the commitment without the opener's output", async () => {
    const { mesh, opener, accepter } = await noReserve(false, 20_000n);
    expect(await pays(mesh, opener, accepter, 5_000_000n)).toBe('succeeded');
    say(opener, accepter, { type: 'update_fee', feeratePerKw: 12_500 });
    await quiet(mesh);
    expect(channelOf(accepter, opener).data.feeUpdates).toEqual([]);
  });

  it('zero-fee: punishes the opener after we have spent all, and have no UTXOs', async () => {
    const { mesh, opener, accepter } = await noReserve(true);
    await withCoins(mesh, accepter, []);
    const { commitment } = copyOf(opener, accepter);
    expect([
      await pays(mesh, opener, accepter, 100_000_000n),
      await pays(mesh, accepter, opener, 100_000_000n),
    ]).toEqual(['succeeded', 'succeeded']);
    opener.crash();
    await mineOnly(mesh, [commitment]);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(walletSat(accepter)).toBeGreaterThan(995_000n);
  });

  it('zero-fee: takes back an HTLC of our whole balance', async () => {
    const { mesh, opener, accepter } = await noReserve(true);
    expect(await pays(mesh, opener, accepter, 100_000_000n)).toBe('succeeded');
    const before = walletSat(accepter);
    const pair = { mesh, opener, accepter } as Trial;
    await hold(pair, accepter, new Holder(opener), 100_000_000n);
    opener.crash();
    await mesh.mine(expiryOf(accepter, opener) - mesh.chain.height);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(walletSat(accepter) - before).toBeGreaterThan(97_000n);
  });

  it('does not let the opener go below its own reserve', async () => {
    const { mesh, opener, accepter } = await noReserve(true);
    Object.assign(channelOf(opener, accepter).data.remote!, { channelReserveSatoshis: 0n });
    await mesh.outcome(mesh.pay(opener, accepter, 995_000_000n));
    await mesh.runFor(5_000);
    expect(channelOf(accepter, opener).data.toLocalMsat).toBe(0n);
  });
});
