/** Turns a request of SendPaymentV2 into a call of `pay`, `keysend` or `payhash`. */
import { FeatureBit } from 'lightning/generated/lightning_pb.js';
import type { SendPaymentRequest } from 'lightning/generated/router_pb.js';
import { equals } from 'uint8arrays';
import { ownIdOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { KEYSEND_TYPE } from '../../../../protocols/onion/payload.ts';
import { MAX_MSAT, maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { requiresFeature } from '../../../../protocols/wire/features.ts';
import { ownChannel } from '../../../api/answers/payments/steering.ts';
import type { Output } from '../../../api/contract.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { decodeOnce } from '../../../lightning/payments/sending/payable.ts';
import { MAX_PARTS } from '../../../lightning/routing/route-request.ts';
import type { Node } from '../../../node/node.ts';
import { vertexOf } from '../graph-view.ts';
import { hintTextsOf } from '../hints.ts';
import type { Call } from '../method.ts';
import { recordsOf, type FinalRecords } from '../routes.ts';
import { failure, unsupported } from '../status.ts';
import { amountOf, checkCltvLimit, hashIn, hexIfSet } from '../values.ts';
import { weightsOf } from './graph-routes.ts';

export const ORDER_FIELDS = [
  ...(['paymentRequest', 'dest', 'paymentHash', 'paymentAddr', 'amt', 'amtMsat', 'amp', 'allowSelfPayment'] as const),
  ...(['finalCltvDelta', 'routeHints', 'destCustomRecords', 'destFeatures'] as const),
  ...(['feeLimitSat', 'feeLimitMsat', 'cltvLimit', 'timeoutSeconds', 'maxParts', 'maxShardSizeMsat'] as const),
  ...(['outgoingChanIds', 'lastHopPubkey', 'timePref'] as const),
];
type Request = Pick<SendPaymentRequest, (typeof ORDER_FIELDS)[number]>;

export interface Order {
  /** In hex. It is undefined for AMP, where the node chooses it. */
  readonly paymentHash: string | undefined;
  readonly final: FinalRecords;
  /** Resolves once the payment is on disk. */
  begin(): Promise<Output<'pay'>>;
}

export const MAX_TIMEOUT_SECONDS = 240;
/** A payer adds these blocks to the final CLTV delta, in case some are mined meanwhile. */
const BLOCK_PADDING = 3;
const SPLITTING = [FeatureBit.MPP_REQ, FeatureBit.MPP_OPT, FeatureBit.AMP_REQ, FeatureBit.AMP_OPT];

const ifAny = <Item>(items: Item[]): Item[] | undefined => (items.length === 0 ? undefined : items);

export const orderOf = (request: Request, call: Call): Order =>
  request.paymentRequest === '' ? withoutInvoice(request, call) : ofInvoice(request, call);

function ofInvoice(request: Request, call: Call): Order {
  const { paymentRequest: invoice, destCustomRecords: customRecords } = request;
  const set = {
    dest: request.dest.length,
    payment_hash: request.paymentHash.length,
    final_cltv_delta: request.finalCltvDelta,
  };
  for (const [field, value] of Object.entries(set))
    if (value !== 0) throw failure(`${field} and payment_request cannot appear together`);
  const decoded = decodeOnce(invoice);
  const givenMsat = amountOf(request.amt, request.amtMsat);
  if (decoded.amountMsat === undefined && givenMsat === 0n)
    throw failure('amount must be specified when paying a zero amount invoice');
  if (decoded.amountMsat !== undefined && givenMsat !== 0n)
    throw failure('amount must not be specified when paying a non-zero amount invoice');
  const isAmp = requiresFeature(decoded.features, 'amp');
  if (isAmp && !request.amp)
    throw failure('the AMP flag (--amp or SendPaymentRequest.Amp) must be set to pay an AMP invoice');
  const { paymentSecret: paymentAddr, amountMsat = givenMsat } = decoded;
  // lnd reads `payment_addr` and `amp` only for an AMP invoice.
  if (isAmp && request.paymentAddr.length > 0 && !equals(request.paymentAddr, paymentAddr ?? new Uint8Array()))
    throw unsupported('payment_addr', "it differs from the invoice's payment secret");
  checkCltvLimit(request.cltvLimit, decoded.minFinalCltvExpiryDelta + BLOCK_PADDING);
  // As in lnd, the invoice's own features count, whatever `dest_features` says.
  const input = {
    invoice,
    amountMsat: givenMsat === 0n ? undefined : `${givenMsat}`,
    records: ifAny(recordsOf(customRecords)),
    circular: request.allowSelfPayment,
    // lnd pays an AMP invoice as often as it is asked to.
    ...(isAmp && { amp: true, again: true }),
    ...termsOf(request, hexOf(decoded.payeeNodeId), amountMsat, call),
  };
  return {
    paymentHash: isAmp ? undefined : hexOf(decoded.paymentHash),
    final: { customRecords, ...(paymentAddr && { mppRecord: { paymentAddr, totalAmtMsat: amountMsat } }) },
    begin: () => call.begin('pay', input),
  };
}

function withoutInvoice(request: Request, call: Call): Order {
  const { dest, amp, paymentAddr, destCustomRecords: customRecords, destFeatures } = request;
  if (dest.length !== 33) throw failure(`invalid vertex length of ${dest.length}, want 33`);
  const amountMsat = amountOf(request.amt, request.amtMsat);
  if (amountMsat === 0n) throw failure('amount must be specified');
  checkCltvLimit(request.cltvLimit, request.finalCltvDelta + BLOCK_PADDING);
  const { [String(KEYSEND_TYPE)]: preimage, ...others } = customRecords;
  const input = {
    nodeId: hexOf(dest),
    amountMsat: `${amountMsat}`,
    records: ifAny(recordsOf(others)),
    finalCltvDelta: request.finalCltvDelta || undefined,
    ...termsOf(request, hexOf(dest), amountMsat, call),
    // Of the payee's features, only these change what is sent.
    ...(destFeatures.length > 0 && !destFeatures.some((bit) => SPLITTING.includes(bit)) && { maxParts: 1 }),
  };
  if ((amp || preimage !== undefined) && paymentAddr.length > 0)
    throw unsupported('payment_addr', 'a spontaneous payment takes none');
  // Zeus sends a hash and a keysend record with AMP too. lnd ignores the first, and its payee the second.
  if (amp)
    return {
      paymentHash: undefined,
      final: { customRecords: others },
      begin: () => call.begin('keysend', { amp, ...input }),
    };
  const paymentHash = hexOf(hashIn(request.paymentHash));
  if (preimage === undefined) {
    const hash = { paymentHash, paymentSecret: hexIfSet(paymentAddr), circular: request.allowSelfPayment };
    const mpp = paymentAddr.length > 0 && { mppRecord: { paymentAddr, totalAmtMsat: amountMsat } };
    return { paymentHash, final: { customRecords, ...mpp }, begin: () => call.begin('payhash', { ...hash, ...input }) };
  }
  if (hexOf(sha256(preimage)) !== paymentHash)
    throw unsupported('payment_hash', 'it is not the hash of the keysend record');
  const keysend = { ...input, preimage: hexOf(preimage), maxParts: 1 };
  return { paymentHash, final: { customRecords }, begin: () => call.begin('keysend', keysend) };
}

/** Clients send huge limits to mean none. A limit that exceeds Runnel's own is lowered, which never breaks it. */
function termsOf(request: Request, payee: string, amountMsat: Msat, call: Call) {
  const { cltvLimit, timeoutSeconds, maxParts, maxShardSizeMsat } = request;
  if (payee === call.node.nodeId && !request.allowSelfPayment) throw failure('self-payments not allowed');
  if (maxShardSizeMsat !== 0n && maxShardSizeMsat < amountMsat)
    throw unsupported('max_shard_size_msat', 'the node chooses the size of each part; SendToRouteV2 sends given parts');
  const weights = request.timePref === 0 ? undefined : weightsOf(call.node, request.timePref, true);
  return {
    attemptCostMsat: weights?.attemptCostMsat.toString(),
    attemptCostPpm: weights?.attemptCostPpm,
    maxFeeMsat: `${minOf(amountOf(request.feeLimitSat, request.feeLimitMsat), roomForFeeMsat(amountMsat, call))}`,
    maxCltvExpiryDelta: cltvLimit || undefined,
    timeoutSeconds: Math.min(timeoutSeconds >>> 0, MAX_TIMEOUT_SECONDS) || undefined,
    maxParts: Math.min(maxParts, MAX_PARTS) || undefined,
    ...firstChannelsOf(call.node, request.outgoingChanIds),
    lastHop: request.lastHopPubkey.length === 0 ? undefined : vertexOf(request.lastHopPubkey),
    routeHints: ifAny(hintTextsOf(request.routeHints.filter(({ hopHints }) => hopHints.length > 0))),
  };
}

/** As in lnd, an id that names no open channel is skipped. If none is left, the payment finds no route. */
function firstChannelsOf(node: Node, ids: readonly bigint[]): { firstChannels?: string[]; avoidChannels?: string[] } {
  if (ids.length === 0) return {};
  const idsOf = (channels: Iterable<LiveChannel | undefined>): string[] =>
    [...new Set(channels)].flatMap((each) => (each?.data.localReady ? (ownIdOf(each.data) ?? []) : [])).map(formatScid);
  const firstChannels = idsOf(ids.map((id) => ownChannel(node, id)));
  if (firstChannels.length > 0) return { firstChannels };
  // Runnel's API takes no empty list, so the only channel that is allowed is also avoided.
  const any = idsOf(node.channels.all()).slice(0, 1);
  if (any.length === 0) throw failure('insufficient local balance: the node has no open channel');
  return { firstChannels: any, avoidChannels: any };
}

/** A budget is charged with the whole fee limit, so an app could otherwise not spend the end of it. */
function roomForFeeMsat(amountMsat: Msat, { node, caller }: Call): Msat {
  const leftMsat = caller?.budget === undefined ? MAX_MSAT : caller.budget.amountMsat - node.payments.spentMsat(caller);
  return maxOf(0n, leftMsat - amountMsat);
}
