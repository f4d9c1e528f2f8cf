import { equals } from 'uint8arrays';
import { hexOf } from '../../../../protocols/hex.ts';
import { INVOICE_FIELDS } from '../../../../protocols/offer/fields.ts';
import { invoiceForm, readStoredInvoice } from '../../../../protocols/offer/invoice.ts';
import { writePayerProof } from '../../../../protocols/offer/payer-proof.ts';
import type { LightningOptions } from '../../../lightning/options.ts';
import type { PaymentHub } from '../../../lightning/payments/hub.ts';
import type { NodeApi } from '../../contract.ts';
import { DEFAULT_PROOF_PARTS, PROOF_PARTS } from '../../contract/payer-proof.ts';
import { ApiError } from '../../errors.ts';
import { findHash } from '../refs/find-hash.ts';

const FIELDS_OF: Readonly<Record<(typeof PROOF_PARTS)[number], readonly (keyof typeof INVOICE_FIELDS)[]>> = {
  amount: ['invoiceAmountMsat'],
  description: ['offerDescription'],
  issuer: ['offerIssuer', 'offerIssuerId'],
  time: ['invoiceCreatedAt'],
  quantity: ['invreqQuantity'],
  note: ['invreqPayerNote'],
  address: ['invreqBip353Name'],
};

/** The parts of a node that the method uses. */
export interface PayerProofApiParts {
  readonly options: Pick<LightningOptions, 'signer'>;
  readonly payments: Pick<PaymentHub, 'getPayment' | 'searchHashes'>;
}

/** The API's method that makes payer proofs. It stores nothing: the payer's key follows from the seed and the invoice. */
export function payerProofApi({ options, payments }: PayerProofApiParts): Pick<NodeApi, 'payerproof'> {
  return {
    payerproof: async ({ paymentHash: digits, show = DEFAULT_PROOF_PARTS, note }, caller) => {
      const paymentHash = findHash(payments, 'payment', digits, caller?.id);
      const { invoice: text, preimage, status, tokenId } = payments.getPayment(paymentHash);
      // A proof speaks for the payer, so a token makes one only for what it paid itself.
      if (caller !== undefined && tokenId !== caller.id) {
        throw new ApiError('notFound', 'payment_unknown', `this token made no payment with the payment hash ${digits}`);
      }
      if (status !== 'succeeded' || preimage === undefined) throw noProof('the payment has not succeeded');
      if (text?.startsWith('lni1') !== true) throw noProof('it was not made for an offer or a payout', PREIMAGE_HINT);
      const invoice = readStoredInvoice(text);
      const signer = options.signer.offers;
      const key = (['node', { role: 'payer', metadata: invoice.invreqMetadata }] as const).find((each) =>
        equals(signer.publicKey(each), invoice.invreqPayerId),
      );
      if (key === undefined) throw noProof('another node asked for its invoice', PREIMAGE_HINT);

      const words = show.split(',');
      const names = PROOF_PARTS.filter((part) => words.includes(part)).flatMap((part) => FIELDS_OF[part]);
      // Without its chain, a payment on a test network would look like one on mainnet.
      const chosen = words.includes('all')
        ? invoiceForm.records(invoice)
        : [INVOICE_FIELDS.invreqChain, ...names.map((name) => INVOICE_FIELDS[name])];
      const terms = { preimage, note, shown: chosen.map(({ type }) => type) };
      return {
        paymentHash: hexOf(paymentHash),
        proof: writePayerProof(invoice, terms, (hash) => signer.sign(hash, key)),
      };
    },
  };
}

const PREIMAGE_HINT = 'the invoice and its preimage show that it was paid, but not by whom: see `runnel payment`';

const noProof = (reason: string, hint?: string): ApiError =>
  new ApiError('refused', 'proof_unavailable', `this payment has no payer proof: ${reason}`, hint ? { hint } : {});
