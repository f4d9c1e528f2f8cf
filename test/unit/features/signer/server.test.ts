// @module-tag long
import { expect, it } from 'vitest';
import { batch, frameJoiner, framesOf, reply, request } from '../../../../protocols/signer/messages.ts';
import { MAX_MESSAGE_BYTES, type Answer, type Request } from '../../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { MeshProcess } from '../../../../src/devnet/testing/simulated/process.ts';
import { seedOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { pairingOf, staticKeyOf } from '../../../../src/features/signer/pairing.ts';
import { Bench } from '../../../harness/signer/bench.ts';

/** Returns the answers, or undefined if the signer disconnects. */
async function askAs(name: string, requests: readonly Request[]): Promise<readonly Answer[] | undefined> {
  const { mesh, signer } = await Bench.start();
  await mesh.runFor(100);
  const transport = mesh.world.towers.transport(new MeshProcess({ ended: () => {}, commitFailed: () => {} }));
  const address = { ...signer.address, publicKey: pairingOf(seedOf('victim'), 'regtest', '').signerId };
  const key = staticKeyOf(pairingOf(seedOf(name), 'regtest', '').nodeKey);
  const join = frameJoiner();
  return mesh.outcome(
    new Promise((resolve) => {
      void transport.dial(address, key, new AbortController().signal, (connection) => {
        mesh.clock.setTimer(0, () => connection.send(framesOf(encode(batch, requests))));
        return { onMessage: (frame) => resolve(decode(reply, join(frame)!).answers), onEnd: () => resolve(undefined) };
      });
    }),
  );
}

it('answers its node, but keeps the report for the owner', async () => {
  const answers = await askAs('victim', [{ type: 'channels' }, { type: 'report' }]);
  expect(answers).toMatchObject([{ type: 'done' }, { type: 'refused', rule: 'owner_only' }]);
});

it('disconnects any other key', async () => {
  expect(await askAs('stranger', [{ type: 'channels' }])).toBeUndefined();
});

it('joins the frames of the largest message, and refuses a larger one', () => {
  const message = new Seeded('frames').bytes(MAX_MESSAGE_BYTES);
  expect(framesOf(message).map(frameJoiner()).at(-1)?.length).toBe(MAX_MESSAGE_BYTES);
  expect(() => framesOf(new Uint8Array(2 * MAX_MESSAGE_BYTES)).map(frameJoiner())).toThrow(WireError);
});

it('decodes random bytes as a request, or throws WireError', () => {
  const random = new Seeded('requests');
  const outcomes = new Set<string>();
  for (let count = 0; count < 5_000; count++) {
    const bytes = random.bytes(random.pick([1, 5, 12, 45, 400])).map((byte) => (random.chance(60) ? byte % 14 : byte));
    try {
      outcomes.add(decode(request, bytes).type);
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  }
  expect(outcomes.size).toBeGreaterThan(3);
});
