// @module-tag long
import { Failure_FailureCode as FailureCode, Lightning } from 'lightning/generated/lightning_pb.js';
import { Router } from 'lightning/generated/router_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { MAX_RECORD_BYTES } from '../../../../src/lightning/payments/receiving/arrivals.ts';
import { endedSearchText, readSearch } from '../../../../src/lightning/payments/storage/compact-texts.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const [L, R] = [Lightning.method, Router.method];
const [KEYSEND, BOOST] = ['5482373484', '7629169'];
type Records = Record<string, Uint8Array>;

const start = () => startMesh({ seed: 'custom records', channels: [['alice', 'bob']] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let bob: LndClient;
beforeAll(async () => {
  mesh = await start();
  [alice, bob] = [new LndClient(mesh.alice.lnd), new LndClient(mesh.bob.lnd)];
});
afterAll(() => mesh.stop());

const received = async (rHash: Uint8Array) =>
  (await bob.call(L.lookupInvoice, { rHash })).htlcs.map(({ customRecords }) => customRecords);

/** Returns a function that sends 1 sat of a hold invoice. */
async function inParts(numParts: number) {
  const totalAmtMsat = BigInt(numParts) * 1_000n;
  const { invoice, paymentHash: hash } = await mesh.bob.holdinvoice({ amountMsat: totalAmtMsat });
  const { paymentAddr } = await alice.call(L.decodePayReq, { payReq: invoice });
  const terms = { amtMsat: 1_000n, hopPubkeys: [bytesOf(mesh.bob.nodeId)], finalCltvDelta: 200, paymentAddr };
  const route = (await alice.call(R.buildRoute, terms)).route!;
  route.hops[0]!.mppRecord!.totalAmtMsat = totalAmtMsat;
  const paymentHash = bytesOf(hash);
  function send(customRecords: Records) {
    route.hops[0]!.customRecords = customRecords;
    return alice.call(R.sendToRouteV2, { paymentHash, route });
  }
  return { hash, paymentHash, send };
}

test('each HTLC of an invoice keeps its own records, held and settled, across restarts', async () => {
  const { hash, paymentHash, send } = await inParts(3);
  const records: Records[] = [{ [BOOST]: Uint8Array.of(1) }, {}, { [BOOST]: Uint8Array.of(2), 65537: Uint8Array.of() }];
  const parts = [];
  for (const each of records) {
    parts.push(send(each));
    await expect.poll(() => received(paymentHash)).toHaveLength(parts.length);
  }
  await mesh.restart('bob');
  expect(await received(paymentHash)).toEqual(records);
  await mesh.bob.settleinvoice({ paymentHash: hash });
  await Promise.all(parts);
  await mesh.restart('bob');
  expect(await received(paymentHash)).toEqual(records);
});

test('an HTLC is failed if the records of its payment would exceed the limit', async () => {
  const value = new Uint8Array(992);
  const room = Math.floor(MAX_RECORD_BYTES / 1_000);
  const { hash, paymentHash, send } = await inParts(room + 2);
  // A Runnel node sends at most 16 parts of a payment by itself, but any number over given routes.
  const parts = Array.from({ length: room }, () => send({ [BOOST]: value }));
  await expect.poll(() => received(paymentHash), { timeout: 20_000 }).toHaveLength(room);
  expect((await send({ [BOOST]: value })).failure?.code).toBe(FailureCode.INCORRECT_OR_UNKNOWN_PAYMENT_DETAILS);
  await mesh.bob.cancelinvoice({ paymentHash: hash });
  await Promise.all(parts);
  expect(await received(paymentHash)).toEqual([]);
});

test('a sent payment shows its records after a restart, and a keysend also its preimage', async () => {
  const [preimage, boost] = [new Uint8Array(32).fill(5), { [BOOST]: Uint8Array.of(7, 8) }];
  const { invoice, paymentHash } = await mesh.bob.invoice({ amountMsat: 1_000n });
  await alice.call(R.sendPaymentV2, { paymentRequest: invoice, destCustomRecords: boost });
  const ofKeysend = { [KEYSEND]: preimage, ...boost };
  const keysend = { dest: bytesOf(mesh.bob.nodeId), amt: 1n, paymentHash: sha256(preimage) };
  await alice.call(R.sendPaymentV2, { destCustomRecords: ofKeysend, ...keysend });
  await mesh.restart('alice');
  const { payments } = await alice.call(L.listPayments, { reversed: true, maxPayments: 2n });
  const tracked = await alice.call(R.trackPaymentV2, { paymentHash: bytesOf(paymentHash) });
  const sent = [...payments, tracked].map(({ htlcs }) => htlcs[0]!.route!.hops[0]!.customRecords);
  expect(sent).toEqual([boost, ofKeysend, boost]);
  expect(await received(keysend.paymentHash)).toEqual([ofKeysend]);
});

test('the sizes that earlier versions stored never pass for values', () => {
  const stored = '{"records":[[{"$n":"65537"},3]]}';
  const search = readSearch(stored, mesh.bob.nodeId, 1n);
  expect(search.areRecordsErased).toBe(true);
  expect(endedSearchText(search, [])).toBe(stored);
});
