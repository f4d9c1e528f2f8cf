import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Traffic } from '../../scripts/bench/splice/traffic.ts';
import { HIGHER_FEERATE_PER_KW, IN_SAT, inChannel, OUT_SAT, spliceFlows } from '../harness/foreign/splice-flows.ts';
import { splicingCoreLightning } from '../harness/foreign/splicing-peers.ts';

spliceFlows(splicingCoreLightning);

const MAX_TRIES = 10;

// Core Lightning may hang up, stall, or lose a settlement until the next connection. So payments may fail here, but none
// may stay in flight, and the balance must be right.
inChannel(splicingCoreLightning, 'a splice with Core Lightning that begins under traffic', 'runnel', (world) => {
  it.each(['runnel', 'foreign'] as const)('is made after some tries, if the side %s begins it', async (side) => {
    const { runnel, peer } = world;
    for (let tries = 0; tries < MAX_TRIES && (await world.chain.mempool()).length === 0; tries++) {
      const traffic = new Traffic(world.payers());
      await traffic.pass(4);
      const begun =
        side === 'runnel' ? runnel.client.spliceOut({ ...world.ref, amountSat: OUT_SAT }) : peer.spliceOut(OUT_SAT);
      await Promise.allSettled([begun]);
      await Promise.all([traffic.stop(), world.linked().then(() => world.reconnect())]);
      await peer.forgetFailures!();
    }
    const splice = await world.broadcast();
    await world.lock(splice, side, -OUT_SAT - splice.feeSat);
  });
});

inChannel(splicingCoreLightning, 'a splice with Core Lightning that meets trouble', 'runnel', (world) => {
  // It hangs up before (-) or after (+) it sends that message. The first case has a channel that was never used.
  it.each(['-WIRE_TX_SIGNATURES', '-WIRE_COMMITMENT_SIGNED', '+WIRE_TX_SIGNATURES'])(
    'is completed on the next connection after %s',
    async (cut) => {
      const file = join(world.folder, 'disconnect');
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
    await world.runnel.client.spliceIn({ ...world.ref, amountSat: IN_SAT });
    const splice = await world.broadcast();
    await expect(world.peer.replace!(OUT_SAT, HIGHER_FEERATE_PER_KW)).rejects.toThrow('Core Lightning refused');
    expect(readFileSync(join(world.folder, 'core-lightning.log'), 'utf8')).toContain('which replaces it itself');
    await world.lock(splice, 'runnel', IN_SAT);
  });
});
