/** Shows a payment and its attempts as lnd does. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  Failure_FailureCode as FailureCode,
  HTLCAttempt_HTLCStatus as HtlcStatus,
  Payment_PaymentStatus as Status,
  PaymentFailureReason as Reason,
  type ChannelUpdateSchema,
  type FailureSchema,
  type HTLCAttemptSchema,
  type PaymentSchema,
} from 'lightning/generated/lightning_pb.js';
import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeFailure } from '../../../../protocols/onion/failures.ts';
import { sumOf, toSatFloor } from '../../../../protocols/units.ts';
import { failedHopOf, routeView } from '../../../api/answers/payments/payment-views.ts';
import { isBolt12 } from '../../../lightning/payments/in-turn-payments.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import { readUpdateOfFailure } from '../../../lightning/routing/graph/verified-update.ts';
import type { Node } from '../../../node/node.ts';
import { routeOf, type FinalRecords } from '../routes.ts';
import { nanosecondsOf, secondsOf } from '../values.ts';

const NO_PREIMAGE = '00'.repeat(32);
const STATUS = { inFlight: Status.IN_FLIGHT, succeeded: Status.SUCCEEDED, failed: Status.FAILED } as const;
const HTLC_STATUS = { inFlight: HtlcStatus.IN_FLIGHT, succeeded: HtlcStatus.SUCCEEDED, failed: HtlcStatus.FAILED };
const REASONS: Readonly<Record<string, Reason>> = {
  timeout: Reason.FAILURE_REASON_TIMEOUT,
  canceled: Reason.FAILURE_REASON_CANCELED,
  insufficient_balance: Reason.FAILURE_REASON_INSUFFICIENT_BALANCE,
  incorrect_or_unknown_payment_details: Reason.FAILURE_REASON_INCORRECT_PAYMENT_DETAILS,
  chain_old: Reason.FAILURE_REASON_ERROR,
};

/** The node forgets the payee's records when a payment ends, so only the call that has sent them gives `final`. */
export function paymentOf(
  node: Node,
  payment: PaymentRecord,
  final?: FinalRecords,
): MessageInitShape<typeof PaymentSchema> {
  const { status, amountMsat, attempts, preimage, invoice = '', createdAtMs } = payment;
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

function reasonOf({ status, failure, payee }: PaymentRecord): Reason {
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
): MessageInitShape<typeof HTLCAttemptSchema> {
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

function failureOf(route: Route, failure: PaymentFailure): MessageInitShape<typeof FailureSchema> {
  const named = FailureCode[failure.code.toUpperCase() as keyof typeof FailureCode] as FailureCode | undefined;
  const message = failure.wire === undefined ? {} : decodeFailure(failure.wire);
  const { htlcMsat, incomingHtlcAmtMsat, height, cltvExpiry, disabledFlags, sha256OfOnion, channelUpdate } =
    message as {
      [Field in 'htlcMsat' | 'incomingHtlcAmtMsat']?: bigint;
    } & { [Field in 'height' | 'cltvExpiry' | 'disabledFlags']?: number } & {
      [Field in 'sha256OfOnion' | 'channelUpdate']?: Uint8Array;
    };
  const update = channelUpdate && updateOf(channelUpdate);
  return {
    code: named ?? (failure.isLocal === true ? FailureCode.TEMPORARY_CHANNEL_FAILURE : FailureCode.UNKNOWN_FAILURE),
    // Index 0 is this node.
    failureSourceIndex: (failedHopOf(route, failure) ?? -1) + 1,
    htlcMsat: failure.code === 'incorrect_or_unknown_payment_details' ? 0n : (htlcMsat ?? incomingHtlcAmtMsat ?? 0n),
    height: height ?? 0,
    cltvExpiry: cltvExpiry ?? 0,
    flags: disabledFlags ?? 0,
    ...(sha256OfOnion && { onionSha256: sha256OfOnion }),
    ...(update && { channelUpdate: update }),
  };
}

function updateOf(bytes: Uint8Array): MessageInitShape<typeof ChannelUpdateSchema> | undefined {
  const read = readUpdateOfFailure(bytes);
  if (read === undefined) return undefined;
  const { message } = read;
  return {
    signature: message.signature,
    chainHash: message.chainHash,
    chanId: message.shortChannelId,
    timestamp: message.timestamp,
    messageFlags: message.messageFlags,
    channelFlags: message.channelFlags,
    timeLockDelta: message.cltvExpiryDelta,
    htlcMinimumMsat: message.htlcMinimumMsat,
    htlcMaximumMsat: message.htlcMaximumMsat,
    baseFee: message.feeBaseMsat,
    feeRate: message.feeProportionalMillionths,
    extraOpaqueData: message.extension,
  };
}
