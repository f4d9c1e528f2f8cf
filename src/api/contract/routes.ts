/** Methods that find routes without paying, and that pay in a circle to rebalance channels. */
import { z } from 'zod';
import { channelRef, integer, msat, nodeRef, shortChannelId } from '../fields.ts';
import { method } from '../method.ts';
import { ALICE, BOB, SCID } from './examples.ts';
import { keyFlag, paymentKey } from './idempotency.ts';
import { examplePayment, exampleRoute, limitFlags, limitsOfPayment, payment, route } from './payments.ts';
import { avoidFields, avoidFlags, finalCltvDelta, finalCltvFlag, steeringFields, steeringFlags } from './steering.ts';

const chancePpm = integer(0, 1_000_000);

const reason = z
  .object({
    shortChannelId,
    feeMsat: msat,
    lockPriceMsat: msat.meta({ description: "Score penalty for this channel's CLTV delta" }),
    riskPriceMsat: msat.meta({ description: 'Score penalty for the risk that this channel fails the payment' }),
    chancePpm: chancePpm.meta({ description: 'Probability that this channel can carry the amount, in millionths' }),
    atLeastMsat: msat.meta({ description: 'Estimated lower bound of the balance on the sending side' }),
    lessThanMsat: msat.meta({ description: 'Estimated upper bound (exclusive) of the balance on the sending side' }),
    learned: z
      .boolean()
      .meta({ description: 'Whether earlier attempts improved the estimate; otherwise only the capacity is known' }),
  })
  .meta({ id: 'HopReason' });

const weighedRoute = route
  .extend({
    costMsat: msat.meta({
      description: 'Score of the route, lowest is best: fees plus penalties for the timelock and the risk of failure',
    }),
    chancePpm: chancePpm.meta({
      description: 'Probability that all channels of the route can carry the amount, in millionths',
    }),
    reasons: z
      .array(reason)
      .optional()
      .meta({ description: 'What each channel after our own adds to the score; present if `why` was set' }),
  })
  .meta({ id: 'WeighedRoute' });

const exampleReason = {
  shortChannelId: '104x1x0',
  feeMsat: '1100',
  lockPriceMsat: '600',
  riskPriceMsat: '10510',
  chancePpm: 999_000,
  atLeastMsat: '0',
  lessThanMsat: '1000000001',
  learned: false,
};
const exampleWeighed = { ...exampleRoute, costMsat: '12210', chancePpm: 999_000, reasons: [exampleReason] };
const exampleWeights = { attemptCostMsat: '10000', attemptCostPpm: 500, timeValuePpb: 15 };

export const routesMethods = {
  route: method({
    summary: 'Find the best routes to a node, without paying',
    description:
      'The best route has the lowest score. The score is the sum of the fees, a penalty for the timelock, and a ' +
      'penalty for the risk of failure. --why shows what each channel adds. --attempt-cost, --attempt-ppm and ' +
      '--time-ppb change the penalties for this search.',
    http: { method: 'GET', path: '/v1/route' },
    needs: ['read'],
    input: z.strictObject({
      nodeId: nodeRef,
      amountMsat: msat.meta({ description: 'Amount that the destination receives' }),
      maxFeeMsat: limitsOfPayment.maxFeeMsat,
      maxCltvExpiryDelta: limitsOfPayment.maxCltvExpiryDelta,
      count: integer(1, 10)
        .optional()
        .meta({ description: 'Number of routes to show, best first, 1 to 10 (default: 1)' }),
      maxParts: integer(1, 16)
        .optional()
        .meta({ description: 'Split the amount into up to this many parts, 1 to 16 (default: 1)' }),
      why: z.boolean().optional().meta({ description: 'Show what each channel adds to the score' }),
      finalCltvDelta: finalCltvDelta(42),
      ...steeringFields,
    }),
    output: z.object({
      weights: z.object({
        attemptCostMsat: msat,
        attemptCostPpm: integer(0, 1_000_000_000),
        timeValuePpb: integer(0, 1_000_000_000),
      }),
      parts: z
        .boolean()
        .meta({ description: 'True: the routes are parts of one payment. False: each route carries the whole amount' }),
      routes: z.array(weighedRoute),
    }),
    cli: {
      args: ['nodeId', 'amountMsat'],
      flags: {
        amountMsat: '<sat>',
        maxFeeMsat: limitFlags.maxFeeMsat,
        maxCltvExpiryDelta: limitFlags.maxCltvExpiryDelta,
        maxParts: '--parts <number>',
        ...finalCltvFlag,
        ...steeringFlags,
      },
      example: `runnel route ${BOB} 1000 --count 3 --why`,
    },
    example: {
      input: { nodeId: BOB, amountMsat: '1000000', why: true },
      output: { weights: exampleWeights, parts: false, routes: [exampleWeighed] },
    },
  }),
  rebalance: method({
    summary: 'Move balance from one of our channels to another',
    description:
      'Makes a circular payment: the money leaves through one channel and comes back through another. Give --from, ' +
      '--to or both. The nodes in between charge their usual fees. If the last peer returns the money over a ' +
      'channel that you did not allow, the node refuses it and pays no fee.',
    http: { method: 'POST', path: '/v1/payments/rebalance', onlyReads: false, needsChain: true },
    waitsFor: 'payment',
    spends: { done: 'the payment was made', shownBy: '`runnel payments --transfers`' },
    needs: ['pay'],
    input: z.strictObject({
      amountMsat: msat.meta({ description: 'Amount to move' }),
      from: channelRef
        .optional()
        .meta({ description: 'Channel through which the money leaves (default: any other than --to)' }),
      to: channelRef
        .optional()
        .meta({ description: 'Channel through which the money comes back (default: any other than --from)' }),
      ...limitsOfPayment,
      ...avoidFields,
      idempotencyKey: paymentKey,
    }),
    output: payment,
    cli: {
      args: ['amountMsat'],
      flags: {
        amountMsat: '<sat>',
        from: '--from <channel>',
        to: '--to <channel>',
        ...limitFlags,
        ...avoidFlags,
        ...keyFlag,
      },
      example: `runnel rebalance 50000 --from ${SCID} --to 104x1x0 --max-fee 20`,
    },
    example: {
      input: { amountMsat: '1000000', from: SCID, to: '104x1x0', maxFeeMsat: '20000' },
      output: { ...examplePayment, destination: ALICE, description: 'rebalance' },
    },
  }),
};
