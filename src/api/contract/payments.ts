/** Methods that pay, list payments, and show what the onion of a payment tells each node. */
import { z } from 'zod';
import {
  channelRef,
  count,
  integer,
  msat,
  nodeId,
  nodeRef,
  payeeRule,
  paymentHash,
  paymentRef,
  paymentRequest,
  preimage,
  shortChannelId,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method, methodForPrograms } from '../method.ts';
import { ALICE, BOB, HASH, INVOICE, PREIMAGE, SCID } from './examples.ts';
import { keyFlag, paymentKey } from './idempotency.ts';
import { label } from './labels.ts';
import { history, pageEnd, paidWithin, transfers } from './lists.ts';
import { payerFlags, payerTerms, requestFacts } from './offer-fields.ts';
import { purchaseTerms } from './purchase-terms.ts';
import { recordsToSend } from './records.ts';
import {
  circular,
  finalCltvDelta,
  finalCltvFlag,
  hintsFlag,
  payerHints,
  steeringFields,
  steeringFlags,
} from './steering.ts';

const hop = z
  .object({
    nodeId: nodeId.meta({ description: 'Node that receives the HTLC of this hop' }),
    shortChannelId,
    amountMsat: msat.meta({ description: 'Amount of the HTLC of this hop' }),
    feeMsat: msat.meta({ description: "Forwarding fee of this hop's node" }),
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
        index: count.meta({ description: "Index of the path among the invoice's blinded paths, from 0" }),
        hiddenHops: count.meta({
          description: 'Number of blinded hops after the introduction node; some may be dummy hops',
        }),
      })
      .optional()
      .meta({
        description:
          "Blinded path whose introduction node is the last item of `hops`. That item's fee covers the whole path",
      }),
  })
  .meta({ id: 'Route' });

export const tokenId = count.optional().meta({ description: 'Id of the restricted token that created this record' });

export const paymentStatus = z.enum(['inFlight', 'succeeded', 'failed']).meta({ id: 'PaymentStatus' });
export const failure = z
  .object({
    code: z.string().meta({
      description:
        'Stable name of the failure, for programs: `no_route`, `insufficient_balance` (in our own channels), ' +
        '`wrong_channel`, `timeout`, or a BOLT 4 failure name such as `temporary_channel_failure`',
    }),
    message: z.string().meta({ description: 'The cause in plain words' }),
    why: z
      .string()
      .optional()
      .meta({ description: 'Details: the failure that was reported, or why each channel was ruled out' }),
    nodeId: nodeId.optional().meta({ description: 'Node that reported the failure' }),
    shortChannelId: shortChannelId.optional(),
  })
  .meta({ id: 'PaymentFailure' });

export const learnt = z
  .object({
    kind: z.enum(['carried', 'settled', 'failed', 'nodeFailed', 'held', 'policy', 'excluded']).meta({
      description:
        '`carried`: the channel forwarded the amount, but the HTLC failed later. `settled`: the HTLC settled over ' +
        'the channel. `failed`: the channel could not forward the amount. `nodeFailed`: a node failed. `held`: the ' +
        'node `fromNodeId` delayed the HTLC. `policy`: a node sent a newer forwarding policy. `excluded`: this ' +
        'payment no longer uses the channel or node',
    }),
    shortChannelId: shortChannelId.optional(),
    fromNodeId: nodeId.optional().meta({ description: 'Node on the sending side of the channel' }),
    toNodeId: nodeId.optional(),
    nodeId: nodeId.optional().meta({ description: 'Present if the finding is about a node rather than a channel' }),
    blindedPath: count
      .optional()
      .meta({ description: 'Index of the blinded path, if the finding is about a blinded path' }),
    amountMsat: msat.optional(),
    heldMs: count
      .optional()
      .meta({ description: 'How long the node delayed the HTLC, according to the hold times in the attribution data' }),
    text: z.string().meta({ description: 'Human-readable summary' }),
  })
  .meta({
    id: 'Learnt',
    description: 'A finding about a channel or node from a payment attempt, which later pathfinding takes into account',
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
    amp: z.boolean().optional().meta({
      description:
        'Present for AMP. `paymentHash` is then the set id, and `preimage`, which is that of one part, proves nothing',
    }),
    blinded: z
      .boolean()
      .optional()
      .meta({
        description:
          'Present if blinded paths hide the payee. `destination` is then the key that signed the invoice, which ' +
          'need not be a node id',
      }),
    transfer: z.boolean().optional().meta({ description: 'True if this node pays itself, so only the fee is a cost' }),
    refundOf: paymentHash.optional().meta({ description: 'Payment hash of the invoice that this payment refunds' }),
    tokenId,
    alreadyPaid: z
      .boolean()
      .optional()
      .meta({ description: 'Present if `pay` sent nothing, because the invoice was already paid' }),
    invoice: z.string().optional().meta({ description: 'BOLT 11 or BOLT 12 invoice that is paid' }),
    description: z.string().optional(),
    ...requestFacts,
    label: label.optional().meta({ description: 'Private label' }),
    ...withIso({ createdAt: unixSeconds, finishedAt: unixSeconds.optional() }),
    preimage: preimage.optional().meta({ description: 'Proof of payment; present once the payment succeeded' }),
    successAction: z
      .object({
        message: z
          .string()
          .meta({ description: "The server's message, or the raw JSON if the node cannot parse the success action" }),
        url: z.string().optional().meta({ description: 'URL supplied by the payee; the node has not opened it' }),
        secret: z.string().optional().meta({ description: 'Text decrypted with the preimage (LUD-10)' }),
      })
      .optional()
      .meta({ description: 'Success action from the LNURL server (LUD-09). Treat it as untrusted input' }),
    failure: failure.optional(),
    attempts: z.array(
      z.object({
        status: paymentStatus,
        route,
        paymentHash: paymentHash.optional().meta({ description: "Hash of this attempt's HTLC; present for AMP" }),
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
  timeoutSeconds: integer(1, 240).optional().meta({
    description: 'Seconds after which the node stops retrying and the command returns, 1 to 240 (default: 60)',
  }),
};
export const maxParts = integer(1, 16).optional().meta({
  description:
    'Maximum number of parts in flight at once, 1 to 16 (default: 16; always 1 if the payee does not support MPP)',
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
        message:
          "alice could not forward the payment to bob: their channel has too little balance on alice's side or too " +
          'many payments in flight, or bob is offline',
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
          text: '104x1x0 from alice to bob cannot carry 1\u202f000 sat for now',
        },
      ],
    },
    { status: 'succeeded', route: exampleRoute, learnt: [] },
  ],
} satisfies z.input<typeof payment>;

export const paymentLabel = label.optional().meta({ description: 'Private label for the payment' });

const layer = z
  .object({
    nodeId: nodeId.meta({
      description: 'Key for which the layer is encrypted; inside a blinded path, this is a blinded node id',
    }),
    sizeBytes: count.meta({
      description: "Bytes that the layer uses of the onion's 1300, including its length prefix and HMAC",
    }),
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
      'Waits until the payment succeeds or fails. An invoice is never paid twice: if it is already paid, the command ' +
      'shows the earlier payment, even after the invoice has expired. If the earlier payment is still in flight, the ' +
      'error is `payment_in_flight` and the exit status is 5.\n\n' +
      'For an offer (lno1…), a Lightning address or an LNURL, each call fetches a new invoice and makes a new ' +
      'payment. Calls with the same idempotency key pay only once. A Lightning address or an LNURL needs an amount, ' +
      'and the setting addresses.resolver.\n\n' +
      'A Lightning address or a bitcoin: URI may offer several ways to pay. The node tries the next way only after the ' +
      'previous one has failed, always for the same amount, and never on chain. A URI with an invoice is paid only ' +
      'once.\n\n' +
      'If the command times out while an HTLC is in flight, the payment may still succeed. `runnel payment <payment ' +
      'hash>` shows the outcome.',
    http: { method: 'POST', path: '/v1/payments', onlyReads: false, needsChain: true },
    waitsFor: 'payment',
    spends: { done: 'the payment was made' },
    needs: ['pay'],
    input: z.strictObject({
      invoice: paymentRequest.meta({
        description:
          'BOLT 11 or BOLT 12 invoice, offer (lno1…), Lightning address (name@domain), LNURL or bitcoin: URI',
      }),
      amountMsat: msat
        .optional()
        .meta({ description: 'Amount to pay if the invoice has no amount; for an offer, the total for all items' }),
      ...payerTerms,
      ...limitsOfPayment,
      maxParts,
      ...steeringFields,
      ...payerHints,
      records: recordsToSend,
      circular,
      amp: z.boolean().optional().meta({ description: 'Pay an AMP invoice, which yields no proof of payment' }),
      again: z
        .boolean()
        .optional()
        .meta({ description: 'With `amp`: pay although this token has paid the invoice before' }),
      label: paymentLabel,
      idempotencyKey: paymentKey,
      purchase: purchaseTerms.optional().meta({
        description: 'Records the payment as an HTTP purchase, which `GET /v1/purchases` lists with its challenge',
      }),
    }),
    output: payment,
    cli: {
      args: ['invoice'],
      flags: {
        amountMsat: '--amount <sat>',
        ...keyFlag,
        ...payerFlags,
        ...limitFlags,
        ...steeringFlags,
        ...hintsFlag,
        records: '--data <type=hex>',
      },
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
      amountMsat: msat.meta({ description: 'Amount that the destination receives' }),
      records: recordsToSend,
      preimage: preimage.optional().meta({
        description:
          'Preimage: 32 secret random bytes in hex, usable for only one payment (default: generated by the node)',
      }),
      amp: z.boolean().optional().meta({ description: 'Pay by AMP, which can split the amount into parts' }),
      ...limitsOfPayment,
      maxParts: maxParts.meta({
        description: 'With `amp`: maximum number of parts in flight at once, 1 to 16 (default: 16)',
      }),
      ...steeringFields,
      ...payerHints,
      finalCltvDelta: finalCltvDelta(42),
      label: paymentLabel,
      idempotencyKey: paymentKey,
    }),
    output: payment,
    cli: {
      args: ['nodeId', 'amountMsat'],
      flags: {
        amountMsat: '<sat>',
        records: '--data <type=hex>',
        ...keyFlag,
        ...limitFlags,
        ...steeringFlags,
        ...hintsFlag,
        ...finalCltvFlag,
      },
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
      transfers,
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
    summary: 'Show what each hop can read in the onion of a payment attempt',
    description: 'The layers are in route order. The list is empty if the attempt failed before its onion was built.',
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
