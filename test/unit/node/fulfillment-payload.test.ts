/** In the line a, b, c, d, the payee d returns a fulfillment payload to a (BOLT 4, "Successful Payments"). */
// @module-tag long
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../protocols/hex.ts';
import { MAX_RETURN_LENGTH } from '../../../protocols/onion/attribution.ts';
import { wrapErrorPacket } from '../../../protocols/onion/error-packet.ts';
import { atOnce } from '../../../src/common/runtime/slices.ts';
import { verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { readEntryLine } from '../../../src/features/audit/entry-line.ts';
import { versionFor } from '../../../src/features/audit/version.ts';
import { checkChannels } from '../../../src/lightning/channels/channel-check.ts';
import { PartSender } from '../../../src/lightning/payments/sending/part-sender.ts';
import { CurrentTurn } from '../../../src/lightning/payments/switch/current-turn.ts';
import { HtlcResponder } from '../../../src/lightning/payments/switch/htlc-responder.ts';
import { exportOf } from '../../harness/audit/spliced-channel.ts';
import { meshOf } from '../../harness/messages/message-mesh.ts';

afterEach(() => void vi.restoreAllMocks());

/** The payee holds the payment until `settle` fulfills it with a payload of this length. */
async function holding(length: number, blind = false) {
  const mesh = await meshOf('ab bc cd', 'fulfillment payload');
  onTestFinished(() => mesh.end());
  const [a, b, c, d] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode];
  const terms = { amountMsat: 5_000_000n, description: '', hold: {}, blind };
  const { invoice } = await mesh.outcome(d.node.payments.createInvoice(terms));
  const { paymentHash } = await mesh.outcome(a.node.payments.pay({ invoice: invoice! }));
  await mesh.runFor(1_000);
  const payload = Uint8Array.from({ length }, (_, at) => at);
  const responses = vi.spyOn(HtlcResponder.prototype, 'fulfill');
  const arrivals = vi.spyOn(PartSender.prototype, 'fulfilled');
  const outcomes = vi.spyOn(a.node.router, 'reportOutcome');

  async function settle(): Promise<void> {
    const { removeHtlc } = CurrentTurn.prototype;
    vi.spyOn(CurrentTurn.prototype, 'removeHtlc').mockImplementationOnce(function (this: CurrentTurn, htlc, removal) {
      removeHtlc.call(this, htlc, { ...removal, fulfillmentPayload: payload } as typeof removal);
    });
    await mesh.outcome(d.node.payments.settleInvoice(paymentHash));
    await mesh.runFor(1_000);
  }
  /** Returns the payload that the payer can recover, and the number of hops whose attribution data it has verified. */
  async function received() {
    await mesh.until('the payment ends', () => a.node.payments.getPayment(paymentHash).status === 'succeeded');
    const forwarders = responses.mock.calls.slice(1, 3).map(([, sharedSecret]) => sharedSecret);
    const wrapped = arrivals.mock.calls[0]![3];
    const [outcome] = outcomes.mock.lastCall!;
    return {
      payload: wrapped && forwarders.reduce((bytes, secret) => wrapErrorPacket(secret, bytes), wrapped),
      numVerified: outcome.type === 'settled' ? outcome.heldMs?.length : undefined,
    };
  }
  return { mesh, a, b, c, d, payload, settle, received };
}

it.each([0, 100, 272, MAX_RETURN_LENGTH])('a payload of %i bytes reaches the payer', async (length) => {
  const { mesh, payload, settle, received } = await holding(length);
  await settle();
  expect(await received()).toEqual({ payload, numVerified: 3 });
  expect(mesh.problems).toEqual([]);
});

it('a blinded hop relays the payload, but reports no hold time', async () => {
  const { mesh, payload, settle, received } = await holding(272, true);
  await settle();
  expect(await received()).toEqual({ payload, numVerified: 2 });
  expect(mesh.problems).toEqual([]);
});

it('a payload that waits for an offline peer survives a restart, and a repair from the journal', async () => {
  const { mesh, a, b, payload, settle, received } = await holding(272);
  mesh.cut(a, b);
  await mesh.runFor(1_000);
  await settle();
  const { channelStore, options } = b.node;
  options.database.run("UPDATE channels SET row = replace(row, 'toLocalMsat', 'toLocalMsau') WHERE channel_index = 0");
  expect(atOnce(checkChannels(channelStore, options.signer))).toEqual([0]);
  b.crash();
  await mesh.runFor(1_000);
  mesh.mend();
  expect(await received()).toEqual({ payload, numVerified: 3 });
});

it.each([100, 272])('audit entries need version 9, and only the digest of a payload of %i bytes', async (length) => {
  const { mesh, c, d, payload, settle } = await holding(length);
  await settle();
  const { channelId } = (await mesh.outcome(nodeApi(d.node).channels({}))).channels[0]!;
  for (const node of [c, d]) {
    const lines = await mesh.outcome(exportOf(node, channelId));
    expect([verifyTexts(lines).failure, versionFor(lines.slice(1).map(readEntryLine))]).toEqual([undefined, 9]);
    expect(lines.join()).not.toContain(hexOf(payload.subarray(-32)));
  }
});

it('an oversized payload fails the channel, but the preimage and the truncated payload go upstream', async () => {
  const { c, d, payload, settle, received } = await holding(MAX_RETURN_LENGTH + 1);
  await settle();
  expect((await received()).payload).toEqual(payload.subarray(0, MAX_RETURN_LENGTH));
  expect(c.node.channels.ofPeer(d.nodeId)[0]!.data.failure).toMatchObject({ code: 'remove_oversized_payload' });
});
