/** Methods that put several ways to pay this node behind one link or one name. */
import { z } from 'zod';
import { code } from '../fields.ts';
import { method } from '../method.ts';
import { ADDRESS, INVOICE } from './examples.ts';
import { exampleInvoice, invoiceTerms, newInvoice } from './invoices.ts';
import { offerId } from './offer-fields.ts';
import { depositNote } from './unspendable.ts';
import { addressWarning } from './wallet.ts';

const { amountMsat, price, description, expirySeconds, label } = invoiceTerms;
const OFFER = 'lno1qgs0example0offer0shortened0here';
const RECORD_NAME = 'alice.user._bitcoin-payment.example.com.';

/** RFC 1035, 2.3.4: a label has 1 to 63 bytes. The whole address must also fit into the label of its offer. */
const fitsDns = (address: string): boolean =>
  address.length < 200 && address.split(/[.@]/).every((part) => /^₿?[^₿]{1,63}$/.test(part));

export const receiveMethods = {
  receive: method({
    summary: 'Create one link with an on-chain address, an invoice and an offer',
    description:
      "The payer's wallet chooses one of the three (BIP 21 and 321). Paying one does not cancel the others. The " +
      'offer accepts one payment, and expires with the invoice.',
    http: { method: 'POST', path: '/v1/receive', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      amountMsat,
      price,
      description,
      expirySeconds,
      label,
      withoutOffer: z.boolean().optional().meta({ description: 'Leave the offer out, for a smaller QR code' }),
    }),
    output: newInvoice.extend({
      uri: z.string().meta({ description: 'Link to show to the payer: bitcoin:…' }),
      address: z.string().meta({ description: 'On-chain address' }),
      addressWarning,
      depositNote,
      offer: z.string().optional().meta({ description: 'Offer: lno1…' }),
      offerProblem: z.string().optional().meta({ description: 'Why the node could not create an offer' }),
    }),
    cli: {
      args: ['amountMsat'],
      flags: { amountMsat: '<sat>', expirySeconds: '--expiry <seconds>' },
      qr: 'uri',
      example: 'runnel receive 1000 --description coffee',
    },
    example: {
      input: { amountMsat: '1000000', description: 'coffee' },
      output: {
        ...exampleInvoice,
        uri: `bitcoin:${ADDRESS}?amount=0.00001&message=coffee&lightning=${INVOICE}&lno=${OFFER}`,
        address: ADDRESS,
        offer: OFFER,
      },
    },
  }),
  dnsrecord: method({
    summary: 'Print the BIP 353 DNS record that lets others pay this node at name@domain',
    description:
      'Add the record to the zone of your domain, which must be signed with DNSSEC. The record contains an offer for ' +
      'any amount. Each call for the same address gives the same offer, until you disable that offer.',
    http: { method: 'POST', path: '/v1/offers/dns-record', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      address: code(['address'])
        .refine(fitsDns, { error: 'expected fewer than 200 characters, and 1 to 63 on each side of every dot' })
        .meta({ description: 'Your address: name@domain' }),
      public: z
        .boolean()
        .optional()
        .meta({ description: "Reveal this node's id in a new offer, even if the node has no public channel" }),
    }),
    output: z.object({
      record: z.string().meta({ description: 'Line for a zone file, with strings of at most 255 bytes' }),
      name: z.string().meta({ description: 'Name of the TXT record' }),
      text: z
        .string()
        .meta({ description: "Value of the TXT record as a single string, to paste into your DNS provider's form" }),
      offerId,
    }),
    cli: { args: ['address'], example: 'runnel dnsrecord alice@example.com' },
    example: {
      input: { address: 'alice@example.com' },
      output: {
        record: `${RECORD_NAME} 3600 IN TXT "bitcoin:?lno=${OFFER}"`,
        name: RECORD_NAME,
        text: `bitcoin:?lno=${OFFER}`,
        offerId: 'ab12'.repeat(16),
      },
    },
  }),
};
