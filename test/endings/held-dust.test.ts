/** A force close loses an HTLC that is too small for an output. No invoice may count as paid with it afterwards. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { encodePayload } from '../../protocols/onion/payload.ts';
import { createOnion } from '../../protocols/onion/sphinx.ts';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { channelOf, isClosed, mine, mineUntil, openBetween, quiet, tell } from '../harness/endings/endings.ts';

async function setUp(payersDustLimitSat = 354n) {
  const mesh = await Mesh.create({
    seed: 'held dust',
    nodes: ['payer', 'payee'],
    policyOf: (name) => ({ toSelfDelay: 10, ...(name === 'payer' && { dustLimitSatoshis: payersDustLimitSat }) }),
  });
  onTestFinished(() => mesh.end());
  const [payer, payee] = mesh.nodes as [MeshNode, MeshNode];
  await openBetween(mesh, payer, payee, 1_000_000n, 0n);
  const settle = (paymentHash: Uint8Array) =>
    mesh.outcome(nodeApi(payee.node).settleinvoice({ paymentHash: hexOf(paymentHash) }));
  const statusOf = (paymentHash: Uint8Array) => payee.node.payments.getInvoice(paymentHash).status;
  return { mesh, payer, payee, settle, statusOf };
}

describe.each(['payer', 'payee'])('a held payment of 300 sat whose channel the %s closes by force', (closer) => {
  it.each([0, 1, 2])('cannot be settled after %d blocks', async (blocks) => {
    const { mesh, payer, payee, settle, statusOf } = await setUp();
    const paymentHash = await mesh.outcome(mesh.pay(payer, payee, 300_000n, {}));
    await quiet(mesh);
    expect(statusOf(paymentHash)).toBe('accepted');
    const [by, peer] = closer === 'payer' ? [payer, payee] : [payee, payer];
    await tell(mesh, by, peer, { type: 'forceClose' });
    await quiet(mesh);
    for (let block = 0; block < blocks; block++) await mine(mesh);
    if (blocks === 2) expect(statusOf(paymentHash)).toBe('canceled');
    await expect(settle(paymentHash)).rejects.toMatchObject({ code: 'invoice_not_accepted' });
    await mineUntil(mesh, 'the channel is closed', () => isClosed(payer, payee) && isClosed(payee, payer));
    expect([statusOf(paymentHash), payer.node.payments.getPayment(paymentHash).status]).toEqual(['canceled', 'failed']);
    expect([payee.node.alarms.list(), journalFaults(mesh)]).toEqual([[], []]);
  });
});

describe("a held payment that is dust in the payer's commitment alone", () => {
  it('cannot be settled once the payer has closed by force', async () => {
    const { mesh, payer, payee, settle } = await setUp(1_000n);
    const paymentHash = await mesh.outcome(mesh.pay(payer, payee, 900_000n, {}));
    await quiet(mesh);
    await tell(mesh, payer, payee, { type: 'forceClose' });
    await quiet(mesh);
    await expect(settle(paymentHash)).rejects.toMatchObject({ code: 'invoice_not_accepted' });
  });
});

describe('a payment in two parts, of which a force close loses the one of 300 sat', () => {
  const [SMALL_MSAT, LARGE_MSAT] = [300_000n, 50_000_000n];

  /** The small part has arrived. The router would not split so unevenly, so the parts are made here. */
  async function setUpParts(isHold: boolean) {
    const world = await setUp();
    const { mesh, payer, payee } = world;
    await openBetween(mesh, payer, payee, 1_000_000n, 0n);
    const totalMsat = SMALL_MSAT + LARGE_MSAT;
    const terms = { amountMsat: totalMsat, ...(isHold && { hold: {} }) };
    const { invoice } = await mesh.outcome(payee.node.payments.createInvoice(terms));
    const { paymentHash, paymentSecret } = decodeInvoice(invoice!);
    async function sendPart(place: number, amountMsat: bigint): Promise<void> {
      const cltvExpiry = mesh.chain.height + 300;
      const paymentData = { paymentSecret: paymentSecret!, totalMsat };
      const payload = encodePayload({
        amtToForwardMsat: amountMsat,
        outgoingCltvValue: cltvExpiry,
        paymentData,
      });
      const { packet: onionRoutingPacket } = createOnion({
        sessionKey: new Uint8Array(32).fill(place + 1),
        associatedData: paymentHash,
        hops: [{ nodeId: channelOf(payer, payee).data.remoteNodeId, payload }],
      });
      const add = { reference: 'part', amountMsat, paymentHash, cltvExpiry, onionRoutingPacket };
      const channelIndex = payer.node.channels.ofPeer(payee.nodeId)[place]!.index;
      payer.node.dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'addHtlc', ...add } });
      await quiet(mesh);
    }
    await sendPart(0, SMALL_MSAT);
    expect(channelOf(payee, payer).htlcs.size).toBe(1);
    const forceClose = () => tell(mesh, payee, payer, { type: 'forceClose' });
    return { paymentHash, forceClose, sendRest: () => sendPart(1, LARGE_MSAT), ...world };
  }

  it('does not pay an ordinary invoice when the other part arrives', async () => {
    const { paymentHash, forceClose, sendRest, statusOf } = await setUpParts(false);
    await forceClose();
    await sendRest();
    expect(statusOf(paymentHash)).toBe('open');
  });

  it('cannot be settled once a block holds the close', async () => {
    const { mesh, paymentHash, forceClose, sendRest, settle } = await setUpParts(true);
    await sendRest();
    await forceClose();
    await quiet(mesh);
    await mine(mesh);
    await expect(settle(paymentHash)).rejects.toThrow('lost in a force close');
  });

  it('can be settled before that, since its owner may have delivered', async () => {
    const { paymentHash, forceClose, sendRest, settle } = await setUpParts(true);
    await sendRest();
    await forceClose();
    expect(await settle(paymentHash)).toMatchObject({ status: 'paid' });
  });
});
