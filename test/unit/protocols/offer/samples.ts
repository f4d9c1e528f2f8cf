import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import {
  expectedAmountMsat,
  makeInvoiceRequest,
  makeRefund,
  type InvoiceRequest,
  type RequestTerms,
} from '../../../../protocols/offer/invoice-request.ts';
import { makeInvoice, type InvoiceTerms } from '../../../../protocols/offer/invoice.ts';
import type { Offer } from '../../../../protocols/offer/offer.ts';
import type { Sign } from '../../../../protocols/offer/signature.ts';
import type { PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { CHAIN_HASHES } from '../../../../src/bitcoin/chain/chain-hashes.ts';

function party(byte: number): { id: Uint8Array; sign: Sign } {
  const key = new Uint8Array(32).fill(byte);
  return { id: secp256k1.publicKey(key), sign: (hash) => secp256k1.signSchnorr(hash, key) };
}

export const [issuer, payer, stranger] = [party(1), party(2), party(3)];
export const NOW = 1_800_000_000;
export const context = { chainHash: bytesOf(CHAIN_HASHES.regtest), nowMs: NOW * 1_000 };
export const preimage = new Uint8Array(32).fill(9);
const metadata = new Uint8Array(16).fill(7);

export const payablePath: PayablePath = {
  path: {
    firstNode: stranger.id,
    firstPathKey: payer.id,
    hops: [stranger, issuer].map(({ id }) => ({ blindedNodeId: id, encryptedData: new Uint8Array(20) })),
  },
  payInfo: {
    feeBaseMsat: 1_000n,
    feeProportionalMillionths: 100,
    cltvExpiryDelta: 144,
    htlcMinimumMsat: 1n,
    htlcMaximumMsat: 1_000_000_000n,
    features: new Uint8Array(),
  },
};

export const coffee: Offer = {
  offerChains: [context.chainHash],
  offerAmount: 5_000n,
  offerDescription: 'Coffee',
  offerIssuerId: issuer.id,
};

export const requestFor = (offer: Offer, terms: Partial<RequestTerms> = {}): InvoiceRequest =>
  makeInvoiceRequest(offer, { metadata, payerId: payer.id, ...terms }, context, payer.sign);

export const refund = (sign?: Sign): InvoiceRequest =>
  makeRefund(
    {
      metadata,
      payerId: payer.id,
      chainHash: context.chainHash,
      amountMsat: 7_000n,
      description: 'Cold coffee',
      absoluteExpiry: BigInt(NOW + 60),
    },
    sign,
  );

export const invoiceFor = (request: InvoiceRequest, terms: Partial<InvoiceTerms> = {}, sign = issuer.sign) =>
  makeInvoice(
    request,
    {
      paths: [payablePath],
      createdAt: NOW,
      paymentHash: sha256(preimage),
      amountMsat: expectedAmountMsat(request) ?? 1n,
      nodeId: issuer.id,
      ...terms,
    },
    sign,
  );

/** Returns the code of the error that `work` throws. */
export function refusal(work: () => unknown): string | undefined {
  try {
    work();
    return undefined;
  } catch (error) {
    return (error as { code?: string }).code ?? String(error);
  }
}
