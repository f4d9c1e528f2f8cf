/** Reads Core Lightning's answers. */
import { z } from 'zod';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { maxOf, sumOf, toSatFloor } from '../../../../../protocols/units.ts';
import type { Channel, Graph, Invoice, Payment, Policy } from '../driver.ts';

export const msat = z.int().transform(BigInt);

const states: Readonly<Record<string, Channel['state']>> = {
  CHANNELD_AWAITING_LOCKIN: 'confirming',
  DUALOPEND_AWAITING_LOCKIN: 'confirming',
  CHANNELD_NORMAL: 'normal',
  CHANNELD_AWAITING_SPLICE: 'normal',
  CHANNELD_SHUTTING_DOWN: 'shuttingDown',
  CLOSINGD_SIGEXCHANGE: 'shuttingDown',
  CLOSINGD_COMPLETE: 'closing',
  AWAITING_UNILATERAL: 'closing',
  FUNDING_SPEND_SEEN: 'closing',
  ONCHAIN: 'closing',
};

const stage = z.looseObject({ state: z.string(), status: z.array(z.string()).default([]) });

/** Core Lightning lists a channel for 100 more blocks once it has nothing left to do for it. */
const isFundedAndNotOver = ({ state, status }: z.output<typeof stage>): boolean =>
  state in states && !status.some((line) => line.includes('All outputs resolved'));

const channel = z
  .object({
    peer_id: z.string(),
    peer_connected: z.boolean(),
    reestablished: z.boolean().optional(),
    state: z.string(),
    channel_id: z.string(),
    short_channel_id: z.string().optional(),
    funding_txid: z.string(),
    funding_outnum: z.int(),
    opener: z.enum(['local', 'remote']),
    private: z.boolean(),
    to_us_msat: msat,
    total_msat: msat,
    spendable_msat: msat,
    receivable_msat: msat,
    htlcs: z.array(z.object({ direction: z.enum(['in', 'out']), amount_msat: msat })),
  })
  .transform((told): Channel => {
    // Each side's balance still holds the HTLCs that it has offered.
    const offered = (by: 'in' | 'out') =>
      sumOf(told.htlcs.filter(({ direction }) => direction === by).map(({ amount_msat }) => amount_msat));
    return {
      channelId: told.channel_id,
      fundingOutpoint: `${told.funding_txid}:${told.funding_outnum}`,
      shortChannelId: told.short_channel_id,
      nodeId: told.peer_id,
      state: states[told.state] ?? 'closing',
      ownState: told.state,
      isOnline: told.peer_connected && told.reestablished !== false,
      isOpener: told.opener === 'local',
      isAnnounced: !told.private,
      capacitySat: toSatFloor(told.total_msat),
      localMsat: maxOf(0n, told.to_us_msat - offered('out')),
      remoteMsat: maxOf(0n, told.total_msat - told.to_us_msat - offered('in')),
      spendableMsat: told.spendable_msat,
      receivableMsat: told.receivable_msat,
      htlcs: told.htlcs.map((htlc) => ({ isOffered: htlc.direction === 'out', amountMsat: htlc.amount_msat })),
    };
  });

export const channels = z
  .array(stage)
  .transform((all): unknown => all.filter(isFundedAndNotOver))
  .pipe(z.array(channel));

export const ownPolicy = z
  .object({
    fee_base_msat: msat,
    fee_proportional_millionths: z.int(),
    cltv_expiry_delta: z.int(),
    htlc_minimum_msat: msat,
    htlc_maximum_msat: msat,
  })
  .transform((told): Policy => ({
    feeBaseMsat: told.fee_base_msat,
    feeProportionalMillionths: told.fee_proportional_millionths,
    cltvExpiryDelta: told.cltv_expiry_delta,
    htlcMinimumMsat: told.htlc_minimum_msat,
    htlcMaximumMsat: told.htlc_maximum_msat,
    disabled: false,
  }));

/** Core Lightning lists each direction of a channel by itself. */
export const edges = z
  .array(
    z.object({
      short_channel_id: z.string(),
      source: z.string(),
      destination: z.string(),
      amount_msat: msat,
      active: z.boolean(),
      last_update: z.int(),
      base_fee_millisatoshi: msat,
      fee_per_millionth: z.int(),
      delay: z.int(),
      htlc_minimum_msat: msat,
      htlc_maximum_msat: msat,
    }),
  )
  .transform((directions): Graph['channels'] => {
    const byId = new Map<string, Graph['channels'][number]>();
    for (const { short_channel_id: shortChannelId, source, destination, ...told } of directions) {
      const [node1 = '', node2 = ''] = [source, destination].sort();
      const edge: Graph['channels'][number] = byId.get(shortChannelId) ?? { shortChannelId, node1, node2 };
      edge.capacitySat = toSatFloor(told.amount_msat);
      edge[source === node1 ? 'policy1' : 'policy2'] = {
        feeBaseMsat: told.base_fee_millisatoshi,
        feeProportionalMillionths: told.fee_per_millionth,
        cltvExpiryDelta: told.delay,
        htlcMinimumMsat: told.htlc_minimum_msat,
        htlcMaximumMsat: told.htlc_maximum_msat,
        disabled: !told.active,
        updatedAt: told.last_update,
      };
      byId.set(shortChannelId, edge);
    }
    return [...byId.values()];
  });

export const node = z
  .object({
    nodeid: z.string(),
    alias: z.string().optional(),
    last_timestamp: z.int().optional(),
    addresses: z.array(z.object({ address: z.string().optional(), port: z.int() })).default([]),
  })
  .transform((told): Graph['nodes'][number] => ({
    nodeId: told.nodeid,
    alias: told.alias,
    updatedAt: told.last_timestamp,
    addresses: told.addresses.flatMap(({ address, port }) => (address === undefined ? [] : [`${address}:${port}`])),
  }));

const toldInvoice = z.object({
  payment_hash: z.string(),
  label: z.string(),
  bolt11: z.string().optional(),
  description: z.string().optional(),
  status: z.enum(['unpaid', 'paid', 'expired']),
  amount_msat: msat.optional(),
  amount_received_msat: msat.optional(),
  expires_at: z.int(),
  paid_at: z.int().optional(),
  payment_preimage: z.string().optional(),
});

/** Core Lightning does not tell when it made an invoice, but the invoice itself does. */
export const invoice = toldInvoice.transform((told): Invoice => {
  // For a keysend that arrives, it makes up an invoice that no payer has seen.
  const text = told.label.startsWith('keysend-') ? undefined : told.bolt11;
  return {
    paymentHash: told.payment_hash,
    status: told.status === 'unpaid' ? 'open' : told.status,
    amountMsat: told.amount_msat,
    createdAt: text === undefined ? (told.paid_at ?? told.expires_at) : decodeInvoice(text).timestamp,
    receivedMsat: told.amount_received_msat,
    paidAt: told.paid_at,
    preimage: told.payment_preimage,
    ...(text !== undefined && { invoice: text, description: told.description, expiresAt: told.expires_at }),
  };
});

const paymentStatus = { complete: 'succeeded', failed: 'failed', pending: 'inFlight' } as const;

/** Core Lightning tells no amount of a payment that failed. */
export const payment = z
  .object({
    payment_hash: z.string(),
    status: z.enum(['complete', 'failed', 'pending']),
    destination: z.string().optional(),
    amount_msat: msat.default(0n),
    amount_sent_msat: msat.default(0n),
    bolt11: z.string().optional(),
    created_at: z.number(),
    preimage: z.string().optional(),
  })
  .transform(({ destination, ...told }): Payment | undefined =>
    destination === undefined
      ? undefined
      : {
          paymentHash: told.payment_hash,
          status: paymentStatus[told.status],
          destination,
          amountMsat: told.amount_msat,
          feeMsat: maxOf(0n, told.amount_sent_msat - told.amount_msat),
          invoice: told.bolt11,
          createdAt: Math.floor(told.created_at),
          preimage: told.preimage,
          routes: [],
        },
  );
