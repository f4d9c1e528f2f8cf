/** A line of three nodes, in whose middle a test attaches hooks. */
import { sha256 } from '../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { startMesh } from '../../src/devnet/testing/testing.ts';

export const PREIMAGE = '07'.repeat(32);
/** No node has this key, and bob has no such channel. Only a hook can settle a payment to it. */
export const GHOST = {
  nodeId: '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798',
  shortChannelId: '1x1x1',
};

export async function ownMesh(bob: object = {}) {
  const mesh = await startMesh({
    nodes: ['alice', { name: 'bob', ...bob }, 'carol'],
    channels: [
      ['alice', 'bob', 1_000_000n],
      ['carol', 'bob', 1_000_000n],
    ],
  });
  const shortChannelId = (await mesh.alice.channels()).channels[0]!.shortChannelId!;
  const { blockHeight } = await mesh.alice.getinfo();
  return {
    mesh,
    payCarol: (amountMsat = 50_000_000n) =>
      mesh.alice.keysend({ nodeId: mesh.carol.nodeId, amountMsat, timeoutSeconds: 240 }),
    payGhost: (amountMsat = 50_000_000n, preimage = PREIMAGE) => {
      const first = { nodeId: mesh.bob.nodeId, shortChannelId, amountMsat: amountMsat + 1_000n };
      const hops = [
        { ...first, cltvExpiry: blockHeight + 120 },
        { ...GHOST, amountMsat, cltvExpiry: blockHeight + 40 },
      ];
      return mesh.alice.sendroute({ target: hexOf(sha256(bytesOf(preimage))), route: { hops } });
    },
  };
}

export type HookMesh = Awaited<ReturnType<typeof ownMesh>>;
