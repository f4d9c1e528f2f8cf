import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { toMsat, toSatCeil, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { joined, peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { isValidShutdownScript } from '../../commitment/closing-transaction.ts';
import { openerCost } from '../../commitment/fees.ts';
import { localCommitment } from '../commitments/requests.ts';
import { signatureViolation } from '../commitments/rules.ts';
import { negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { hasNegotiated, type ChannelFeature } from '../features.ts';
import { channelReserve, LARGE_CHANNEL_SATOSHIS, type ChannelPolicy } from '../policy.ts';
import type { Guards, Rules } from '../stepping.ts';
import { feeShareViolation, highestFeerate } from '../updates/fee-exposure.ts';
import { ChannelViolation, firstViolation, must, type Verdict } from '../violation.ts';
import { channelIdOfFunding } from './channel-id.ts';
import { channelTypeOf, formatOf, formatRulesOf, hasVariation, typeNames } from './channel-type.ts';

type OpenChannel = MessageOf<'open_channel'>;
type AcceptChannel = MessageOf<'accept_channel'>;

/** This is the highest of Bitcoin Core's dust thresholds for segwit outputs (BOLT 3, "Dust Limits"). */
const MIN_DUST_LIMIT_SATOSHIS = 354n;

/**
 * Validates the peer's open_channel. Any violation aborts the opening with an `error` (BOLT 2, "The open_channel
 * Message").
 */
function openChannelViolation(data: ChannelData, policy: ChannelPolicy, message: OpenChannel): Verdict {
  // BOLT 2 forbids a channel reserve below the dust limit. That rule ensures that every commitment has at least one
  // output. Like LDK, eclair and Core Lightning, we make an exception: the opener may grant us a zero reserve, as an
  // LSP does for its client. The opener must keep a reserve itself, so every commitment still has an output.
  const asksNoReserve = message.channelReserveSatoshis === 0n;
  return firstViolation(
    () =>
      must(
        equals(message.chainHash, data.chainHash),
        'open_chain',
        peerText`chain ${data.chainHash}`,
        message.chainHash,
        'error',
      ),
    () => channelTypeViolation(data, message.channelType),
    // A just-in-time channel is exempt from our minimum channel size, because the LSP may make the channel barely
    // larger than the first payment.
    () => fundsViolation(data.isJit ? { ...policy, minFundingSatoshis: 0n } : policy, message, 'the accepter'),
    () =>
      must(
        message.fundingSatoshis === data.fundingSatoshis,
        'open_other_amount',
        peerText`funding of ${data.fundingSatoshis} sat`,
        message.fundingSatoshis,
        'error',
      ),
    () => firstFeerateViolation(data, policy, message.feeratePerKw),
    () => sideViolation(data, policy, message, message.fundingSatoshis, asksNoReserve),
    () => (asksNoReserve ? undefined : reserveViolation(data, message, 'open_reserve_below_our_dust')),
    () => beginningViolation(data, message),
    () => (asksNoReserve ? openersReserveViolation(data, policy, message) : undefined),
  );
}

/** Checks that the opener's initial balance meets the channel reserve that we require. */
function openersReserveViolation(
  data: ChannelData,
  policy: ChannelPolicy,
  { fundingSatoshis, pushMsat, feeratePerKw }: Terms,
): Verdict {
  const reserveSat = channelReserve(fundingSatoshis, policy);
  const openerSat = fundingSatoshis - toSatCeil(pushMsat) - openerCost(formatOf(data), feeratePerKw, 0);
  return must(
    openerSat >= reserveSat,
    'open_below_reserve',
    peerText`an opener that asks for no reserve to begin with its own of ${reserveSat} sat`,
    peerText`${openerSat} sat`,
    'error',
  );
}

/** Validates our own open_channel before we send it (BOLT 2, "The open_channel Message"). */
export function ownOpeningViolation(data: ChannelData, policy: ChannelPolicy, pushMsat: Msat): Verdict {
  const { fundingSatoshis, feeratePerKw, local } = data;
  const terms = { fundingSatoshis, pushMsat, feeratePerKw, channelReserveSatoshis: local.channelReserveSatoshis };
  return firstViolation(
    () => fundsViolation(policy, terms, 'this node'),
    () => featureViolation(data),
    () => firstFeerateViolation(data, policy, feeratePerKw),
    () => beginningViolation(data, terms),
    () => {
      const costMsat = toMsat(openerCost(formatOf(data), feeratePerKw, 0));
      return feeShareViolation(policy, feeratePerKw, costMsat, toMsat(fundingSatoshis) - pushMsat);
    },
  );
}

/** Checks that the peer offers every feature required by this channel. */
function featureViolation(data: ChannelData): Verdict {
  const needs = (isNeeded: boolean, name: ChannelFeature, advice: PeerText): Verdict =>
    isNeeded && !hasNegotiated(data, name)
      ? new ChannelViolation('open_feature_missing', peerText`the peer does not offer ${name}: ${advice}`, 'error')
      : undefined;
  const isLarge = data.fundingSatoshis >= LARGE_CHANNEL_SATOSHIS;
  const hasUpfrontScript = data.local.upfrontShutdownScript.length > 0;
  return (
    needs(isLarge, 'option_support_large_channel', peerText`open at most ${LARGE_CHANNEL_SATOSHIS - 1n} sat with it`) ??
    needs(hasUpfrontScript, 'option_upfront_shutdown_script', peerText`name the address when you close the channel`) ??
    needs(
      hasVariation(data, 'option_zeroconf'),
      'option_zeroconf',
      peerText`open a channel that waits for its confirmations`,
    )
  );
}

type Terms = Pick<OpenChannel, 'fundingSatoshis' | 'pushMsat' | 'feeratePerKw' | 'channelReserveSatoshis'>;

/**
 * Checks the funding and push amounts. The `whose` parameter is how the error message refers to our node, for example
 * "this node" or "the accepter".
 */
function fundsViolation(
  policy: ChannelPolicy,
  { fundingSatoshis, pushMsat }: Terms,
  whose: 'this node' | 'the accepter',
): Verdict {
  const setting = fundingSatoshis < policy.minFundingSatoshis ? 'min_funding_sat' : 'max_funding_sat';
  return firstViolation(
    () =>
      must(
        fundingSatoshis >= policy.minFundingSatoshis && fundingSatoshis <= policy.maxFundingSatoshis,
        'open_funding_amount',
        peerText`funding of ${policy.minFundingSatoshis} to ${policy.maxFundingSatoshis} sat`,
        peerText`${fundingSatoshis}: ${whose} sets this limit by channel.${setting}`,
        'error',
      ),
    () =>
      must(
        pushMsat <= toMsat(fundingSatoshis),
        'open_push_amount',
        peerText`push_msat of at most ${toMsat(fundingSatoshis)}`,
        pushMsat,
        'error',
      ),
  );
}

/**
 * Checks the balances of the first commitment. The opener must be able to pay the commitment fee, and at least one
 * side's balance must exceed the channel reserve.
 */
function beginningViolation(
  data: ChannelData,
  { fundingSatoshis, pushMsat, feeratePerKw, channelReserveSatoshis }: Terms,
): Verdict {
  const costSat = openerCost(formatOf(data), feeratePerKw, 0);
  const openerSat = fundingSatoshis - toSatCeil(pushMsat);
  return firstViolation(
    () =>
      must(
        openerSat >= costSat,
        'open_fee_unaffordable',
        peerText`the opener to have at least ${costSat} sat for the fee and both anchors of the first commitment`,
        peerText`${openerSat} sat`,
        'error',
      ),
    () =>
      must(
        openerSat - costSat > channelReserveSatoshis || toSatFloor(pushMsat) > channelReserveSatoshis,
        'open_below_reserve',
        peerText`at least one side to begin above the channel reserve of ${channelReserveSatoshis} sat`,
        peerText`${openerSat - costSat} and ${toSatFloor(pushMsat)} sat`,
        'error',
      ),
  );
}

/** Checks that the reserve in the peer's message is at least our dust limit (BOLT 2, "The accept_channel Message"). */
function reserveViolation(data: ChannelData, message: OpenChannel | AcceptChannel, code: string): Verdict {
  return must(
    message.channelReserveSatoshis >= data.local.dustLimitSatoshis,
    code,
    peerText`channel_reserve_satoshis of at least our dust limit ${data.local.dustLimitSatoshis}`,
    message.channelReserveSatoshis,
    'error',
  );
}

/** Validates the peer's accept_channel (BOLT 2, "The accept_channel Message"). */
function acceptChannelViolation(data: ChannelData, policy: ChannelPolicy, message: AcceptChannel): Verdict {
  const maxDepth = hasVariation(data, 'option_zeroconf') ? 0 : policy.maxMinimumDepth;
  return firstViolation(
    () => channelTypeViolation(data, message.channelType),
    () =>
      must(
        message.minimumDepth <= maxDepth,
        'accept_minimum_depth',
        maxDepth === 0 ? 'minimum_depth 0 for a zero-conf channel' : peerText`minimum_depth of at most ${maxDepth}`,
        message.minimumDepth,
        'error',
      ),
    () => reserveViolation(data, message, 'accept_reserve_below_our_dust'),
    () =>
      must(
        message.dustLimitSatoshis <= data.local.channelReserveSatoshis,
        'accept_dust_above_our_reserve',
        peerText`dust_limit_satoshis of at most our reserve ${data.local.channelReserveSatoshis}`,
        message.dustLimitSatoshis,
        'error',
      ),
    () => sideViolation(data, policy, message, data.fundingSatoshis),
  );
}

/**
 * Checks that the peer's `channel_type` equals the type in `data`. We chose that type from our supported types when we
 * created the channel (BOLT 2, "Defined Channel Types").
 */
function channelTypeViolation(data: ChannelData, channelType: Uint8Array | undefined): Verdict {
  return must(
    channelType !== undefined && equals(channelType, channelTypeOf(data)),
    'channel_type',
    peerText`channel_type ${channelTypeOf(data)} (${joined(typeNames(data), ' and ')})`,
    channelType === undefined ? 'none' : channelType,
    'error',
  );
}

/** Checks the feerate of the first commitment. */
const firstFeerateViolation = (data: ChannelData, policy: ChannelPolicy, feeratePerKw: number): Verdict =>
  formatRulesOf(data).hasFeerate
    ? feerateViolation(policy, highestFeerate(data, policy), feeratePerKw)
    : must(
        feeratePerKw === 0,
        'feerate_out_of_bounds',
        'feerate_per_kw of 0 for this channel_type',
        feeratePerKw,
        'error',
      );

/**
 * Checks that the feerate is neither too small for timely processing nor unreasonably large
 * (BOLT 2, "The open_channel Message").
 */
export function feerateViolation(
  policy: ChannelPolicy,
  highestPerKw: number,
  feeratePerKw: number,
  answer: 'warning' | 'error' = 'error',
): Verdict {
  return must(
    feeratePerKw >= policy.minFeeratePerKw && feeratePerKw <= highestPerKw,
    'feerate_out_of_bounds',
    peerText`feerate_per_kw of ${policy.minFeeratePerKw} to ${highestPerKw}`,
    feeratePerKw,
    answer,
  );
}

/** Checks the fields that open_channel and accept_channel share, since the same requirements hold for both. */
function sideViolation(
  data: ChannelData,
  policy: ChannelPolicy,
  message: OpenChannel | AcceptChannel,
  fundingSatoshis: Sat,
  asksNoReserve = false,
): Verdict {
  const { maxAcceptedHtlcs } = formatRulesOf(data);
  const bound = (holds: boolean, code: string, expected: PeerText, got: bigint | number): Verdict =>
    must(holds, code, expected, got, 'error');
  return firstViolation(
    () =>
      bound(
        message.toSelfDelay <= policy.maxToSelfDelay,
        'to_self_delay',
        peerText`to_self_delay of at most ${policy.maxToSelfDelay}`,
        message.toSelfDelay,
      ),
    () =>
      bound(
        message.maxAcceptedHtlcs <= maxAcceptedHtlcs && message.maxAcceptedHtlcs > 0,
        'max_accepted_htlcs',
        peerText`max_accepted_htlcs of 1 to ${maxAcceptedHtlcs}`,
        message.maxAcceptedHtlcs,
      ),
    () => bound(message.maxHtlcOutputs !== 0, 'max_accepted_htlcs', peerText`max_htlc_outputs of at least 1`, 0),
    () =>
      bound(
        message.dustLimitSatoshis >= MIN_DUST_LIMIT_SATOSHIS &&
          message.dustLimitSatoshis <= policy.maxDustLimitSatoshis,
        'dust_limit',
        peerText`dust_limit_satoshis of ${MIN_DUST_LIMIT_SATOSHIS} to ${policy.maxDustLimitSatoshis}`,
        message.dustLimitSatoshis,
      ),
    () =>
      bound(
        asksNoReserve || message.dustLimitSatoshis <= message.channelReserveSatoshis,
        'dust_above_reserve',
        peerText`dust_limit_satoshis of at most the reserve ${message.channelReserveSatoshis}`,
        message.dustLimitSatoshis,
      ),
    () =>
      bound(
        message.channelReserveSatoshis <= maxReserve(fundingSatoshis, policy),
        'channel_reserve',
        peerText`channel_reserve_satoshis of at most ${maxReserve(fundingSatoshis, policy)}`,
        message.channelReserveSatoshis,
      ),
    () =>
      bound(
        message.htlcMinimumMsat <= fundingSatoshis * 10n,
        'htlc_minimum',
        peerText`htlc_minimum_msat of at most 1% of the funding (${fundingSatoshis * 10n})`,
        message.htlcMinimumMsat,
      ),
    () =>
      bound(
        message.maxHtlcValueInFlightMsat >= message.htlcMinimumMsat && message.maxHtlcValueInFlightMsat > 0n,
        'max_htlc_value_in_flight',
        peerText`max_htlc_value_in_flight_msat of at least htlc_minimum_msat ${message.htlcMinimumMsat}`,
        message.maxHtlcValueInFlightMsat,
      ),
    () => keysViolation(message),
    () => {
      const script = message.upfrontShutdownScript;
      return must(
        script === undefined || script.length === 0 || isValidShutdownScript(script, { anySegwit: true }),
        'upfront_shutdown_script',
        'a shutdown script of P2WPKH, P2WSH or a later witness version',
        script ?? new Uint8Array(),
        'error',
      );
    },
  );
}

/**
 * Returns the largest channel reserve that a peer may require of us. The cap is 20% of the capacity or the highest
 * allowed dust limit, whichever is greater. Without a cap, a peer could lock up our whole balance.
 */
function maxReserve(fundingSatoshis: Sat, policy: ChannelPolicy): Sat {
  const fifth = fundingSatoshis / 5n;
  return fifth > policy.maxDustLimitSatoshis ? fifth : policy.maxDustLimitSatoshis;
}

function keysViolation(message: OpenChannel | AcceptChannel): Verdict {
  const names = [
    'fundingPubkey',
    'revocationBasepoint',
    'paymentBasepoint',
    'delayedPaymentBasepoint',
    'htlcBasepoint',
    'firstPerCommitmentPoint',
  ] as const;
  const bad = names.find((name) => !secp256k1.isPublicKey(message[name]));
  return bad === undefined
    ? undefined
    : must(false, 'bad_public_key', peerText`${bad} to be a point on the curve`, message[bad], 'error');
}

/** Checks the opener's signature on our first commitment (BOLT 2, "The funding_created Message"). */
function fundingCreatedViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'funding_created'>,
): Verdict {
  const channel = negotiated(withFunding(data, message));
  const request = localCommitment(channel, htlcs, environment.localPoint, 'latest');
  return signatureViolation(request, message.signature, [], 'error');
}

/** Checks the accepter's signature on our first commitment (BOLT 2, "The funding_signed Message"). */
function fundingSignedViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'funding_signed'>,
): Verdict {
  return signatureViolation(
    localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest'),
    message.signature,
    [],
    'error',
  );
}

/** Returns a copy of `data` with the funding outpoint from funding_created, and the resulting channel id. */
export function withFunding(data: ChannelData, message: MessageOf<'funding_created'>): ChannelData {
  const funding = { txid: message.fundingTxid, outputIndex: message.fundingOutputIndex };
  return { ...data, funding, channelId: channelIdOfFunding(funding.txid, funding.outputIndex) };
}

export const openingRules = {
  open_channel: ({ data, environment }, message) => openChannelViolation(data, environment.policy, message),
  accept_channel: ({ data, environment }, message) => acceptChannelViolation(data, environment.policy, message),
  funding_created: fundingCreatedViolation,
  funding_signed: fundingSignedViolation,
} satisfies Partial<Rules>;

export const openingGuards = {
  cannotOpen: ({ context, event }) =>
    event.type === 'open' &&
    ownOpeningViolation(context.data, context.environment.policy, event.pushMsat) !== undefined,
} satisfies Guards;
