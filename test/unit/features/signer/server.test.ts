// @module-tag long
import { expect, it } from 'vitest';
import { encodeGreeting, LINK_VERSION } from '../../../../protocols/signer/greeting.ts';
import { batch, frameJoiner, framesOf, reply, request } from '../../../../protocols/signer/messages.ts';
import { MAX_MESSAGE_BYTES, type Request } from '../../../../protocols/signer/messages.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { MeshProcess } from '../../../../src/devnet/testing/simulated/process.ts';
import { seedOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { pairingOf, staticKeyOf } from '../../../../src/features/signer/pairing.ts';
import { Bench } from '../../../harness/signer/bench.ts';

/** Sends messages to a signer, and returns its messages until it disconnects or has sent two. */
async function exchange(bench: Bench, name: string, messages: readonly Uint8Array[]): Promise<Uint8Array[]> {
  const { mesh, signer } = bench;
  await mesh.runFor(100);
  const transport = mesh.world.towers.transport(new MeshProcess({ ended: () => {}, commitFailed: () => {} }));
  const address = { ...signer.address, publicKey: pairingOf(seedOf('victim'), 'regtest', '').signerId };
  const key = staticKeyOf(pairingOf(seedOf(name), 'regtest', '').nodeKey);
  const [join, heard] = [frameJoiner(), [] as Uint8Array[]];
  return mesh.outcome(
    new Promise((resolve) => {
      void transport.dial(address, key, new AbortController().signal, (connection) => {
        mesh.clock.setTimer(0, () => connection.send(messages.flatMap(framesOf)));
        return {
          onMessage: (frame) => void (heard.push(join(frame)!) === 2 && resolve(heard)),
          onEnd: () => resolve(heard),
        };
      });
    }),
  );
}

const HELLO = encode(batch, [{ type: 'channels' }]);

it("answers its node, but refuses it the owner's requests", async () => {
  const requests: Request[] = [
    { type: 'channels' },
    { type: 'report' },
    { type: 'lockOut' },
    { type: 'approve', kind: 'payment', subject: new Uint8Array(32), amountMsat: 1n },
    { type: 'log', kind: undefined, beforeId: undefined, limit: 1 },
  ];
  const bench = await Bench.start();
  const [, answer] = await exchange(bench, 'victim', [encodeGreeting(), encode(batch, requests)]);
  const verdicts = decode(reply, answer!).answers?.map((each) => (each.type === 'refused' ? each.rule : each.type));
  expect(verdicts).toEqual(['done', 'owner_only', 'owner_only', 'owner_only', 'owner_only']);
});

it('disconnects any other key', async () => {
  expect(await exchange(await Bench.start(), 'stranger', [encodeGreeting(), HELLO])).toEqual([]);
});

it.each([
  ['the node', HELLO],
  ['the signer', encodeGreeting(false, LINK_VERSION + 1)],
])('serves no node of another version, and says that %s needs an upgrade', async (older, first) => {
  const bench = await Bench.start();
  expect(await exchange(bench, 'victim', [first, HELLO])).toEqual([encodeGreeting()]);
  expect(bench.signer.signer.alarms.list()).toMatchObject([{ message: expect.stringContaining(`restart ${older}`) }]);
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
