/** Says in plain words why payments and their attempts failed, and names the nodes by their aliases. */
import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import type { AttemptRecord, PaymentRecord, ProbeRecord } from '../../../lightning/payments/records.ts';
import type { NodeName } from './learnt-view.ts';

/** A failure concerns the channel between the node that reports it and the next one (BOLT 4, "Failure Messages"). */
type ChannelText = (from: string, to: string) => string;

const OF_CHANNEL: Readonly<Record<string, ChannelText>> = {
  temporary_channel_failure: (from, to) =>
    `their channel has too little balance on ${from}'s side or too many payments in flight, or ${to} is offline`,
  permanent_channel_failure: () => 'their channel is closed',
  required_channel_feature_missing: () => 'their channel requires a feature that this payment lacks',
  unknown_next_peer: (_, to) => `${to} is offline, or their channel is closed`,
  amount_below_minimum: () => 'the amount is below the HTLC minimum of their channel',
  fee_insufficient: (from) => `${from} wants a higher fee than this node knows from gossip`,
  incorrect_cltv_expiry: (from) => `${from} requires a larger CLTV delta than it announced`,
  expiry_too_soon: () => 'the payment would expire too soon',
  channel_disabled: (_, to) => `${to} is offline, or forwarding over their channel is switched off`,
};

/** The texts for failures of a node itself. Each follows the node's name. */
const OF_NODE: Readonly<Record<string, string>> = {
  temporary_node_failure: 'cannot forward payments now',
  permanent_node_failure: 'does not forward payments any more',
  required_node_feature_missing: 'requires a feature that this payment lacks',
  expiry_too_far: 'rejected the CLTV expiry as too far in the future',
  invalid_onion_version: 'could not decode the onion',
  invalid_onion_hmac: 'could not decode the onion',
  invalid_onion_key: 'could not decode the onion',
  invalid_onion_payload: 'could not decode the onion',
};

/** The texts for failures at the payee. Each follows the payee's name. */
const OF_PAYEE: Readonly<Record<string, string>> = {
  ...OF_NODE,
  temporary_node_failure: 'cannot accept payments now',
  permanent_node_failure: 'does not accept payments any more',
  incorrect_or_unknown_payment_details:
    'refused the payment: the payment hash is unknown, or the invoice was paid, has expired or was canceled',
  final_incorrect_cltv_expiry: 'refused the payment: a node on the route changed its CLTV expiry',
  final_incorrect_htlc_amount: 'refused the payment: a node on the route changed its amount',
  mpp_timeout: 'did not receive all parts of the payment in time',
};

/** Every failure inside a blinded path has this code, so that it does not show where the path leads. */
const BLINDED = 'invalid_onion_blinding';
const IN_PATH = 'a hidden node is offline or cannot carry the amount, or the payee no longer accepts this invoice';

/** Returns why an attempt failed. */
export function attemptFailureText(route: Route, failure: PaymentFailure, nameOf: NodeName): string {
  const { code, message, cause, nodeId } = failure;
  const index = nodeId === undefined ? -1 : route.hops.findIndex((hop) => hop.nodeId === nodeId);
  if (cause !== undefined || nodeId === undefined || index === -1) return cause ?? message;
  const here = nameOf(nodeId);
  const next = route.hops[index + 1];
  const { blindedPath } = route;
  if (next === undefined && blindedPath !== undefined && (blindedPath.hiddenHops > 0 || code === BLINDED))
    return `blinded path ${blindedPath.index + 1}, which begins at ${here}, failed the payment: ${IN_PATH}`;
  if (next === undefined) return `${here} ${OF_PAYEE[code] ?? `refused the payment (${code})`}`;
  const there = nameOf(next.nodeId);
  const why = OF_CHANNEL[code]?.(here, there);
  if (why !== undefined) return `${here} could not forward the payment to ${there}: ${why}`;
  return `${here} ${OF_NODE[code] ?? `could not forward the payment to ${there} (${code})`}`;
}

type FailedAttempt = Pick<AttemptRecord, 'route'> & { readonly failure: PaymentFailure };

/**
 * Returns why a payment or a probe failed, and what to do. The first sentence is the cause: that of the last attempt,
 * if there was one.
 */
export function failureText({ attempts, failure }: PaymentRecord | ProbeRecord, nameOf: NodeName): string | undefined {
  if (failure === undefined) return undefined;
  const last = decisiveAttempt(attempts);
  if (last === undefined) return sentences(failure.cause ?? firstSentence(failure.message), failure.advice);
  const cause = attemptFailureText(last.route, last.failure, nameOf);
  switch (failure.code) {
    case 'insufficient_balance':
    case 'no_route':
      // If our own channel has refused the attempt, its advice comes first.
      if (last.failure.advice !== undefined) return sentences(cause, last.failure.advice);
      return failure.advice === undefined
        ? sentences(cause, 'No other route is left', adviceOn(last, nameOf))
        : sentences(cause, `No further attempt was made, because ${failure.cause}`, failure.advice);
    case 'timeout':
      return sentences(cause, 'The payment timed out', adviceOn(last, nameOf));
    case 'attempts_exhausted':
      return sentences(cause, `The limit on attempts (${attempts.length}) was reached`, adviceOn(last, nameOf));
    default:
      return sentences(cause, adviceOn(last, nameOf));
  }
}

/** Returns the last attempt that failed by itself. Other parts are kept back, or wait at the payee in vain. */
function decisiveAttempt(attempts: readonly Pick<AttemptRecord, 'route' | 'failure'>[]): FailedAttempt | undefined {
  const sent = attempts.flatMap(({ route, failure }) =>
    failure && failure.code !== 'not_sent' ? { route, failure } : [],
  );
  return sent.findLast(({ failure }) => failure.code !== 'mpp_timeout') ?? sent.at(-1);
}

/** Another node's balance is secret, so this advice has no tested amount. */
function adviceOn({ route: { hops, blindedPath }, failure }: FailedAttempt, nameOf: NodeName): string | undefined {
  const { code, nodeId, cause, advice } = failure;
  const index = hops.findIndex((hop) => hop.nodeId === nodeId);
  if (cause !== undefined || index === -1) return advice;
  const next = hops[index + 1];
  if (next === undefined) {
    const isInvoiceRefused = blindedPath !== undefined || code === 'incorrect_or_unknown_payment_details';
    return isInvoiceRefused
      ? 'Ask the payee whether the invoice was paid, and if not, for a new invoice'
      : 'Try again later';
  }
  if (code === 'channel_disabled' || code === 'unknown_next_peer')
    return `Try again when ${nameOf(next.nodeId)} is online`;
  if (code === 'amount_below_minimum')
    return 'A larger amount may pass. For this amount, open a channel that avoids this hop';
  if (code !== 'temporary_channel_failure') return 'Open a channel that avoids this hop';
  return next === hops.at(-1) && blindedPath === undefined
    ? `A smaller amount may pass. For this amount, ${nameOf(next.nodeId)} may need more inbound liquidity`
    : 'A smaller amount may pass. For this amount, open a channel that avoids this hop';
}

const sentences = (...texts: (string | undefined)[]): string => texts.filter((text) => text !== undefined).join('. ');

/** Payments of earlier versions have no cause, and the evidence behind the first sentence of their message. */
const firstSentence = (message: string): string => message.split('. ', 1)[0] ?? message;
