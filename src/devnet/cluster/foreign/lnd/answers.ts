/** Reads lnd's answers. Its numbers of 64 bits are strings, and most of its bytes are base64. */
import { z } from 'zod';
import { channelIdOfFunding } from '../../../../../machines/channel/opening/channel-id.ts';
import { formatScid } from '../../../../../protocols/gossip/short-channel-id.ts';
import { hexOf, txidOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { maxOf, sumOf, toMsat, type Sat } from '../../../../../protocols/units.ts';
import type { Channel, Graph, Invoice, Payment, Route } from '../driver.ts';

export const amount = z.string().transform(BigInt);
const seconds = z.string().transform(Number);
const scid = amount.transform(formatScid);
const bytes = z.string().transform((base64) => Buffer.from(base64, 'base64').toString('hex'));

const funds = z.object({
  channel_point: z.string(),
  capacity: amount,
  local_balance: amount,
  remote_balance: amount,
  private: z.boolean(),
});

/**
 * lnd tells balances in whole satoshis, and the opener's without the commitment's fee and anchors. So the opener is
 * given all that the other side and the HTLCs leave.
 */
function fundsOf(told: z.output<typeof funds>, isOpener: boolean, htlcs: Channel['htlcs']) {
  const [txid = '', index] = told.channel_point.split(':');
  const accepterMsat = toMsat(isOpener ? told.remote_balance : told.local_balance);
  const openerMsat = toMsat(told.capacity) - accepterMsat - sumOf(htlcs.map(({ amountMsat }) => amountMsat));
  return {
    channelId: hexOf(channelIdOfFunding(txidOf(txid), Number(index))),
    fundingOutpoint: told.channel_point,
    isOpener,
    isAnnounced: !told.private,
    capacitySat: told.capacity,
    localMsat: isOpener ? openerMsat : accepterMsat,
    remoteMsat: isOpener ? accepterMsat : openerMsat,
    htlcs,
  };
}

const constraints = z.object({ chan_reserve_sat: amount });
const aboveReserve = (balanceSat: Sat, { chan_reserve_sat }: z.output<typeof constraints>) =>
  toMsat(maxOf(0n, balanceSat - chan_reserve_sat));

export const openChannel = funds
  .extend({
    active: z.boolean(),
    remote_pubkey: z.string(),
    chan_id: scid,
    initiator: z.boolean(),
    pending_htlcs: z.array(z.object({ incoming: z.boolean(), amount })),
    local_constraints: constraints,
    remote_constraints: constraints,
  })
  .transform((told): Channel => {
    const htlcs = told.pending_htlcs.map((htlc) => ({ isOffered: !htlc.incoming, amountMsat: toMsat(htlc.amount) }));
    return {
      ...fundsOf(told, told.initiator, htlcs),
      shortChannelId: told.chan_id,
      nodeId: told.remote_pubkey,
      state: 'normal',
      ownState: told.active ? 'active' : 'inactive',
      isOnline: told.active,
      spendableMsat: aboveReserve(told.local_balance, told.local_constraints),
      receivableMsat: aboveReserve(told.remote_balance, told.remote_constraints),
    };
  });

const pending = (state: Channel['state'], ownState: string) =>
  z.array(
    z
      .object({ channel: funds.extend({ remote_node_pub: z.string(), initiator: z.string() }) })
      .transform(({ channel }): Channel => ({
        ...fundsOf(channel, channel.initiator === 'INITIATOR_LOCAL', []),
        nodeId: channel.remote_node_pub,
        state,
        ownState,
        isOnline: false,
        spendableMsat: 0n,
        receivableMsat: 0n,
      })),
  );

export const pendingChannels = z
  .object({
    pending_open_channels: pending('confirming', 'pending_open'),
    waiting_close_channels: pending('closing', 'waiting_close'),
    pending_force_closing_channels: pending('closing', 'pending_force_closing'),
  })
  .transform((lists) => Object.values(lists).flat());

const policy = z
  .object({
    fee_base_msat: amount,
    fee_rate_milli_msat: amount,
    time_lock_delta: z.int(),
    min_htlc: amount,
    max_htlc_msat: amount,
    disabled: z.boolean(),
    last_update: z.int(),
  })
  .transform((told) => ({
    feeBaseMsat: told.fee_base_msat,
    feeProportionalMillionths: Number(told.fee_rate_milli_msat),
    cltvExpiryDelta: told.time_lock_delta,
    htlcMinimumMsat: told.min_htlc,
    htlcMaximumMsat: told.max_htlc_msat,
    disabled: told.disabled,
    updatedAt: told.last_update,
  }));

export const edge = z
  .object({
    channel_id: scid,
    node1_pub: z.string(),
    node2_pub: z.string(),
    capacity: amount,
    node1_policy: policy.nullable(),
    node2_policy: policy.nullable(),
  })
  .transform((told): Graph['channels'][number] => ({
    shortChannelId: told.channel_id,
    node1: told.node1_pub,
    node2: told.node2_pub,
    capacitySat: told.capacity,
    policy1: told.node1_policy ?? undefined,
    policy2: told.node2_policy ?? undefined,
  }));

export const node = z
  .object({
    pub_key: z.string(),
    alias: z.string(),
    last_update: z.int(),
    addresses: z.array(z.object({ addr: z.string() })),
  })
  .transform((told): Graph['nodes'][number] => ({
    nodeId: told.pub_key,
    addresses: told.addresses.map(({ addr }) => addr),
    ...(told.last_update > 0 && { alias: told.alias, updatedAt: told.last_update }),
  }));

const invoiceStatus = { OPEN: 'open', ACCEPTED: 'accepted', SETTLED: 'paid', CANCELED: 'canceled' } as const;

export const invoice = z
  .object({
    r_hash: bytes,
    r_preimage: bytes,
    payment_request: z.string(),
    memo: z.string(),
    value_msat: amount,
    amt_paid_msat: amount,
    state: z.enum(['OPEN', 'ACCEPTED', 'SETTLED', 'CANCELED']),
    creation_date: seconds,
    settle_date: seconds,
    expiry: seconds,
  })
  .transform((told): Invoice => ({
    paymentHash: told.r_hash,
    status: invoiceStatus[told.state],
    createdAt: told.creation_date,
    ...(told.value_msat > 0n && { amountMsat: told.value_msat }),
    ...(told.payment_request !== '' && {
      invoice: told.payment_request,
      description: told.memo,
      expiresAt: told.creation_date + told.expiry,
    }),
    ...(told.state === 'SETTLED' && {
      receivedMsat: told.amt_paid_msat,
      paidAt: told.settle_date,
      preimage: told.r_preimage,
    }),
  }));

const hop = z.object({
  pub_key: z.string(),
  chan_id: scid,
  amt_to_forward_msat: amount,
  fee_msat: amount,
  expiry: z.int(),
});

/** lnd tells of each hop what leaves its node, and Runnel what arrives there. */
const route = z
  .object({ total_time_lock: z.int(), total_fees_msat: amount, total_amt_msat: amount, hops: z.array(hop) })
  .transform((told): Route => ({
    amountMsat: told.total_amt_msat - told.total_fees_msat,
    feeMsat: told.total_fees_msat,
    totalMsat: told.total_amt_msat,
    cltvExpiry: told.total_time_lock,
    hops: told.hops.map((each, index) => ({
      nodeId: each.pub_key,
      shortChannelId: each.chan_id,
      amountMsat: each.amt_to_forward_msat + each.fee_msat,
      feeMsat: each.fee_msat,
      cltvExpiry: told.hops[index - 1]?.expiry ?? told.total_time_lock,
    })),
  }));

const paymentStatus: Readonly<Record<string, Payment['status']>> = { SUCCEEDED: 'succeeded', FAILED: 'failed' };

/** The payment lacks its destination if it is a keysend that found no route. */
export const payment = z
  .object({
    payment_hash: z.string(),
    payment_preimage: z.string(),
    payment_request: z.string(),
    status: z.string(),
    failure_reason: z.string(),
    value_msat: amount,
    fee_msat: amount,
    creation_time_ns: amount,
    htlcs: z.array(z.object({ status: z.string(), route })),
  })
  .transform((told): Omit<Payment, 'destination'> & { readonly destination: string | undefined } => {
    const status = paymentStatus[told.status] ?? 'inFlight';
    const text = told.payment_request || undefined;
    return {
      paymentHash: told.payment_hash,
      status,
      destination: told.htlcs[0]?.route.hops.at(-1)?.nodeId ?? (text && hexOf(decodeInvoice(text).payeeNodeId)),
      amountMsat: told.value_msat,
      feeMsat: told.fee_msat,
      invoice: text,
      createdAt: Number(told.creation_time_ns / 1_000_000_000n),
      routes: told.htlcs.filter((htlc) => htlc.status === 'SUCCEEDED').map((htlc) => htlc.route),
      ...(status === 'succeeded' && { preimage: told.payment_preimage }),
      ...(status === 'failed' && { failure: told.failure_reason }),
    };
  });
