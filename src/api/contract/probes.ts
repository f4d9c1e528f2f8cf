/** Sends and lists probes: HTLCs that test whether a payment would arrive, without paying. */
import { z } from 'zod';
import { invoiceIn } from '../../common/input/invoice-text.ts';
import { codeIn } from '../../common/input/payment-code.ts';
import { splitLink } from '../../common/input/payment-link.ts';
import {
  blockHeight,
  bolt11,
  count,
  integer,
  msat,
  nodeId,
  paymentHash,
  paymentRef,
  shortChannelId,
  unixSeconds,
} from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, HASH } from './examples.ts';
import { paging, skippedRows } from './lists.ts';
import { exampleRoute, failure, learnt, limitFlags, limitsOfPayment, route, tokenId } from './payments.ts';
import { steeringFields, steeringFlags } from './steering.ts';

export const probeStatus = z.enum(['inFlight', 'arrived', 'failed']).meta({
  id: 'ProbeStatus',
  description: '`arrived`: the probe reached the payee. `failed`: no working route was found',
});

const target = z
  .string()
  .overwrite((text) => (splitLink(text) ? codeIn(text, ['bolt11']) : invoiceIn(text)))
  .min(1, { error: 'expected a node id, an alias, or a BOLT 11 invoice, got nothing' })
  .max(7_089)
  .meta({ description: "Payee's node id, its first 4 or more digits, the alias, or a BOLT 11 invoice" });

const held = z
  .object({
    shortChannelId: shortChannelId.meta({ description: 'Our channel through which the probe left' }),
    nodeId: nodeId.meta({ description: 'Peer of the outgoing channel' }),
    amountMsat: msat.meta({ description: 'Amount that is locked while the probe is in flight' }),
    cltvExpiry: blockHeight.meta({
      description:
        'Block height at which the HTLC expires. If the HTLC has not failed back by then, the node recovers the ' +
        'funds on chain',
    }),
    blocksLeft: count.meta({ description: 'Blocks until the HTLC expires' }),
    isWithPeer: z
      .boolean()
      .meta({ description: 'Whether the probe has left our channel, so that the peer or a later node holds it' }),
    text: z.string().meta({ description: 'Human-readable summary' }),
  })
  .meta({ id: 'HeldProbe', description: 'The HTLC of a probe that is still in flight' });

export const probe = z
  .object({
    paymentHash: paymentHash.meta({ description: 'Random payment hash, which belongs to no invoice' }),
    status: probeStatus,
    destination: nodeId,
    tokenId,
    destinationAlias: z.string().optional().meta({ description: "The payee's alias" }),
    amountMsat: msat.meta({ description: 'Amount that the payee would receive' }),
    invoice: bolt11.optional().meta({ description: 'Invoice that was probed' }),
    description: z.string().optional(),
    ...withIso({ createdAt: unixSeconds, finishedAt: unixSeconds.optional() }),
    feeMsat: msat.optional().meta({ description: 'Fees that a payment would cost; present if the probe arrived' }),
    cltvExpiryDelta: count.optional().meta({
      description: 'Maximum number of blocks for which a payment would lock funds; present if the probe arrived',
    }),
    route: route.optional().meta({ description: 'Route on which the probe arrived' }),
    failure: failure.optional(),
    held: held.optional().meta({ description: 'Present while the probe is in flight' }),
    attempts: z.array(
      z.object({
        status: z.enum(['inFlight', 'arrived', 'stopped', 'notSent']).meta({
          description:
            '`stopped`: a node on the route failed the probe. `notSent`: our own channel could not add the HTLC, so ' +
            'the route was not tested',
        }),
        route,
        failure: failure.optional(),
        failedHop: count
          .optional()
          .meta({ description: 'Index in `route.hops` of the hop whose node failed the probe, if known' }),
        text: z.string().meta({ description: 'Human-readable result of the attempt' }),
        learnt: z.array(learnt),
      }),
    ),
  })
  .meta({ id: 'Probe', description: 'An HTLC that nobody can settle, sent to test a route' });

const exampleProbe = {
  paymentHash: HASH,
  status: 'arrived',
  destination: BOB,
  amountMsat: '1000000',
  createdAt: 1_795_000_000,
  finishedAt: 1_795_000_001,
  feeMsat: '1100',
  cltvExpiryDelta: 61,
  route: exampleRoute,
  attempts: [
    {
      status: 'stopped',
      route: exampleRoute,
      failure: {
        code: 'temporary_channel_failure',
        message: 'the channel cannot carry it now',
        nodeId: ALICE,
        shortChannelId: '104x1x0',
      },
      failedHop: 0,
      text: 'stopped at alice, hop 1 of 2: its channel 104x1x0 to bob cannot carry it now (temporary_channel_failure)',
      learnt: [],
    },
    { status: 'arrived', route: exampleRoute, text: 'reached bob, the payee, over 2 hops', learnt: [] },
  ],
} satisfies z.input<typeof probe>;

export const probesMethods = {
  probe: method({
    summary: 'Test whether a payment would arrive, without paying',
    description:
      'Sends an HTLC with a random payment hash, so nobody can settle it and nothing is paid. If the payee rejects ' +
      'the HTLC, the route works. If an intermediate node fails it, this node records the failure and tries the next ' +
      'route. Probes do not use MPP: each carries the whole amount.\n\n' +
      'The command waits for the outcome. If it times out while the HTLC is in flight, check later with `runnel ' +
      'probes <payment hash>`.',
    http: { method: 'POST', path: '/v1/probes', onlyReads: false, needsChain: true },
    waitsFor: 'probe',
    needs: ['pay'],
    input: z.strictObject({
      target,
      amountMsat: msat.optional().meta({ description: 'Amount to test; not needed if the invoice has an amount' }),
      maxFeeMsat: limitsOfPayment.maxFeeMsat,
      maxCltvExpiryDelta: limitsOfPayment.maxCltvExpiryDelta,
      timeoutSeconds: limitsOfPayment.timeoutSeconds,
      maxAttempts: integer(1, 100)
        .optional()
        .meta({ description: 'Maximum number of routes to try, 1 to 100 (default: 10)' }),
      ...steeringFields,
    }),
    output: probe,
    cli: {
      args: ['target', 'amountMsat'],
      flags: { amountMsat: '<sat>', maxAttempts: '--attempts <number>', ...limitFlags, ...steeringFlags },
      example: `runnel probe ${BOB} 1000 --max-fee 10`,
    },
    example: { input: { target: BOB, amountMsat: '1000000', maxFeeMsat: '10000' }, output: exampleProbe },
  }),
  probes: method({
    summary: 'List the probes that this node made, or show one',
    description: 'The node keeps the last 1,000 finished probes. Probes never appear among payments.',
    http: { method: 'GET', path: '/v1/probes' },
    needs: ['read'],
    input: z.strictObject({
      paymentHash: paymentRef.optional().meta({ description: 'Only the probe with this payment hash or hash prefix' }),
      status: probeStatus.optional().meta({ description: 'Only probes with this status' }),
      ...paging,
    }),
    output: z.object({ total: count, probes: z.array(probe), ...skippedRows }),
    cli: { args: ['paymentHash'], example: 'runnel probes --status failed' },
    example: { input: { status: 'arrived' }, output: { total: 1, probes: [exampleProbe] } },
  }),
};
