/** Reads eclair's answers. */
import { z } from 'zod';
import { sumOf } from '../../../../../protocols/units.ts';
import type { Channel, Graph, Invoice, Payment } from '../driver.ts';

export const amount = z.int().transform(BigInt);
export const time = z.object({ unix: z.int() }).transform(({ unix }) => unix);

export const update = z
  .object({
    shortChannelId: z.string(),
    timestamp: time,
    channelFlags: z.object({ isEnabled: z.boolean(), isNode1: z.boolean() }),
    cltvExpiryDelta: z.int(),
    htlcMinimumMsat: amount,
    htlcMaximumMsat: amount,
    feeBaseMsat: amount,
    feeProportionalMillionths: z.int(),
  })
  .transform(({ shortChannelId, timestamp, channelFlags, ...terms }) => ({
    shortChannelId,
    isOfNode1: channelFlags.isNode1,
    policy: { ...terms, disabled: !channelFlags.isEnabled, updatedAt: timestamp },
  }));

/** The type of a channel's data tells how far it has come, also while its state is `OFFLINE`. */
const states: Readonly<Record<string, Channel['state']>> = {
  DATA_WAIT_FOR_FUNDING_CONFIRMED: 'confirming',
  DATA_WAIT_FOR_CHANNEL_READY: 'confirming',
  DATA_WAIT_FOR_DUAL_FUNDING_CONFIRMED: 'confirming',
  DATA_WAIT_FOR_DUAL_FUNDING_READY: 'confirming',
  DATA_NORMAL: 'normal',
  DATA_SHUTDOWN: 'shuttingDown',
  DATA_NEGOTIATING: 'shuttingDown',
  DATA_NEGOTIATING_SIMPLE: 'closing',
  DATA_CLOSING: 'closing',
  DATA_WAIT_FOR_REMOTE_PUBLISH_FUTURE_COMMITMENT: 'closing',
};

const commitment = z.object({
  fundingInput: z.string(),
  fundingAmount: amount,
  localFunding: z.object({ shortChannelId: z.string().optional() }),
  localCommit: z.object({
    spec: z.object({
      htlcs: z.array(z.object({ direction: z.enum(['IN', 'OUT']), amountMsat: amount })),
      toLocal: amount,
      toRemote: amount,
    }),
  }),
});

/** `channelbalances` tells what a channel can send and receive. */
const channel = z
  .object({
    nodeId: z.string(),
    channelId: z.string(),
    state: z.string(),
    data: z.object({
      type: z.string(),
      commitments: z.object({
        channelParams: z.object({
          localParams: z.object({ isChannelOpener: z.boolean() }),
          channelFlags: z.object({ announceChannel: z.boolean() }),
        }),
        active: z.tuple([commitment], z.unknown()),
      }),
    }),
  })
  .transform(({ nodeId, channelId, state, data }): Omit<Channel, 'spendableMsat' | 'receivableMsat'> => {
    const { channelParams, active } = data.commitments;
    const [{ fundingInput, fundingAmount, localFunding, localCommit }] = active;
    const { htlcs, toLocal, toRemote } = localCommit.spec;
    return {
      channelId,
      fundingOutpoint: fundingInput,
      shortChannelId: localFunding.shortChannelId,
      nodeId,
      state: states[data.type] ?? 'closing',
      ownState: state,
      isOnline: state !== 'OFFLINE' && state !== 'SYNCING',
      isOpener: channelParams.localParams.isChannelOpener,
      isAnnounced: channelParams.channelFlags.announceChannel,
      capacitySat: fundingAmount,
      localMsat: toLocal,
      remoteMsat: toRemote,
      htlcs: htlcs.map(({ direction, amountMsat }) => ({ isOffered: direction === 'OUT', amountMsat })),
    };
  });

/** eclair also lists channels that have no funding yet, and closed ones for another minute. From 0.14 on, those have no type. */
export const channels = z
  .array(z.looseObject({ state: z.string(), data: z.looseObject({ type: z.string().default('') }) }))
  .transform((all): unknown => all.filter(({ state, data }) => state !== 'CLOSED' && data.type in states))
  .pipe(z.array(channel));

export const node = z
  .object({ nodeId: z.string(), alias: z.string(), timestamp: time, addresses: z.array(z.string()) })
  .transform(({ timestamp, ...told }): Graph['nodes'][number] => ({ ...told, updatedAt: timestamp }));

const bolt11 = z.object({
  serialized: z.string(),
  paymentHash: z.string(),
  description: z.string().optional(),
  amount: amount.optional(),
  timestamp: z.int(),
  expiry: z.int().default(3_600),
});

export const openInvoice = bolt11.transform((told): Invoice => ({
  paymentHash: told.paymentHash,
  invoice: told.serialized,
  description: told.description,
  amountMsat: told.amount,
  status: (told.timestamp + told.expiry) * 1_000 < Date.now() ? 'expired' : 'open',
  createdAt: told.timestamp,
  expiresAt: told.timestamp + told.expiry,
}));

export const received = z
  .object({
    invoice: openInvoice,
    paymentPreimage: z.string(),
    paymentType: z.string(),
    status: z.object({ type: z.string(), amount: amount.optional(), receivedAt: time.optional() }),
  })
  .transform(({ invoice, paymentPreimage, paymentType, status }): Invoice => {
    if (status.type !== 'received') return invoice;
    const { paymentHash, createdAt } = invoice;
    // For a keysend that arrives, eclair makes up an invoice that no payer has seen.
    const asked = paymentType === 'KeySend' ? { paymentHash, createdAt } : invoice;
    return {
      ...asked,
      status: 'paid',
      receivedMsat: status.amount,
      paidAt: status.receivedAt,
      preimage: paymentPreimage,
    };
  });

const part = z.object({
  paymentHash: z.string(),
  recipientNodeId: z.string(),
  recipientAmount: amount,
  createdAt: time,
  invoice: z.object({ serialized: z.string() }).optional(),
  status: z.object({
    type: z.enum(['pending', 'sent', 'failed']),
    feesPaid: amount.default(0n),
    paymentPreimage: z.string().optional(),
    failures: z.array(z.object({ failureMessage: z.string() })).default([]),
  }),
});

/** eclair lists each part of each try by itself. There is no payment without a part. */
export const payment = z.array(part).transform((parts): Payment | undefined => {
  const [first] = parts;
  if (first === undefined) return undefined;
  const statuses = parts.map(({ status }) => status);
  const has = (type: string): boolean => statuses.some((status) => status.type === type);
  const status = has('pending') ? 'inFlight' : has('sent') ? 'succeeded' : 'failed';
  return {
    paymentHash: first.paymentHash,
    status,
    destination: first.recipientNodeId,
    amountMsat: first.recipientAmount,
    feeMsat: statuses.reduce((total, { feesPaid }) => total + feesPaid, 0n),
    invoice: first.invoice?.serialized,
    createdAt: first.createdAt,
    preimage: statuses.find(({ type }) => type === 'sent')?.paymentPreimage,
    ...(status === 'failed' && { failure: statuses.flatMap(({ failures }) => failures).at(-1)?.failureMessage }),
    routes: [],
  };
});

/** From 0.14 on, a part of a payment that arrived has other names for its fee and its time. */
const sentPart = z.union([
  z.object({ feesPaid: amount, timestamp: time }),
  z.object({ fees: amount, startedAt: time }).transform((told) => ({ feesPaid: told.fees, timestamp: told.startedAt })),
]);

/** The audit has the payments that arrived, and no others. A `payinvoice` that waits answers in the same form. */
export const sent = z
  .object({
    paymentHash: z.string(),
    paymentPreimage: z.string(),
    recipientNodeId: z.string(),
    recipientAmount: amount,
    parts: z.array(sentPart),
  })
  .transform((told): Payment => ({
    paymentHash: told.paymentHash,
    status: 'succeeded',
    destination: told.recipientNodeId,
    amountMsat: told.recipientAmount,
    feeMsat: told.parts.reduce((total, { feesPaid }) => total + feesPaid, 0n),
    createdAt: told.parts[0]?.timestamp ?? 0,
    preimage: told.paymentPreimage,
    routes: [],
  }));

/** From 0.14 on, the audit has the HTLCs of a forward in place of their sums. */
export const relayed = z.union([
  z
    .object({ amountIn: amount, amountOut: amount, settledAt: time })
    .transform((told) => ({ feeMsat: told.amountIn - told.amountOut, timeMs: told.settledAt * 1_000 })),
  z
    .object({ incoming: z.array(z.object({ amount })), outgoing: z.array(z.object({ amount, settledAt: time })) })
    .transform(({ incoming, outgoing }) => ({
      feeMsat: sumOf(incoming.map((htlc) => htlc.amount)) - sumOf(outgoing.map((htlc) => htlc.amount)),
      timeMs: Math.max(0, ...outgoing.map(({ settledAt }) => settledAt)) * 1_000,
    })),
]);
