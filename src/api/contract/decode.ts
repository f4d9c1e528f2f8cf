/** This method shows what an invoice, an offer or another code says. */
import { z } from 'zod';
import { lnurlKinds, loginActions } from '../../common/input/lnurl.ts';
import {
  code,
  count,
  hash32,
  hex,
  limitMsat,
  msat,
  nodeId,
  paymentHash,
  preimage,
  shortChannelId,
  u16,
  u32,
  u64,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, HASH, INVOICE, SCID, SECRET } from './examples.ts';
import { forwardingTerms } from './policies.ts';

const blindedPaths = z.array(
  z
    .object({
      firstNode: nodeId.optional().meta({ description: 'Introduction node of the path' }),
      firstChannel: z
        .object({ shortChannelId, direction: count })
        .optional()
        .meta({
          description:
            'Alternative to `firstNode`: identifies the introduction node as one end of a channel. Direction 0 is ' +
            'the lower node id',
        }),
      hops: count.meta({ description: 'Number of nodes on the path, the first one included' }),
      terms: forwardingTerms.optional().meta({
        description: 'Total fees, CLTV delta and HTLC limits of the path; absent on a path for onion messages',
      }),
    })
    .meta({ id: 'DecodedPath' }),
);

const decodedInvoice = z
  .object({
    kind: z.literal('bolt11').optional(),
    network: z.string(),
    payee: nodeId,
    paymentHash,
    paymentSecret: hash32.optional(),
    amountMsat: msat.optional(),
    description: z.string().optional(),
    descriptionHash: hash32.optional(),
    ...withIso({ createdAt: unixSeconds }),
    expirySeconds: count,
    expired: z.boolean(),
    minFinalCltvExpiryDelta: count,
    features: hex,
    paymentMetadata: hex.optional(),
    fallbackAddresses: z.array(z.string()),
    routeHints: z.array(
      z.array(
        z.object({ nodeId, shortChannelId, feeBaseMsat: msat, feeProportionalMillionths: u32, cltvExpiryDelta: u16 }),
      ),
    ),
    blindedPaths: blindedPaths.optional(),
  })
  .meta({ id: 'DecodedInvoice' });

const text = (description: string) => z.string().optional().meta({ description });

const decodedBolt12 = z
  .object({
    kind: z.enum(['offer', 'invoiceRequest', 'refund', 'bolt12Invoice', 'payerProof']),
    networks: z.array(z.string()).meta({
      description: 'Networks by name or chain hash; empty for a payer proof that is for mainnet or hides its network',
    }),
    offerId: hash32.optional(),
    payee: nodeId.optional().meta({ description: 'Key that signs the invoice; it need not be the id of a node' }),
    issuer: text('Name that the issuer gives itself; it is not verified'),
    description: text('What the payment is for'),
    amountMsat: limitMsat.optional().meta({ description: 'Amount to pay; for an offer, the price of one item' }),
    price: z
      .object({ currency: z.string(), amount: u64 })
      .optional()
      .meta({ description: "Price of one item in a currency's smallest unit, such as cents" }),
    quantityMax: u64.optional().meta({ description: 'Maximum number of items in one payment; 0 means any number' }),
    quantity: u64.optional(),
    payerId: nodeId.optional().meta({ description: "Payer's key for this payment" }),
    payerNote: text("Payer's note to the payee"),
    address: text('Lightning address under which the payer found the offer'),
    paymentHash: paymentHash.optional(),
    ...withIso({ createdAt: unixSeconds.optional(), expiresAt: unixSeconds.optional() }),
    expired: z.boolean(),
    features: hex.optional(),
    fallbackAddresses: z.array(z.string()),
    blindedPaths,
    unknownFields: z.array(z.object({ type: u64, hex })),
    proof: z
      .object({ preimage, note: z.string().optional(), hiddenFields: count })
      .optional()
      .meta({ description: 'Present for a valid payer proof; an invalid proof causes an error' }),
  })
  .meta({ id: 'DecodedBolt12' });

const decodedLnurl = z
  .object({
    kind: z
      .enum([...lnurlKinds, 'lnurl'])
      .meta({ description: '`lnurl` if only the server knows what the link is for' }),
    host: z.string().meta({ description: "The link's server, in punycode" }),
    action: z.enum(loginActions).optional().meta({ description: 'Purpose of a login link, if it names one' }),
    advice: z.string().meta({ description: 'What the link is, and which command takes it' }),
  })
  .meta({ id: 'DecodedLnurl' });

const decoded = z.union([decodedInvoice, decodedBolt12, decodedLnurl]);

export type DecodedInvoice = z.output<typeof decodedInvoice>;
export type DecodedBolt12 = z.output<typeof decodedBolt12>;
export type DecodedLnurl = z.output<typeof decodedLnurl>;
/** `decode` answers with one of these, and `kind` says which. For an LNURL it answers with `DecodedLnurl`. */
export type Decoded = DecodedInvoice | DecodedBolt12;

const exampleHint = { feeBaseMsat: '1000', feeProportionalMillionths: 100, cltvExpiryDelta: 40 };

export const decodeMethods = {
  decode: method({
    summary: 'Decode an invoice, an offer or an LNURL, or verify a payer proof',
    description:
      'Decodes BOLT 11 invoices and these BOLT 12 codes: offers (lno1…), invoice requests and refunds (lnr1…), ' +
      'invoices (lni1…) and payer proofs (lnp1…). Signatures are verified. Of an LNURL, it shows what the text ' +
      'says, and names the command that takes it. The node pays nothing and contacts nobody.',
    http: { method: 'GET', path: '/v1/decode' },
    needs: ['read', 'invoice', 'pay', 'refund'],
    input: z.strictObject({
      // The code is part of the URL, and Node.js reads 16 kB of a request's head.
      invoice: code(
        ['bolt11', 'bolt12Invoice', 'offer', 'request', 'proof', 'lnurl', 'withdrawLink', 'loginLink'],
        14_000,
      ).meta({
        description: 'Invoice, offer, invoice request, payer proof or LNURL',
      }),
    }),
    // Programs that decode invoices of BOLT 11 rely on that type. One that passes other codes takes it as `Decoded`.
    output: decoded as z.ZodType<DecodedInvoice, z.input<typeof decoded>>,
    cli: { args: ['invoice'], example: `runnel decode ${INVOICE}` },
    example: {
      input: { invoice: INVOICE },
      output: {
        kind: 'bolt11',
        network: 'regtest',
        payee: BOB,
        paymentHash: HASH,
        paymentSecret: SECRET,
        amountMsat: '1000000',
        description: 'coffee',
        createdAt: 1_795_000_000,
        expirySeconds: 3600,
        expired: false,
        minFinalCltvExpiryDelta: 18,
        features: '4100',
        fallbackAddresses: [],
        routeHints: [[{ ...exampleHint, nodeId: ALICE, shortChannelId: SCID }]],
      },
    },
  }),
};
