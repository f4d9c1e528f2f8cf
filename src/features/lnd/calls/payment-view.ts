/** Shows a payment and its attempts as lnd does. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeFailure } from '../../../../protocols/onion/failures.ts';
import { sumOf, toSatFloor } from '../../../../protocols/units.ts';
import { failedHopOf, routeView } from '../../../api/answers/payments/payment-views.ts';
import { isBolt12 } from '../../../lightning/payments/in-turn-payments.ts';
import type { PaymentRecord, ProbeRecord } from '../../../lightning/payments/records.ts';
import { readUpdateOfFailure } from '../../../lightning/routing/graph/verified-update.ts';
import type { Node } from '../../../node/node.ts';
import { routeOf, type FinalRecords } from '../routes.ts';
import { lndRecordsOf, nanosecondsOf, secondsOf } from '../values.ts';

const [Status, HtlcStatus, Reason] = [pb.Payment_PaymentStatus, pb.HTLCAttempt_HTLCStatus, pb.PaymentFailureReason];
const FailureCode = pb.Failure_FailureCode;

const NO_PREIMAGE = '00'.repeat(32);
const STATUS = { inFlight: Status.IN_FLIGHT, succeeded: Status.SUCCEEDED, failed: Status.FAILED } as const;
const HTLC_STATUS = { inFlight: HtlcStatus.IN_FLIGHT, succeeded: HtlcStatus.SUCCEEDED, failed: HtlcStatus.FAILED };
const REASONS: Readonly<Record<string, pb.PaymentFailureReason>> = {
  timeout: Reason.FAILURE_REASON_TIMEOUT,
  canceled: Reason.FAILURE_REASON_CANCELED,
  insufficient_balance: Reason.FAILURE_REASON_INSUFFICIENT_BALANCE,
  incorrect_or_unknown_payment_details: Reason.FAILURE_REASON_INCORRECT_PAYMENT_DETAILS,
  chain_old: Reason.FAILURE_REASON_ERROR,
};

/** The node forgets the payment secret when a payment ends, so only the call that has sent it gives `final`. */
export function paymentOf(node: Node, payment: PaymentRecord, final?: FinalRecords): Init<typeof pb.PaymentSchema> {
  const { status, amountMsat, attempts, preimage, invoice = '', createdAtMs } = payment;
  // A keysend's preimage is shown only once it has paid, since a node on the route could take the payment with it.
  final ??= {
    customRecords: lndRecordsOf(
      payment.customRecords ?? [],
      payment.isKeysend && payment.isAmp !== true ? preimage : undefined,
    ),
  };
  const feeMsat = sumOf(attempts.map((attempt) => (attempt.status === 'succeeded' ? attempt.route.totalFeeMsat : 0n)));
  return {
    paymentHash: hexOf(payment.paymentHash),
    paymentIndex: BigInt(payment.paymentIndex ?? 0),
    status: STATUS[status],
    failureReason: reasonOf(payment),
    value: toSatFloor(amountMsat),
    valueSat: toSatFloor(amountMsat),
    valueMsat: amountMsat,
    fee: toSatFloor(feeMsat),
    feeSat: toSatFloor(feeMsat),
    feeMsat,
    creationDate: secondsOf(createdAtMs),
    creationTimeNs: nanosecondsOf(createdAtMs),
    paymentPreimage: preimage === undefined ? NO_PREIMAGE : hexOf(preimage),
    // Clients read no BOLT 12, and the invoice of an open payout is worth money.
    paymentRequest: isBolt12(invoice) ? '' : invoice,
    htlcs: attempts.map((_, number) => attemptOf(node, payment, number, final)),
  };
}

export function reasonOf({ status, failure, payee }: PaymentRecord | ProbeRecord): pb.PaymentFailureReason {
  if (status !== 'failed' || failure === undefined) return Reason.FAILURE_REASON_NONE;
  return (
    REASONS[failure.code] ?? (failure.nodeId === payee ? Reason.FAILURE_REASON_ERROR : Reason.FAILURE_REASON_NO_ROUTE)
  );
}

/** The node keeps no times of single attempts, so these are the times of the payment. */
export function attemptOf(
  node: Node,
  { attempts, paymentIndex = 0, preimage, isAmp, createdAtMs, finishedAtMs = createdAtMs }: PaymentRecord,
  number: number,
  final?: FinalRecords,
): Init<typeof pb.HTLCAttemptSchema> {
  const { status, route, failure } = attempts[number] as PaymentRecord['attempts'][number];
  return {
    attemptId: (BigInt(paymentIndex) << 16n) + BigInt(number),
    status: HTLC_STATUS[status],
    route: routeOf(node, routeView(route), final),
    attemptTimeNs: nanosecondsOf(createdAtMs),
    resolveTimeNs: status === 'inFlight' ? 0n : nanosecondsOf(finishedAtMs),
    ...(failure && { failure: failureOf(route, failure) }),
    // Each part of an AMP payment has its own preimage, and the node keeps only one.
    ...(status === 'succeeded' && preimage && (isAmp !== true || attempts.length === 1) && { preimage }),
  };
}

/** The fields that some failure messages have. */
type Details = Record<'htlcMsat' | 'incomingHtlcAmtMsat', bigint> &
  Record<'height' | 'cltvExpiry' | 'disabledFlags', number> &
  Record<'sha256OfOnion' | 'channelUpdate', Uint8Array>;

function failureOf(route: Route, failure: PaymentFailure): Init<typeof pb.FailureSchema> {
  const named = FailureCode[failure.code.toUpperCase() as keyof typeof FailureCode] as
    | pb.Failure_FailureCode
    | undefined;
  const details = (failure.wire === undefined ? {} : decodeFailure(failure.wire)) as Partial<Details>;
  const {
    height = 0,
    cltvExpiry = 0,
    disabledFlags = 0,
    incomingHtlcAmtMsat = 0n,
    htlcMsat = incomingHtlcAmtMsat,
  } = details;
  return {
    code: named ?? (failure.isLocal === true ? FailureCode.TEMPORARY_CHANNEL_FAILURE : FailureCode.UNKNOWN_FAILURE),
    // Index 0 is this node.
    failureSourceIndex: (failedHopOf(route, failure) ?? -1) + 1,
    htlcMsat: failure.code === 'incorrect_or_unknown_payment_details' ? 0n : htlcMsat,
    height,
    cltvExpiry,
    flags: disabledFlags,
    onionSha256: details.sha256OfOnion ?? new Uint8Array(),
    channelUpdate: details.channelUpdate && updateOf(details.channelUpdate),
  };
}

/** The other fields of a `channel_update` have the same names in lnd's API. */
function updateOf(bytes: Uint8Array): Init<typeof pb.ChannelUpdateSchema> | undefined {
  const update = readUpdateOfFailure(bytes)?.message;
  if (update === undefined) return undefined;
  const { shortChannelId: chanId, cltvExpiryDelta: timeLockDelta, extension: extraOpaqueData } = update;
  const fees = { baseFee: update.feeBaseMsat, feeRate: update.feeProportionalMillionths };
  return { ...update, chanId, timeLockDelta, extraOpaqueData, ...fees };
}
