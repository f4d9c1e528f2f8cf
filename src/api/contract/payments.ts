/** Methods that pay, list payments, and show what the onion of a payment tells each node. */
import { z } from 'zod';
import {
  channelRef,
  code,
  count,
  integer,
  msat,
  nodeId,
  nodeRef,
  payeeRule,
  paymentHash,
  paymentRef,
  preimage,
  shortChannelId,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { ALICE, BOB, HASH, INVOICE, PREIMAGE, SCID } from './examples.ts';
import { keyFlag, paymentKey } from './idempotency.ts';
import { label } from './labels.ts';
import { history, pageEnd, paidWithin } from './lists.ts';
import { payerFlags, payerTerms, requestFacts } from './offer-fields.ts';
import { purchaseTerms } from './purchase-terms.ts';
import { recordsToSend } from './records.ts';

const hop = z
  .object({
    nodeId: nodeId.meta({ description: 'Node that receives the HTLC of this hop' }),
    shortChannelId,
    amountMsat: msat.meta({ description: 'Amount of the HTLC of this hop' }),
    feeMsat: msat.meta({ description: 'Fee that this node keeps for forwarding' }),
    cltvExpiry: integer(0, 499_999_999),
  })
  .meta({ id: 'Hop' });

export const route = z
  .object({
    amountMsat: msat.meta({ description: 'Amount that the payee receives' }),
    feeMsat: msat,
    totalMsat: msat.meta({ description: 'Amount that this node sends: the amount received plus all fees' }),
    cltvExpiry: integer(0, 499_999_999).meta({ description: 'Block height at which the first HTLC expires' }),
    hops: z.array(hop),
    blindedPath: z
      .object({
        index: count.meta({ description: 'Place of the path among those of the invoice, from 0' }),
        hiddenHops: count.meta({ description: 'Number of its hops behind the last of `hops`; some may be padding' }),
      })
      .optional()
      .meta({ description: 'Blinded path that begins at the last of `hops`, whose fee is that of the whole path' }),
  })
  .meta({ id: 'Route' });

export const tokenId = count.optional().meta({ description: 'Token with limits that made it, by its number' });

export const paymentStatus = z.enum(['inFlight', 'succeeded', 'failed']).meta({ id: 'PaymentStatus' });
export const failure = z
  .object({
    code: z.string().meta({
      description:
        'Stable name of the failure, for programs: `no_route`, `timeout`, or a name of BOLT 4 such as ' +
        '`temporary_channel_failure`',
    }),
    message: z.string().meta({ description: 'The cause in plain words' }),
    why: z.string().optional().meta({ description: 'The evidence: what was reported, or what ruled out each channel' }),
    nodeId: nodeId.optional().meta({ description: 'Node that reported the failure' }),
    shortChannelId: shortChannelId.optional(),
  })
  .meta({ id: 'PaymentFailure' });

export const learnt = z
  .object({
    kind: z.enum(['carried', 'settled', 'failed', 'nodeFailed', 'held', 'policy', 'excluded']).meta({
      description:
        '`carried`, `settled` and `failed`: what a channel did with the amount. `nodeFailed`: a node failed. ' +
        '`held`: the node at `fromNodeId` held the HTLC up. ' +
        '`policy`: a node sent newer terms. `excluded`: this payment no longer uses the channel or node',
    }),
    shortChannelId: shortChannelId.optional(),
    fromNodeId: nodeId.optional().meta({ description: 'Side of the channel that was to send' }),
    toNodeId: nodeId.optional(),
    nodeId: nodeId.optional().meta({ description: 'Node concerned, if it is not about a channel' }),
    blindedPath: count.optional().meta({ description: 'Index of the blinded path concerned, if it is about one' }),
    amountMsat: msat.optional(),
    heldMs: count
      .optional()
      .meta({ description: 'How long the node held the HTLC up, by the times that the hops signed' }),
    text: z.string().meta({ description: 'The same in words' }),
  })
  .meta({
    id: 'Learnt',
    description: 'Something that an attempt showed about a channel or node; later routes take it into account',
  });

export const payment = z
  .object({
    paymentHash,
    status: paymentStatus,
    destination: nodeId,
    destinationAlias: z.string().optional().meta({ description: "The payee's alias" }),
    amountMsat: msat.meta({ description: 'Amount that the payee receives' }),
    feeMsat: msat.meta({ description: 'Total fees of the parts that succeeded or are in flight' }),
    keysend: z.boolean(),
    blinded: z
      .boolean()
      .optional()
      .meta({
        description:
          'Present if blinded paths hide the payee. `destination` is then the key that signed the invoice, which need ' +
          "not be a node's",
      }),
    refundOf: paymentHash.optional().meta({ description: 'Payment hash of the invoice that the payment gives back' }),
    tokenId,
    alreadyPaid: z
      .boolean()
      .optional()
      .meta({ description: 'Present if `pay` sent nothing now, since the invoice was paid before' }),
    invoice: z.string().optional().meta({ description: 'Invoice of BOLT 11 or BOLT 12 that is paid' }),
    description: z.string().optional(),
    ...requestFacts,
    label: label.optional().meta({ description: 'Name that only you see' }),
    ...withIso({ createdAt: unixSeconds, finishedAt: unixSeconds.optional() }),
    preimage: preimage.optional().meta({ description: 'Proof of payment; present once the payment succeeded' }),
    successAction: z
      .object({
        message: z.string().meta({ description: "The server's words, or its JSON if the node cannot read that" }),
        url: z.string().optional().meta({ description: 'Web page that the payee names; the node has not opened it' }),
        secret: z.string().optional().meta({ description: 'Text that the preimage has decrypted (LUD-10)' }),
      })
      .optional()
      .meta({ description: 'What an LNURL server says once the payment succeeded (LUD-09). A stranger wrote it' }),
    failure: failure.optional(),
    attempts: z.array(
      z.object({
        status: paymentStatus,
        route,
        failure: failure.optional(),
        failedHop: count.optional().meta({
          description:
            'Index in `route.hops` of the hop whose node reported the failure. Absent if unknown, or if nothing ' +
            'was sent',
        }),
        learnt: z.array(learnt),
      }),
    ),
  })
  .meta({ id: 'Payment' });

export const limitsOfPayment = {
  maxFeeMsat: msat.optional().meta({ description: 'Maximum total fee (default: 1 % of the amount, at least 5 sat)' }),
  maxCltvExpiryDelta: integer(1, 4_032)
    .optional()
    .meta({ description: 'Maximum number of blocks for which funds may be locked (default: 2016)' }),
  timeoutSeconds: integer(1, 240)
    .optional()
    .meta({ description: 'Seconds after which no new attempt starts and the command answers, 1 to 240 (default: 60)' }),
};
const maxParts = integer(1, 16).optional().meta({
  description:
    'Maximum number of parts in flight at once, 1 to 16 (default: 16; always 1 if the payee accepts no parts)',
});
export const limitFlags = {
  maxFeeMsat: '--max-fee <sat>',
  maxCltvExpiryDelta: '--max-cltv <blocks>',
  timeoutSeconds: '--timeout <seconds>',
};

export const exampleRoute = {
  amountMsat: '1000000',
  feeMsat: '1100',
  totalMsat: '1001100',
  cltvExpiry: 191,
  hops: [
    { nodeId: ALICE, shortChannelId: SCID, amountMsat: '1001100', feeMsat: '1100', cltvExpiry: 191 },
    { nodeId: BOB, shortChannelId: '104x1x0', amountMsat: '1000000', feeMsat: '0', cltvExpiry: 151 },
  ],
};

export const examplePayment = {
  paymentHash: HASH,
  status: 'succeeded',
  destination: BOB,
  amountMsat: '1000000',
  feeMsat: '1100',
  keysend: false,
  invoice: INVOICE,
  description: 'coffee',
  createdAt: 1_795_000_000,
  finishedAt: 1_795_000_001,
  preimage: PREIMAGE,
  attempts: [
    {
      status: 'failed',
      route: exampleRoute,
      failure: {
        code: 'temporary_channel_failure',
        message: 'the channel cannot carry it now',
        nodeId: ALICE,
        shortChannelId: '104x1x0',
      },
      failedHop: 0,
      learnt: [
        {
          kind: 'failed',
          shortChannelId: '104x1x0',
          fromNodeId: ALICE,
          toNodeId: BOB,
          amountMsat: '1000000',
          text: '104x1x0 did not carry 1000 sat',
        },
      ],
    },
    { status: 'succeeded', route: exampleRoute, learnt: [] },
  ],
} satisfies z.input<typeof payment>;

const paymentLabel = label.optional().meta({ description: 'Name for the payment that only you see' });

const layer = z
  .object({
    nodeId: nodeId.meta({ description: 'Key for which the layer is encrypted; inside a blinded path, a blinded one' }),
    sizeBytes: count.meta({ description: "The layer's share of the onion's 1300 bytes, with its length and HMAC" }),
    amountMsat: msat.optional().meta({ description: '`amt_to_forward`' }),
    cltvExpiry: integer(0, 499_999_999).optional().meta({ description: '`outgoing_cltv_value`' }),
    shortChannelId: shortChannelId.optional().meta({ description: 'Channel over which the node is to forward' }),
    totalMsat: msat.optional().meta({ description: 'Sum of all parts, which only the payee reads' }),
    otherRecords: z
      .array(
        z.object({
          name: z.string().meta({ description: 'Name in BOLT 4, `keysend_preimage`, or the type of a custom record' }),
          sizeBytes: count,
        }),
      )
      .meta({ description: 'The remaining records. Their values are left out, since some are secrets' }),
  })
  .meta({ id: 'OnionLayer' });

const exampleTerms = { amountMsat: '1000000', cltvExpiry: 151 };

export const paymentsMethods = {
  pay: method({
    summary: 'Pay an invoice, an offer or a Lightning address',
    description:
      'Waits until the payment succeeds or fails. An invoice that is already paid is never paid twice: the earlier ' +
      'payment is shown, also after the invoice has expired. While that payment is in flight, the error is ' +
      '`payment_in_flight` and the exit status 5.\n\n' +
      'For an offer (lno1…) the node asks for a new invoice, so each call is a payment of its own. Calls with the same ' +
      'idempotency key pay once.\n\n' +
      'The same holds for a Lightning address or an LNURL. These need an amount, and the setting addresses.resolver.\n\n' +
      'If the time is up while a part is still in flight, the payment goes on. `runnel payment <payment hash>` ' +
      'shows how it ends.',
    http: { method: 'POST', path: '/v1/payments', onlyReads: false, needsChain: true },
    waitsFor: 'payment',
    spends: { done: 'the payment was made' },
    needs: ['pay'],
    input: z.strictObject({
      invoice: code(['bolt11', 'bolt12Invoice', 'offer', 'address', 'lnurl']).meta({
        description: 'Invoice of BOLT 11 or BOLT 12, offer (lno1…), Lightning address (name@domain) or LNURL',
      }),
      amountMsat: msat
        .optional()
        .meta({ description: 'Amount to pay, if the invoice names none; for an offer, that of all items together' }),
      ...payerTerms,
      ...limitsOfPayment,
      maxParts,
      label: paymentLabel,
      idempotencyKey: paymentKey,
      purchase: purchaseTerms.optional().meta({
        description: 'What the payment buys by HTTP. `GET /v1/purchases` lists it, with its challenge',
      }),
    }),
    output: payment,
    cli: {
      args: ['invoice'],
      flags: { amountMsat: '--amount <sat>', ...keyFlag, ...payerFlags, ...limitFlags },
      example: `runnel pay ${INVOICE} --max-fee 10`,
    },
    example: { input: { invoice: INVOICE, maxFeeMsat: '10000' }, output: examplePayment },
  }),
  keysend: method({
    summary: 'Pay a node without an invoice',
    description: payeeRule,
    http: { method: 'POST', path: '/v1/payments/keysend', onlyReads: false, needsChain: true },
    waitsFor: 'payment',
    spends: { done: 'the payment was made', shownBy: '`runnel payments`' },
    needs: ['pay'],
    input: z.strictObject({
      nodeId: nodeRef,
      amountMsat: msat.meta({ description: 'Amount that the node receives' }),
      records: recordsToSend,
      preimage: preimage.optional().meta({
        description: '32 secret random bytes in hex; a preimage pays only once (default: the node makes one)',
      }),
      ...limitsOfPayment,
      label: paymentLabel,
      idempotencyKey: paymentKey,
    }),
    output: payment,
    cli: {
      args: ['nodeId', 'amountMsat'],
      flags: { amountMsat: '<sat>', records: '--data <type=hex>', ...keyFlag, ...limitFlags },
      example: `runnel keysend ${BOB} 1000`,
    },
    example: {
      input: { nodeId: BOB, amountMsat: '1000000' },
      output: { ...examplePayment, keysend: true, invoice: undefined, description: undefined },
    },
  }),
  payments: method({
    summary: 'List the payments that this node made',
    http: { method: 'GET', path: '/v1/payments' },
    needs: ['read', 'pay', 'refund'],
    input: z.strictObject({
      status: paymentStatus.optional().meta({ description: 'Only payments with this status' }),
      channel: channelRef.optional().meta({
        description: 'Only payments that this channel carried, and failed ones that tried it',
      }),
      ...history,
      ...paidWithin,
    }),
    output: z.object({ total: count, payments: z.array(payment), ...pageEnd }),
    cli: { args: [], example: 'runnel payments --paid-since 2026-12-01 --paid-until 2026-12-31' },
    example: { input: { status: 'succeeded' }, output: { total: 1, payments: [examplePayment] } },
  }),
  payment: method({
    summary: 'Show one payment with all its attempts',
    http: { method: 'GET', path: '/v1/payments/{paymentHash}' },
    needs: ['read', 'pay', 'refund'],
    input: z.strictObject({ paymentHash: paymentRef }),
    output: payment,
    cli: { args: ['paymentHash'], example: `runnel payment ${HASH}` },
    example: { input: { paymentHash: HASH }, output: examplePayment },
  }),
  onion: methodForPrograms({
    summary: "Show what each node can read in the onion of a payment's attempt",
    description:
      'The layers are in the order of the route. There are none if the attempt ended before it had an onion.',
    http: { method: 'GET', path: '/v1/payments/{paymentHash}/onions/{attempt}' },
    needs: ['read', 'pay', 'refund'],
    input: z.strictObject({
      paymentHash: paymentRef,
      attempt: count.meta({ description: "Index in the payment's `attempts`, from 0" }),
    }),
    output: z.object({ layers: z.array(layer) }),
    example: {
      input: { paymentHash: HASH, attempt: 1 },
      output: {
        layers: [
          { nodeId: ALICE, sizeBytes: 51, ...exampleTerms, shortChannelId: '104x1x0', otherRecords: [] },
          {
            nodeId: BOB,
            sizeBytes: 78,
            ...exampleTerms,
            totalMsat: '1000000',
            otherRecords: [{ name: 'payment_secret', sizeBytes: 32 }],
          },
        ],
      },
    },
  }),
};
