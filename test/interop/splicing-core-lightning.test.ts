import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Traffic } from '../../scripts/bench/splice/traffic.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import { HIGHER_FEERATE_PER_KW, IN_SAT, inChannel, OUT_SAT, spliceFlows } from '../harness/foreign/splice-flows.ts';
import { splicingCoreLightning } from '../harness/foreign/splicing-peers.ts';

spliceFlows(splicingCoreLightning);

const MAX_TRIES = 10;

// Core Lightning fails those of its own payments that meet the pause. None of Runnel's may fail, none of either side may
// stay in flight, and the balances must be right.
inChannel(splicingCoreLightning, 'a splice with Core Lightning that meets payments', 'runnel', (world) => {
  async function underTraffic(act: () => Promise<unknown>): Promise<void> {
    const [ours, theirs] = [new Traffic(world.payers(['runnel'])), new Traffic(world.payers(['foreign']))];
    try {
      await Promise.all([ours.pass(4), theirs.pass(4)]);
      await act();
      await ours.pass(8);
    } finally {
      await Promise.all([ours.stop(), theirs.stop()]);
    }
    expect(ours.failures).toEqual([]);
    await world.peer.forgetFailures!();
  }

  it('leaves the channel sound if Core Lightning pays during the pause, and again after it', async () => {
    const { peer, runnel } = world;
    const { invoice } = await runnel.client.invoice({ amountMsat: 3_000_000n });
    let outcome: Promise<string | undefined> | undefined;
    await peer.spliceOutSlowly!(OUT_SAT, HIGHER_FEERATE_PER_KW, async () => {
      outcome = peer.pay(invoice);
      await eventually(async () => expect(await peer.numPending!()).toBe(1));
    });
    expect(await outcome).toContain('TEMPORARY_CHANNEL_FAILURE');
    expect(readFileSync(join(world.site.folder, 'core-lightning.log'), 'utf8')).not.toContain('too slow');
    await world.linked();
    await peer.forgetFailures!();
    const splice = await world.broadcast();
    await world.lock(splice, 'foreign', -OUT_SAT - splice.feeSat);
  });

  // An update of Core Lightning may cross Runnel's stfu, and then it hangs up.
  it('is made within some tries if Runnel begins it', async () => {
    for (let tries = 0; tries < MAX_TRIES && (await world.chain.mempool()).length === 0; tries++) {
      await underTraffic(() =>
        world.runnel.client
          .spliceOut({ ...world.ref, amountSat: OUT_SAT })
          .catch((error: Error) => expect(error.message).toContain('the connection to the peer ended')),
      );
    }
    const splice = await world.broadcast();
    await world.lock(splice, 'runnel', -OUT_SAT - splice.feeSat);
  });

  // An update of Runnel often crosses its stfu. Its command never returns then, and it makes no splice.
  it("fails no payment of Runnel's if Core Lightning begins it", async () => {
    const numPauses = (): number =>
      readFileSync(join(world.site.folder, 'core-lightning.log'), 'utf8').split('peer_out WIRE_STFU').length;
    const before = numPauses();
    await underTraffic(async () => {
      world.peer.spliceOut(OUT_SAT).catch(() => {});
      await eventually(async () => expect(numPauses()).toBeGreaterThan(before));
    });
    await world.payBothWays();
  });
});

inChannel(splicingCoreLightning, 'a splice with Core Lightning that meets trouble', 'runnel', (world) => {
  // It hangs up before (-) or after (+) it sends that message. The first case has a channel that was never used.
  it.each(['-WIRE_TX_SIGNATURES', '-WIRE_COMMITMENT_SIGNED', '+WIRE_TX_SIGNATURES'])(
    'is completed on the next connection after %s',
    async (cut) => {
      const file = join(world.site.folder, 'disconnect');
      writeFileSync(file, `${cut}\n`);
      await world.peer.restart([`--dev-disconnect=${file}`]);
      await world.linked();
      await world.runnel.client.spliceIn({ ...world.ref, amountSat: IN_SAT });
      const splice = await world.broadcast();
      await world.linked();
      await world.lock(splice, 'runnel', IN_SAT);
    },
  );

  it("stays when Runnel declines the peer's replacement", async () => {
    const splice = await world.negotiate(() => world.runnel.client.spliceIn({ ...world.ref, amountSat: IN_SAT }));
    await expect(world.peer.replace!(OUT_SAT, HIGHER_FEERATE_PER_KW)).rejects.toThrow('Core Lightning refused');
    expect(readFileSync(join(world.site.folder, 'core-lightning.log'), 'utf8')).toContain('which replaces it itself');
    await world.linked();
    await world.lock(splice, 'runnel', IN_SAT);
  });
});
