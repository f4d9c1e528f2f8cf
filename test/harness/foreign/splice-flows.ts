/** Every node that splices goes through these flows with Runnel, in one channel after the other. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../chain/bitcoind.ts';
import { eventually } from './eventually.ts';
import type { Side } from './foreign-world.ts';
import { balancedBooks, TIMEOUT_MS } from './liquidity.ts';
import { SpliceWorld } from './splice-world.ts';
import type { SplicingProgram } from './splicing-peers.ts';

export const IN_SAT = 300_000n;
export const OUT_SAT = 100_000n;
export const HIGHER_FEERATE_PER_KW = 3_000;

/** Runs tests on one channel, each from where the last one ended. */
export function inChannel(
  program: SplicingProgram,
  title: string,
  opener: Side,
  tests: (world: SpliceWorld) => void,
): void {
  describe.skipIf(!program.isInstalled || bitcoind === undefined)(title, { timeout: TIMEOUT_MS }, () => {
    const world = new SpliceWorld();
    beforeAll(() => world.start(program, opener), TIMEOUT_MS);
    afterAll(() => world.stop(), TIMEOUT_MS);
    tests(world);
  });
}

export function spliceFlows(program: SplicingProgram): void {
  for (const opener of ['runnel', 'foreign'] as const) {
    const title = `in a channel that ${opener === 'runnel' ? 'Runnel' : program.name} has opened`;
    inChannel(program, title, opener, (world) => {
      ownSplices(world, program);
      peersSplices(world, program);
      if (opener === 'runnel') declined(world, program);
      interruptions(world);
      closing(world, opener);
    });
  }
}

function ownSplices(world: SpliceWorld, { replaces, blocksBetweenAttempts = 0 }: SplicingProgram): void {
  const hasReplacements = replaces !== undefined;

  it('Runnel splices in', async () => {
    const splice = await world.negotiate(() => world.runnel.client.spliceIn({ ...world.ref, amountSat: IN_SAT }));
    await world.lock(splice, 'runnel', IN_SAT);
  });

  it(`Runnel splices out, and ${hasReplacements ? 'replaces' : 'refuses to replace'} that`, async () => {
    const { client } = world.runnel;
    const address = await world.peer.newAddress();
    let last = await world.negotiate(() => client.spliceOut({ ...world.ref, amountSat: OUT_SAT, address }));
    const bump = () => client.bumpfee({ txid: last.txid, feeratePerKw: HIGHER_FEERATE_PER_KW });
    if (blocksBetweenAttempts > 0) {
      await expect(bump()).rejects.toThrow('the peer declined');
      await world.mineEmpty(blocksBetweenAttempts);
    }
    if (hasReplacements) last = await world.negotiate(bump, last);
    else await expect(bump()).rejects.toThrow('seems to run LDK');
    const paid = { value: Number(OUT_SAT) / 1e8, scriptPubKey: expect.objectContaining({ address }) };
    expect(await world.chain.rpc.call('getrawtransaction', [last.txid, true])).toMatchObject({
      vout: expect.arrayContaining([expect.objectContaining(paid)]),
    });
    await world.lock(last, 'runnel', -OUT_SAT - last.feeSat);
  });
}

function peersSplices(world: SpliceWorld, { name, replaces }: SplicingProgram): void {
  for (const [direction, amountSat] of [
    ['in', IN_SAT],
    ['out', OUT_SAT],
  ] as const) {
    it(`${name} splices ${direction}${replaces === direction ? ', and replaces that' : ''}`, async () => {
      const { peer } = world;
      let last = await world.negotiate(() =>
        direction === 'in' ? peer.spliceIn(amountSat) : peer.spliceOut(amountSat),
      );
      if (replaces === direction)
        last = await world.negotiate(() => peer.replace!(amountSat, HIGHER_FEERATE_PER_KW), last);
      await world.lock(last, 'foreign', direction === 'in' ? amountSat : -amountSat - last.feeSat);
    });
  }
}

function declined(world: SpliceWorld, { name }: SplicingProgram): void {
  it(`Runnel declines a splice of ${name} while a large HTLC is held, and takes the next one`, async () => {
    const { peer } = world;
    const { client } = world.runnel;
    const { invoice, paymentHash } = await client.holdinvoice({ amountMsat: 260_000_000n });
    const payment = peer.pay(invoice);
    await eventually(async () => expect((await client.invoices({ status: 'accepted' })).invoices).toHaveLength(1));
    const { total: from } = await client.journal({ ...world.ref, limit: 1 });
    // One peer reports the refusal, and another only begins the splice.
    await peer.spliceOut(OUT_SAT).catch(() => {});
    await eventually(async () => {
      const { entries } = await client.journal({ ...world.ref, from });
      expect(entries).toContainEqual(expect.objectContaining({ event: 'abortSplice' }));
    });
    await client.cancelinvoice({ paymentHash });
    expect(await payment).toBeDefined();
    await world.linked();
    expect(await world.chain.mempool()).toEqual([]);
    const splice = await world.negotiate(() => peer.spliceIn(IN_SAT));
    await world.lock(splice, 'foreign', IN_SAT);
  });
}

function interruptions(world: SpliceWorld): void {
  it('a pending splice outlasts a lost connection and a crash of either side', async () => {
    const { runnel, peer } = world;
    const splice = await world.negotiate(() => runnel.client.spliceIn({ ...world.ref, amountSat: IN_SAT }));
    for (const interrupt of [
      () => runnel.client.disconnect({ nodeId: peer.contact.nodeId, force: true }),
      () => runnel.kill().then(() => runnel.restart()),
      () => peer.restart(),
    ]) {
      await world.payBothWays();
      await interrupt();
      await world.linked();
    }
    await world.lock(splice, 'runnel', IN_SAT);
  });

  it('a splice that gets deep while Runnel is down is locked and announced on the next connection', async () => {
    const { runnel, peer, chain } = world;
    const splice = await world.negotiate(() => peer.spliceIn(IN_SAT));
    await world.payBothWays();
    await runnel.kill();
    await chain.mine(8);
    await peer.reach(await chain.height());
    await runnel.restart();
    await world.mine(1);
    await world.linked();
    await world.lock(splice, 'foreign', IN_SAT);
  });
}

function closing(world: SpliceWorld, closer: Side): void {
  const title = closer === 'runnel' ? "Runnel's close waits for a pending splice" : 'the peer closes the channel';
  it(`${title}, and the books balance`, async () => {
    const { client } = world.runnel;
    if (closer === 'runnel') {
      const { txid } = await world.negotiate(() => client.spliceOut({ ...world.ref, amountSat: OUT_SAT }));
      await client.close(world.ref);
      await world.mine(1);
      expect(await world.chain.mempool()).toEqual([]);
      await world.mine(7);
      await eventually(async () => expect((await world.channel()).fundingOutpoint).toContain(txid));
    } else await world.peer.close();
    await world.broadcast();
    await world.mine(8);
    await eventually(async () => {
      expect(await world.channel()).toMatchObject({
        state: expect.stringMatching(/^clos/),
        closing: { kind: 'mutual' },
      });
      expect(await world.peer.channel()).toBeUndefined();
    });
    await balancedBooks(client);
  });
}
