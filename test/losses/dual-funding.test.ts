/** A dishonest opener tries to take or strand what the accepter has added to a dual-funded channel. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { apiOfNode } from '../harness/api/api-of.ts';
import { coldPayments, descriptorOf, RULE } from '../harness/cold/cold-wallet.ts';
import { rewrite, say } from '../harness/dishonest/splicing.ts';
import { channelOf, quiet, tell, usable } from '../harness/endings/endings.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { confirmedSat, restart } from '../harness/losses/attacks.ts';
import {
  contributingPair,
  lostAtTheEnd,
  mineEmpty,
  replaceWithMore,
  WALLET_SAT,
} from '../harness/losses/dual-funding.ts';
import { mineAbove, mineOnly } from '../harness/mesh/adversity.ts';
import { attemptsAt, openDual, reservedAt, restartWith, type DualPair } from '../harness/opening/dual.ts';
import { replace } from '../harness/opening/replaced.ts';
import { pays } from '../harness/opening/trio.ts';

function withholdBroadcasts({ mesh }: DualPair): void {
  for (const { node } of mesh.nodes) node.funding.broadcastDualFunding = () => {};
}

describe('a dual-funded channel', () => {
  it.each([false, true])(
    'has the amount of the confirmed attempt, not of a larger one (after a reorg: %s)',
    async (reorgs) => {
      const pair = await contributingPair('smaller', 100_000n);
      const { mesh, opener, accepter } = pair;
      await openDual(pair, 200_000n);
      await replaceWithMore(pair, 1_800_000n);
      const [small, large] = attemptsAt(accepter, opener);
      if (reorgs) {
        await mineOnly(mesh, [large!]);
        await mineOnly(mesh);
        accepter.crash();
        mesh.chain.reorg(2, [small!]);
        accepter.start();
      } else mesh.chain.mineOnly([small!]);
      await mesh.runFor(2_000);
      await mineEmpty(pair, 3);
      await usable(mesh);
      const { fundingSatoshis, toRemoteMsat } = channelOf(accepter, opener).data;
      expect([fundingSatoshis, toRemoteMsat]).toEqual([300_000n, 200_000_000n]);
    },
  );

  it('is not used on an early channel_ready while it is unconfirmed', async () => {
    const pair = await contributingPair('early', 100_000n);
    const { mesh, opener, accepter } = pair;
    await restartWith(mesh, accepter, { ...accepter.options, zeroConfPeers: [opener.nodeId] });
    await mesh.outcome(mesh.connect(opener, accepter));
    await openDual(pair);
    const secondPerCommitmentPoint = channelOf(opener, accepter).keys.channel.perCommitmentPoint(1);
    say(opener, accepter, { type: 'channel_ready', secondPerCommitmentPoint });
    await mineEmpty(pair, 3);
    expect([channelOf(accepter, opener).isUsable, channelOf(accepter, opener).data.localReady]).toEqual([false, false]);
  });

  it.each([false, true])(
    'pays us back if the peer begins a cooperative close on one attempt and has another mined (zero-fee: %s)',
    async (zeroFee) => {
      const pair = await contributingPair('shutdown', 400_000n, { zeroFee });
      const { mesh, opener, accepter } = pair;
      await openDual(pair);
      const [first] = await replace(pair);
      // The opener's own chart would not shut down yet, so it forgets its attempts.
      Object.assign(channelOf(opener, accepter).data, { openingAttempts: undefined });
      await tell(mesh, opener, accepter, { type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
      await mesh.runFor(5_000);
      opener.crash();
      await mineOnly(mesh, [first!]);
      for (let blocks = 0; blocks < 5; blocks++) await mineAbove(mesh);
      const { channelId: channel } = (await apiOfNode(accepter.node).channels({})).channels[0]!;
      await mesh.outcome(apiOfNode(accepter.node).close({ channel, force: true }));
      expect(await lostAtTheEnd(pair)).toBeLessThan(5_000n);
    },
  );

  it.each([false, true])(
    'pays us back if the peer fails it, and has an early attempt mined after our restart (zero-fee: %s)',
    async (zeroFee) => {
      const pair = await contributingPair('failed', 400_000n, { zeroFee });
      const { mesh, opener, accepter } = pair;
      await openDual(pair);
      const [first] = await replace(pair);
      say(opener, accepter, { type: 'error', data: new Uint8Array() });
      await quiet(mesh);
      opener.crash();
      await restart(mesh, accepter);
      await mineOnly(mesh, [first!]);
      expect(await lostAtTheEnd(pair)).toBeLessThan(5_000n);
    },
  );

  it('is remembered after tx_abort once we have signed', async () => {
    const pair = await contributingPair('abort', 400_000n);
    const { mesh, opener, accepter } = pair;
    withholdBroadcasts(pair);
    opener.loses = (type) => type === 'tx_signatures';
    await openDual(pair, 4_000_000n);
    const [funding] = attemptsAt(opener, accepter);
    say(opener, accepter, { type: 'tx_abort', data: new Uint8Array() });
    await quiet(mesh);
    opener.crash();
    await restart(mesh, accepter, true);
    await mineOnly(mesh, [funding!]);
    await mineEmpty(pair, 3);
    await tell(mesh, accepter, opener, { type: 'forceClose' });
    expect(await lostAtTheEnd(pair)).toBeLessThan(5_000n);
  });

  it('is remembered for more than 2,016 blocks, if our UTXOs never come back', async () => {
    const pair = await contributingPair('forgotten', 400_000n);
    const { mesh, opener, accepter } = pair;
    await openDual(pair);
    const [funding] = attemptsAt(opener, accepter);
    opener.crash();
    await mineEmpty(pair, 2_020);
    await mineOnly(mesh, [funding!]);
    await mineEmpty(pair, 3);
    await tell(mesh, accepter, opener, { type: 'forceClose' });
    expect(await lostAtTheEnd(pair)).toBeLessThan(5_000n);
  });

  it('with a wrong witness of the peer frees our UTXO after 6 blocks', async () => {
    const pair = await contributingPair('witness', 400_000n);
    const { mesh, opener, accepter } = pair;
    opener.node.funding.broadcastDualFunding = () => {};
    rewrite(opener, (message) => {
      if (message.type !== 'tx_signatures') return undefined;
      return {
        ...message,
        witnesses: message.witnesses.map((each) => each.map((byte, at) => (at === 20 ? byte ^ 1 : byte))),
      };
    });
    await openDual(pair, 4_000_000n);
    opener.crash();
    for (let blocks = 0; blocks < 8; blocks++) await mineAbove(mesh);
    expect(WALLET_SAT - confirmedSat(accepter)).toBeLessThan(2_000n);
  });

  it('returns if a reorg removes the transaction that took our UTXOs back', async () => {
    const pair = await contributingPair('back and forth', 400_000n, { zeroFee: true });
    const { mesh, opener, accepter } = pair;
    withholdBroadcasts(pair);
    await openDual(pair);
    const [funding] = attemptsAt(opener, accepter);
    opener.crash();
    for (let blocks = 0; blocks < 10; blocks++) await mineAbove(mesh);
    await restart(mesh, accepter);
    await mesh.reorg(5, [funding!]);
    expect(await lostAtTheEnd(pair)).toBeLessThan(5_000n);
  });

  it('keeps its UTXOs from the payouts to cold storage', async () => {
    const cold = { descriptor: descriptorOf('wpkh'), gapLimit: 20, firstIndex: 0, rule: RULE };
    const pair = await contributingPair('cold', 400_000n);
    const { mesh, opener, accepter } = pair;
    await openDual(pair);
    const [funding] = attemptsAt(opener, accepter);
    await restartWith(mesh, accepter, { ...accepter.options, cold });
    await mineEmpty(pair, 2);
    await mesh.runFor(3_600_000);
    for (let blocks = 0; blocks < 4; blocks++) await mineAbove(mesh);
    expect(coldPayments(mesh)).not.toEqual([]);
    expect(mesh.chain.has(funding!.getHash())).toBe(true);
    expect(confirmedSat(accepter)).toBeGreaterThanOrEqual(10_000n);
  });

  it('does not count a UTXO of ours for the peer', async () => {
    const pair = await contributingPair('our coin', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { wallet, options } = accepter.node;
    const coin = wallet.listUnspent().at(-1)!;
    const prevtx = await mesh.outcome(wallet.parents.find(Buffer.from(coin.txid, 'hex').reverse(), options.chain));
    rewrite(opener, (message) =>
      message.type === 'tx_add_input' ? { ...message, prevtx, prevtxVout: coin.outputIndex } : undefined,
    );
    await expect(openDual(pair)).rejects.toThrow();
    for (let blocks = 0; blocks < 8; blocks++) await mineAbove(mesh);
    await mesh.runFor(31 * 60_000);
    expect([WALLET_SAT - confirmedSat(accepter) < 2_000n, reservedAt(accepter)]).toEqual([true, 0]);
  });

  it('with zero-fee commitments comes back from a backup that was made before its RBF attempt', async () => {
    const pair = await contributingPair('backup', 400_000n, { zeroFee: true });
    const { mesh, opener, accepter } = pair;
    await openDual(pair);
    await mesh.runFor(5_000);
    const backup = accepter.backup!;
    await replace(pair);
    await mesh.mine(3);
    await usable(mesh);
    expect(await pays(mesh, opener, accepter, 100_000_000n)).toBe('succeeded');
    accepter.crash();
    accepter.loseData();
    accepter.recovery = { backup };
    accepter.start();
    await mesh.runFor(120_000);
    expect(await lostAtTheEnd(pair)).toBeLessThan(-95_000n);
  });

  it('punishes the first commitment of an earlier attempt', async () => {
    const pair = await contributingPair('penalty', 400_000n, { zeroFee: true });
    const { mesh, opener, accepter } = pair;
    await openDual(pair);
    const [first] = await replace(pair);
    await mineOnly(mesh, [first!]);
    await mineEmpty(pair, 2);
    await usable(mesh);
    const { commitment } = copyOf(opener, accepter);
    expect(await pays(mesh, opener, accepter, 500_000_000n)).toBe('succeeded');
    opener.crash();
    await mineOnly(mesh, [commitment]);
    expect(await lostAtTheEnd(pair)).toBeLessThan(-990_000n);
  });
});
