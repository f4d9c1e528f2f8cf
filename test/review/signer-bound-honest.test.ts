// @module-tag long
/** An honest node keeps its channels, whatever its signer refuses. */
import { describe, expect, it } from 'vitest';
import { channelOf, mine, quiet, tell } from '../harness/endings/endings.ts';
import { signerLine } from '../harness/signer/line.ts';

describe("a peer's feerate that was within the signer's cap", () => {
  it('does not block the channel, if the link is down for 40 blocks and the fees fall meanwhile', async () => {
    const { mesh, alice, bob, signer } = await signerLine({}, { isStrict: false });
    mesh.chain.estimator = () => 10_000;
    await mine(mesh);
    await mesh.runFor(6_000);
    const { towers } = mesh.world;
    towers.alter = () => undefined;
    await tell(mesh, alice, bob, { type: 'setFeerate', feeratePerKw: 10_000 });
    await quiet(mesh);
    mesh.chain.estimator = () => 1_000;
    for (let blocks = 0; blocks < 40; blocks++) await mine(mesh);
    towers.alter = (message) => message;
    await mesh.runFor(120_000);
    await mine(mesh);

    expect(signer.signer.alarms.list().map(({ message }) => message)).toEqual([]);
    expect(channelOf(alice, bob).value.remoteCommitment).toBe('signed');
  });
});
