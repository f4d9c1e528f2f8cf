/** Lets alice and carol send hand-made AMP HTLCs to bob. */
import { bytesOf } from '../../../protocols/hex.ts';
import { encodePayload } from '../../../protocols/onion/payload.ts';
import { createOnion } from '../../../protocols/onion/sphinx.ts';
import { ampHtlcs, type AmpHtlc, type AmpSetTerms } from '../../../src/devnet/testing/hostile/amp-sets.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { tell } from '../endings/endings.ts';

type Trio = Readonly<Record<'alice' | 'bob' | 'carol', MeshNode> & { mesh: Mesh }>;

export function ampSetOf({ mesh }: Trio, terms: Partial<AmpSetTerms> & Pick<AmpSetTerms, 'amountMsat'>): AmpHtlc[] {
  const [setId, paymentSecret] = [mesh.random.bytes(32), mesh.random.bytes(32)];
  return ampHtlcs(
    { flaw: 'none', count: 2, expiry: mesh.chain.height + 40, setId, paymentSecret, ...terms },
    mesh.random,
  );
}

export async function offerAmp({ mesh, bob }: Trio, from: MeshNode, { paymentHash, payload }: AmpHtlc): Promise<void> {
  const hops = [{ nodeId: bytesOf(bob.nodeId), payload: encodePayload(payload) }];
  const { packet } = createOnion({ sessionKey: mesh.random.bytes(32), associatedData: paymentHash, hops });
  const terms = { amountMsat: payload.amtToForwardMsat, cltvExpiry: payload.outgoingCltvValue, paymentHash };
  await tell(mesh, from, bob, { type: 'addHtlc', reference: 'test', onionRoutingPacket: packet, ...terms });
}

/** Sends the HTLCs over alice's and carol's channels by turns. */
export async function sendAmp(trio: Trio, htlcs: readonly AmpHtlc[]): Promise<void> {
  for (const [index, htlc] of htlcs.entries()) {
    await offerAmp(trio, index % 2 === 0 ? trio.alice : trio.carol, htlc);
    await trio.mesh.runFor(1_000);
  }
}
