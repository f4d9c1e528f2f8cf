/** Answers the methods of bLIP 52. */
import { fromString } from 'uint8arrays';
import { chainCostSat, forceCloseExtraSat, priceSat } from '../../../machines/liquidity/sale-prices.ts';
import { hmacSha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { LSPS_CODES, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import type { OpeningFeeParams } from '../../../protocols/lsps/lsps2.ts';
import { maxOf, sumOf, toMsat, type Msat, type NodeId, type Sat } from '../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { newAlias } from '../../lightning/channels/opening/aliases.ts';
import type { LspsHandlers } from '../../lightning/lsps/lsps-link.ts';
import type { Selling } from './context.ts';
import { CAPACITY_FACTOR, jitCapacitySat, LEAST_RECEIPT_MSAT, PRICE_VALID_MS } from './jit-payments.ts';
import { checkQuota, rejection, reservationQuota } from './quotas.ts';
import type { Reservations } from './reservations.ts';

export function jitMethods(
  selling: Selling,
  reservations: Reservations,
): Pick<LspsHandlers, 'lsps2.get_info' | 'lsps2.buy'> {
  const { settings, feerates, channels, payments } = selling;
  const { clock, signer, randomBytes, channelPolicy, forwardingPolicy } = selling.options;
  // The key follows from the seed, so a promise outlives a restart.
  const key = signer.node.authenticateMessagePath(fromString('the key for promises of LSPS2'));
  const macOf = (text: string): string => hexOf(hmacSha256(key, fromString(text)));
  // Clients parse the time and write it in their own way, so the promise covers its value.
  const promiseOf = (buyer: NodeId, params: Omit<OpeningFeeParams, 'promise'>): string =>
    macOf(encodeJson({ ...params, buyer, valid_until: Date.parse(params.valid_until), promise: undefined }));
  return {
    async 'lsps2.get_info'(buyer, { token }) {
      if (token) throw new LspsRefusal(LSPS_CODES.unknownJitToken, peerText`unrecognized_or_stale_token`);
      const feeratePerKw = await feerates.forPrices();
      const feeMsat = toMsat(priceSat(settings, settings.jitChannelSat, feeratePerKw));
      const params = {
        min_fee_msat: feeMsat,
        proportional: settings.feePpm * Number(CAPACITY_FACTOR),
        valid_until: new Date(clock.now() + PRICE_VALID_MS).toISOString(),
        min_lifetime: settings.leaseBlocks,
        max_client_to_self_delay: channelPolicy.maxToSelfDelay,
        min_payment_size_msat: feeMsat + LEAST_RECEIPT_MSAT,
        max_payment_size_msat: toMsat(largestChannelSat(selling, buyer, feeratePerKw) / CAPACITY_FACTOR),
      };
      const isOnOffer = params.min_payment_size_msat <= params.max_payment_size_msat;
      return { opening_fee_params_menu: isOnOffer ? [{ ...params, promise: promiseOf(buyer, params) }] : [] };
    },

    async 'lsps2.buy'(buyer, { opening_fee_params: params, payment_size_msat: size }) {
      const expiresAtMs = Date.parse(params.valid_until);
      // The MACs of both texts are compared, so the time that this takes tells nothing about the right promise.
      if (!(expiresAtMs > clock.now()) || macOf(params.promise) !== macOf(promiseOf(buyer, params)))
        throw new LspsRefusal(LSPS_CODES.invalidOpeningFeeParams, peerText`invalid_opening_fee_params`);
      const paymentMsat = size ?? undefined;
      if (paymentMsat !== undefined) checkSize(selling, buyer, params, paymentMsat);
      if (jitCapacitySat(settings, paymentMsat ?? 0n) > largestChannelSat(selling, buyer, await feerates.forPrices()))
        throw rejection(peerText`the provider cannot open such a channel at present`);
      const { cltvExpiryDelta } = forwardingPolicy;
      return payments.inTurnApi.begin(() => {
        const hasChannel = channels.ofPeer(buyer).some(({ isConfirmed }) => isConfirmed);
        checkQuota(reservationQuota(settings), reservations.counts(buyer), hasChannel);
        const shortChannelId = newAlias(channels, randomBytes);
        reservations.add({ shortChannelId, buyer, params, paymentMsat, cltvExpiryDelta, expiresAtMs });
        return { jit_channel_scid: shortChannelId, lsp_cltv_expiry_delta: cltvExpiryDelta, client_trusts_lsp: false };
      });
    },
  };
}

/** Returns the largest channel that a payment to the buyer could get: a new one, or its own that is not paid yet. */
function largestChannelSat({ settings, capital, sales, options }: Selling, buyer: NodeId, feeratePerKw: number): Sat {
  const riskSat = chainCostSat(feeratePerKw) + forceCloseExtraSat(feeratePerKw, 1, options.channelPolicy);
  const shortage = capital.shortage(settings.jitChannelSat, riskSat);
  if (shortage !== undefined) capital.refuse(shortage);
  const newSat = shortage === undefined ? capital.largestJitSat() : 0n;
  return sales
    .inState('opening', 'unpaid', 'forwarding')
    .filter((sale) => sale.kind === 'jit' && sale.buyer === buyer)
    .reduce((largestSat, { capacitySat }) => maxOf(largestSat, capacitySat), newSat);
}

/** Throws the errors of bLIP 52, "2. Request JIT Channel". */
function checkSize({ channels }: Selling, buyer: NodeId, params: OpeningFeeParams, paymentMsat: Msat): void {
  const { min_payment_size_msat: leastMsat, max_payment_size_msat: mostMsat } = params;
  if (paymentMsat < leastMsat) {
    const message = peerText`expected a payment of at least ${leastMsat} msat`;
    throw new LspsRefusal(LSPS_CODES.paymentTooSmall, peerText`payment_size_too_small`, { message });
  }
  const tooLarge = (message: PeerText): LspsRefusal =>
    new LspsRefusal(LSPS_CODES.paymentTooLarge, peerText`payment_size_too_large`, { message });
  if (paymentMsat > mostMsat) throw tooLarge(peerText`expected a payment of at most ${mostMsat} msat`);
  const others = [...channels.all()].filter(({ nodeId, lifecycle }) => nodeId !== buyer && lifecycle === 'normal');
  if (paymentMsat > sumOf(others.map(({ data }) => data.toRemoteMsat)))
    throw tooLarge(peerText`the provider's own channels cannot receive this amount`);
}
