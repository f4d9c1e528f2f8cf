/** Describes the events that the node sends to the API's listeners, and passes them on. */
import { z } from 'zod';
import { channelState, connectionState } from './contract/channel-state.ts';
import { spliceProgress } from './contract/channel-types.ts';
import { ampFacts, invoiceStatus } from './contract/invoices.ts';
import { label } from './contract/labels.ts';
import { messageNumber } from './contract/mail-fields.ts';
import { offerId, payoutId, requestFacts } from './contract/offer-fields.ts';
import { offerStatus, offerSums, payoutProgress, payoutStatus } from './contract/offers.ts';
import { paymentStatus, tokenId } from './contract/payments.ts';
import { outputKind, outputState } from './contract/pending-types.ts';
import { probeStatus } from './contract/probes.ts';
import { bought, shop, sold } from './contract/purchases.ts';
import { keysendMessage, records } from './contract/records.ts';
import { streamState } from './contract/streams.ts';
import {
  blockHeight,
  channelId,
  count,
  hash32,
  msat,
  nodeId,
  outpoint,
  paymentHash,
  sat,
  shortChannelId,
  stateValue,
  txid,
  u64,
  unixMs,
} from './fields.ts';
import { withIso } from './iso-times.ts';
import type { Right } from './rights.ts';

const event = <const Type extends string, Shape extends z.ZodRawShape>(type: Type, description: string, shape: Shape) =>
  z
    .object({
      type: z.literal(type),
      ...withIso({ timeMs: unixMs.meta({ description: "Unix time in milliseconds by the node's clock" }) }),
      ...shape,
    })
    .meta({ description });

/** Describes the progress of a payment or a probe. */
const lastAttempt = {
  tokenId,
  attempt: count.meta({ description: 'Number of attempts made so far' }),
  message: z
    .string()
    .optional()
    .meta({ description: 'Why the last attempt, or the payment or probe as a whole, failed' }),
  route: z
    .array(z.object({ nodeId, shortChannelId }))
    .optional()
    .meta({ description: 'Route of the last attempt, as the channel and receiving node of each hop' }),
  failedHop: count
    .optional()
    .meta({ description: 'Index in `route` of the hop whose node reported the last failure, if known' }),
};

export const eventSchemas = {
  block: event('block', 'The chain has a new tip', { height: blockHeight, hash: hash32 }),
  peer: event('peer', 'A peer connected or disconnected', {
    nodeId,
    connected: z.boolean(),
    reason: z.string().optional(),
  }),
  channel: event('channel', 'The state, the connection, the balance or a splice of a channel changed', {
    channelId,
    nodeId,
    shortChannelId: shortChannelId.optional(),
    state: channelState,
    stateValue,
    connection: connectionState,
    localMsat: msat.meta({ description: 'Our balance, excluding HTLCs in flight' }),
    remoteMsat: msat.meta({ description: "The peer's balance, excluding HTLCs in flight" }),
    splice: spliceProgress.optional().meta({ description: 'Present while a splice is pending' }),
    error: z.string().optional(),
  }),
  htlc: event('htlc', 'An HTLC changed its state', {
    channelId,
    htlcId: u64,
    direction: z.enum(['offered', 'received']),
    paymentHash,
    amountMsat: msat,
    state: z.string().meta({ description: 'New state of the HTLC' }),
  }),
  output: event('output', 'An output of a closed channel changed its state', {
    channelId,
    kind: outputKind,
    outpoint: outpoint.optional().meta({ description: 'Absent for an HTLC that is too small for an output' }),
    state: outputState.meta({ description: 'New state of the output' }),
    amountSat: sat,
  }),
  deposit: event('deposit', 'An unconfirmed deposit appeared, confirmed or left the mempool. Never take it as paid', {
    txid,
    amountSat: sat,
    status: z.enum(['unconfirmed', 'confirmed', 'dropped']).meta({
      description: '`dropped`: the deposit was replaced or evicted, or larger deposits have displaced it from the list',
    }),
  }),
  payment: event('payment', 'A payment made progress, succeeded or failed', {
    paymentHash,
    label: label.optional(),
    status: paymentStatus,
    amountMsat: msat,
    feeMsat: msat,
    transfer: z.boolean().optional(),
    ...lastAttempt,
  }),
  probe: event('probe', 'A probe made progress, arrived or failed', {
    paymentHash,
    status: probeStatus,
    amountMsat: msat,
    ...lastAttempt,
  }),
  alarm: event('alarm', 'An alarm was raised or cleared', {
    code: z.string(),
    message: z.string(),
    raised: z.boolean().meta({ description: 'True when the alarm is raised, false when it clears' }),
    channelId: channelId.optional(),
  }),
  backup: event('backup', 'The file channel.backup changed: copy it to another machine', {
    numChannels: count.meta({ description: 'Number of channels in the backup' }),
  }),
  invoice: event('invoice', 'An invoice was created, accepted, paid, canceled or expired', {
    paymentHash,
    label: label.optional(),
    status: invoiceStatus,
    ...ampFacts,
    paidMsat: msat.optional(),
    receivedMsat: msat.optional(),
    transferredMsat: msat.optional(),
    records,
    message: keysendMessage,
    ...requestFacts,
    heldMsat: msat
      .optional()
      .meta({ description: 'Amount of the accepted HTLCs of a hold invoice that is not yet settled or canceled' }),
    cancelHeight: blockHeight
      .optional()
      .meta({ description: 'Block height at which the node cancels the hold invoice automatically' }),
  }),
  offer: event('offer', 'An offer was created, paid, disabled or expired', {
    offerId,
    label: label.optional(),
    status: offerStatus,
    ...offerSums,
  }),
  payout: event('payout', 'A payout was created, or its status changed', {
    payoutId,
    label: label.optional(),
    tokenId,
    status: payoutStatus,
    ...payoutProgress,
  }),
  purchase: event(
    'purchase',
    'The payment for an HTTP purchase succeeded or failed, or the payer reported its remaining credit',
    {
      paymentHash,
      tokenId,
      ...bought,
    },
  ),
  stream: event(
    'stream',
    'A stream channel was opened, or its state changed. Payments to a server do not cause events',
    streamState,
  ),
  streampayment: event('streampayment', 'This node received a payment from another node over a stream channel', {
    channel: outpoint.meta({ description: 'Outpoint of the stream channel' }),
    nodeId: nodeId.meta({ description: 'Node that paid' }),
    amountMsat: msat,
    totalMsat: msat.meta({
      description:
        'Total paid over the channel, including this payment. It also includes payments whose events were lost in a ' +
        'crash',
    }),
    message: z.string().optional().meta({ description: 'Text that the payer has added' }),
  }),
  // Senders choose how much they write. With that text in it, an event could overrun a stream, and would be logged.
  message: event('message', 'A message arrived; read it with the method `inbox`', {
    number: messageNumber,
    topic: z.string(),
    bytes: count.meta({ description: 'Length of the message' }),
  }),
  sale: event('sale', 'A paywall reported what it sold by HTTP since its last report', { shop, ...sold }),
} as const;

export type EventType = keyof typeof eventSchemas;

/**
 * The rights that let a restricted token hear events of a type. One that may only pay or refund hears of its own
 * payments.
 */
export const heardBy: Readonly<Record<EventType, readonly Right[]>> = {
  block: ['read'],
  peer: ['read'],
  channel: ['read'],
  htlc: ['read'],
  output: ['read'],
  deposit: ['read'],
  payment: ['read', 'pay', 'refund'],
  probe: ['read', 'pay'],
  alarm: ['read'],
  backup: ['read'],
  invoice: ['read', 'invoice'],
  offer: ['read', 'invoice'],
  payout: ['read', 'pay'],
  purchase: ['read', 'pay'],
  stream: ['read'],
  streampayment: ['read'],
  message: ['message'],
  sale: ['read', 'invoice'],
};

export const eventTypes = Object.keys(eventSchemas) as readonly EventType[];
export const eventSchema = z
  .discriminatedUnion('type', [
    eventSchemas.block,
    eventSchemas.peer,
    eventSchemas.channel,
    eventSchemas.htlc,
    eventSchemas.output,
    eventSchemas.deposit,
    eventSchemas.payment,
    eventSchemas.probe,
    eventSchemas.alarm,
    eventSchemas.backup,
    eventSchemas.invoice,
    eventSchemas.offer,
    eventSchemas.payout,
    eventSchemas.purchase,
    eventSchemas.stream,
    eventSchemas.streampayment,
    eventSchemas.message,
    eventSchemas.sale,
  ])
  .meta({ id: 'Event' });

/** An event as the node and the client see it: amounts are bigint. */
export type NodeEvent = z.output<typeof eventSchema>;

/** The source of events for the API. `subscribe` returns a function that ends the subscription. */
export interface NodeEvents {
  subscribe(listener: (event: NodeEvent) => void): () => void;
}

/**
 * Passes each event to every listener at once, in order. The hub keeps no event: a listener that cannot handle one at
 * once must buffer it itself, within bounds. A listener must not throw. If one does, the others still get the event,
 * and `onListenerError` gets the error.
 */
export class EventHub implements NodeEvents {
  readonly #listeners = new Set<(event: NodeEvent) => void>();
  readonly #onListenerError: (error: unknown) => void;

  constructor(onListenerError: (error: unknown) => void = () => {}) {
    this.#onListenerError = onListenerError;
  }

  publish(event: NodeEvent): void {
    for (const listener of this.#listeners) {
      try {
        listener(event);
      } catch (error) {
        this.#onListenerError(error);
      }
    }
  }

  subscribe(listener: (event: NodeEvent) => void): () => void {
    const own = (event: NodeEvent): void => listener(event);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }
}

/** Tells whether an event says that this daemon has stopped leading. No event of the node follows until it leads again. */
export const endsLeadership = (event: NodeEvent): boolean =>
  event.type === 'alarm' && event.code === 'not_leader' && event.raised;
