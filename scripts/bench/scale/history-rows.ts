/** Makes up settled payments, invoices and forwards, of about the size of real ones. */
import { createHash, randomBytes } from 'node:crypto';
import type { InvoicePart } from '../../../machines/invoice/invoice.ts';
import type { Route } from '../../../machines/payment/route.ts';
import type { StoredCircuit } from '../../../src/lightning/payments/storage/circuit-store.ts';
import type { StoredInvoice } from '../../../src/lightning/payments/storage/invoice-store.ts';
import type { StoredPayment } from '../../../src/lightning/payments/storage/payment-store.ts';

const payee = '0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798';
const amountMsat = 1_000_000n;
const cltvExpiry = 200;
const shortChannelId = 100n << 40n;
/** This text is as long as an invoice. Lists do not decode it. */
const invoice = 'lnbcrt10u1'.padEnd(280, 'q');
const description = 'coffee';
const secret = new Uint8Array(32).fill(1);
const route: Route = {
  hops: [
    { nodeId: payee, shortChannelId, amountToForwardMsat: amountMsat, outgoingCltvExpiry: cltvExpiry, feeMsat: 0n },
  ],
  amountMsat,
  totalAmountMsat: amountMsat,
  totalFeeMsat: 0n,
  cltvExpiry,
  totalCltvDelta: 18,
};

/** The ids lie far above those that the node's real channels will use. */
const htlcOf = (number: number, channelIndex = 0) => ({ channelIndex, id: 2n ** 40n + BigInt(number) });

function newHash(): { paymentHash: Uint8Array; paymentPreimage: Uint8Array } {
  const paymentPreimage = new Uint8Array(randomBytes(32));
  return { paymentHash: new Uint8Array(createHash('sha256').update(paymentPreimage).digest()), paymentPreimage };
}

export const succeededPayment = (number: number, timeMs: number): StoredPayment => ({
  state: 'succeeded',
  data: {
    ...newHash(),
    purpose: 'payment',
    amountMsat,
    maxAttempts: 10,
    deadlineMs: timeMs + 60_000,
    parts: [{ number: 0, route, htlc: htlcOf(number), outcome: { kind: 'succeeded' } }],
    failure: undefined,
  },
  payee,
  tokenId: undefined,
  isKeysend: false,
  refundOf: undefined,
  invoice,
  description,
  createdAtMs: timeMs,
  finishedAtMs: timeMs,
  search: {
    request: { payee, amountMsat, maxFeeMsat: 10_000n, blockHeight: cltvExpiry - 18, finalCltvDelta: 18 },
    details: { paymentSecret: secret },
    maxParts: 10,
  },
  partSecrets: new Map([[0, { channelIndex: 0, sharedSecrets: [secret], onionHash: secret }]]),
  learnt: new Map(),
});

export function paidInvoice(timeMs: number): StoredInvoice {
  const { paymentHash, paymentPreimage } = newHash();
  return {
    state: 'paid',
    data: {
      paymentHash,
      paymentSecret: secret,
      amountMsat,
      minFinalCltvExpiryDelta: 18,
      isHold: false,
      expiresAtMs: timeMs + 3_600_000,
      parts: [],
      totalMsat: amountMsat,
      deadlineMs: undefined,
      receivedMsat: amountMsat,
      paidAtMs: timeMs,
    },
    preimage: paymentPreimage,
    partSecrets: new Map(),
    invoice,
    description,
    createdAtMs: timeMs,
    tokenId: undefined,
    isTemporary: false,
    customRecords: [],
  };
}

export const paidPart = (number: number): InvoicePart => ({
  ...htlcOf(number),
  amountMsat,
  amtToForwardMsat: amountMsat,
  cltvExpiry,
});

export const settledForward = (number: number, timeMs: number): StoredCircuit => ({
  state: 'settled',
  data: {
    ...newHash(),
    incoming: { ...htlcOf(number), amountMsat: amountMsat + 1_100n, cltvExpiry: cltvExpiry + 80 },
    outgoing: { ...htlcOf(number, 1), shortChannelId, amountMsat, cltvExpiry },
    failure: undefined,
  },
  sharedSecret: secret,
  onionHash: secret,
  createdAtMs: timeMs,
  finishedAtMs: timeMs,
});
