/** Answers the methods of bLIP 51. */
import { priceSat } from '../../../machines/liquidity/sale-prices.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { LSPS_CODES, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import type { LspsParams, LspsResult } from '../../../protocols/lsps/methods.ts';
import { toMsat, toSatFloor, type NodeId } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { LspsHandlers } from '../../lightning/lsps/lsps-link.ts';
import { SHORTAGES } from './capital.ts';
import type { Selling } from './context.ts';
import { BLOCK_MS } from './lease.ts';
import { checkQuota, ORDER_QUOTA, rejection } from './quotas.ts';
import { CONFIRMS_WITHIN_BLOCKS } from './sale-feerates.ts';
import type { Sale } from './sale-store.ts';

type Options = LspsResult<'lsps1.get_info'>;
type Request = LspsParams<'lsps1.create_order'>;

const INVOICE_SECONDS = 3_600;
/** An unpaid order outlives its invoice by this time, so that its buyer can learn that it has failed. */
const KEPT_MS = 10 * 60_000;

const isoOf = (timeMs: number): string => new Date(timeMs).toISOString();

export function orderMethods(selling: Selling): Pick<LspsHandlers, Extract<keyof LspsHandlers, `lsps1.${string}`>> {
  const { settings, sales, feerates, payments } = selling;
  const { clock } = selling.options;
  const options: Options = {
    min_required_channel_confirmations: 1,
    min_funding_confirms_within_blocks: CONFIRMS_WITHIN_BLOCKS,
    supports_zero_channel_reserve: false,
    max_channel_expiry_blocks: settings.leaseBlocks,
    min_initial_client_balance_sat: 0n,
    max_initial_client_balance_sat: 0n,
    min_initial_lsp_balance_sat: settings.minChannelSat,
    max_initial_lsp_balance_sat: settings.maxChannelSat,
    min_channel_balance_sat: settings.minChannelSat,
    max_channel_balance_sat: settings.maxChannelSat,
  };
  return {
    'lsps1.get_info': () => options,
    async 'lsps1.create_order'(buyer, request) {
      checkRequest(request, options);
      const feeratePerKw = await feerates.forPrices();
      return orderView(
        await payments.inTurnApi.begin(() => createOrder(selling, buyer, request, feeratePerKw)),
        clock.now(),
      );
    },
    'lsps1.get_order'(buyer, { order_id: id }) {
      const sale = sales.get(id);
      return orderView(sale?.buyer === buyer ? sale : undefined, clock.now());
    },
  };
}

/** Throws the errors of bLIP 51, "2. lsps1.create_order". */
function checkRequest(request: Request, options: Options): void {
  if (request.token) throw new LspsRefusal(LSPS_CODES.unknownOrderToken, peerText`Unrecognized or stale token`);
  if (request.channel_expiry_blocks === 0) {
    const data = { property: 'channel_expiry_blocks', message: peerText`expected at least 1 block`, unrecognized: [] };
    throw new LspsRefusal(LSPS_CODES.invalidParams, peerText`Invalid params`, data);
  }
  const limits = [
    ['min_initial_lsp_balance_sat', request.lsp_balance_sat, 'sat of capacity'],
    ['max_initial_lsp_balance_sat', request.lsp_balance_sat, 'sat of capacity'],
    ['max_initial_client_balance_sat', request.client_balance_sat, "sat on the buyer's side"],
    ['min_required_channel_confirmations', request.required_channel_confirmations, 'confirmation'],
    ['min_funding_confirms_within_blocks', request.funding_confirms_within_blocks, 'blocks for the funding'],
    ['max_channel_expiry_blocks', request.channel_expiry_blocks, 'blocks of lease'],
  ] as const;
  for (const [property, value, unit] of limits) {
    const [limit, isMinimum] = [options[property], property.startsWith('min')];
    if (isMinimum ? value >= limit : value <= limit) continue;
    const message = peerText`expected at ${isMinimum ? 'least' : 'most'} ${limit} ${unit}, got ${value}`;
    throw new LspsRefusal(LSPS_CODES.optionMismatch, peerText`Option mismatch`, { property, message });
  }
}

function createOrder(selling: Selling, buyer: NodeId, request: Request, feeratePerKw: number): Sale {
  const { settings, sales, capital, channels, payments, options } = selling;
  const { lsp_balance_sat: capacitySat, channel_expiry_blocks: leaseBlocks } = request;
  const hasChannel = channels.ofPeer(buyer).some(({ isConfirmed }) => isConfirmed);
  checkQuota(ORDER_QUOTA, sales.unpaidOrders(buyer), hasChannel);
  const shortage = capital.orderShortage(capacitySat, feeratePerKw);
  if (shortage === 'losses' || shortage === 'damaged') throw rejection(capital.refuse(shortage));
  if (shortage !== undefined) throw rejection(SHORTAGES[shortage]);
  const feeMsat = toMsat(priceSat(settings, capacitySat, feeratePerKw));
  const {
    paymentHash,
    invoice = '',
    expiresAtMs = 0,
  } = payments.inTurnApi.invoices.create({
    amountMsat: feeMsat,
    description: `Channel of ${capacitySat} sat for ${leaseBlocks} blocks to ${buyer}`,
    expirySeconds: INVOICE_SECONDS,
    hold: {},
    isTemporary: true,
  });
  const sale: Sale = {
    id: hexOf(options.randomBytes(16)),
    kind: 'order',
    state: 'awaitingPayment',
    buyer,
    capacitySat,
    leaseBlocks,
    feeMsat,
    paymentHash,
    createdAtMs: options.clock.now(),
    deadlineMs: expiresAtMs + KEPT_MS,
    attempts: 0,
    costSat: 0n,
    riskSat: 0n,
    order: {
      invoice,
      expiresAtMs,
      announce: request.announce_channel,
      confirmations: request.required_channel_confirmations,
      confirmsWithinBlocks: request.funding_confirms_within_blocks,
      hasNullToken: request.token === null,
    },
  };
  sales.set(sale);
  return sale;
}

/** The payment of a failed order ends as `REFUNDED`, also if none came: bLIP 51 has no other state for that. */
function paymentState(
  { state, paidAtMs, order }: Sale,
  hasFailed: boolean,
): 'EXPECT_PAYMENT' | 'HOLD' | 'PAID' | 'REFUNDED' {
  if (hasFailed) return 'REFUNDED';
  if (state === 'awaitingPayment') return 'EXPECT_PAYMENT';
  return paidAtMs !== undefined || order?.hasNullToken === true ? 'PAID' : 'HOLD';
}

function orderView(sale: Sale | undefined, nowMs: number): LspsResult<'lsps1.get_order'> {
  if (sale?.order === undefined) throw new LspsRefusal(LSPS_CODES.orderNotFound, peerText`Not found`);
  const { order, funding, leaseBlocks } = sale;
  const hasFailed = sale.problem !== undefined || (sale.state === 'awaitingPayment' && nowMs >= order.expiresAtMs);
  return {
    order_id: sale.id,
    lsp_balance_sat: sale.capacitySat,
    client_balance_sat: 0n,
    required_channel_confirmations: order.confirmations,
    funding_confirms_within_blocks: order.confirmsWithinBlocks,
    channel_expiry_blocks: leaseBlocks,
    token: order.hasNullToken ? null : '',
    announce_channel: order.announce,
    created_at: isoOf(sale.createdAtMs),
    order_state: hasFailed ? 'FAILED' : funding === undefined ? 'CREATED' : 'COMPLETED',
    payment: {
      bolt11: {
        state: paymentState(sale, hasFailed),
        expires_at: isoOf(order.expiresAtMs),
        fee_total_sat: toSatFloor(sale.feeMsat),
        order_total_sat: toSatFloor(sale.feeMsat),
        invoice: order.invoice,
      },
    },
    channel:
      funding === undefined
        ? null
        : {
            funded_at: isoOf(funding.atMs),
            funding_outpoint: funding.outpoint,
            expires_at: isoOf(funding.atMs + leaseBlocks * BLOCK_MS),
          },
  };
}
