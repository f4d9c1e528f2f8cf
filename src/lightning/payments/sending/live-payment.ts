import type { PaymentState } from '../../../../machines/payment/payment.machine.ts';
import {
  createPayment,
  restorePayment,
  type PaymentData,
  type PaymentEffect,
  type PaymentEvent,
  type PaymentPart,
} from '../../../../machines/payment/payment.ts';
import { LiveActor } from '../../../common/runtime/live-actor.ts';
import type { Finding } from '../../routing/liquidity/findings.ts';
import { hashKey } from '../storage/invoice-store.ts';
import type { PartSecrets, PaymentSearch, SavedPayment, StoredPayment } from '../storage/payment-store.ts';
import type { PaymentPlan } from './payment-request.ts';

/** A payment in memory. It consists of the payment's actor and of extra data that is kept outside the statechart. */
export interface LivePayment extends Omit<StoredPayment, 'state' | 'data'> {
  readonly key: string;
  readonly actor: LiveActor<PaymentEvent, PaymentEffect, PaymentState, PaymentData>;
  readonly partSecrets: Map<number, PartSecrets>;
  readonly learnt: Map<number, readonly Finding[]>;
  paymentIndex: number | undefined;
  search: PaymentSearch;
  finishedAtMs: number | undefined;
  /** The payment's state as last written to disk. Undefined if it is not stored yet. */
  saved: SavedPayment | undefined;
  /**
   * Whether an earlier, failed payment with the same hash is on disk. If so, the failed payment is deleted when this
   * payment is first written.
   */
  readonly replacesFailed: boolean;
}

/** An in-memory payment, together with one of its MPP parts. */
export interface LivePart {
  readonly payment: LivePayment;
  readonly part: PaymentPart;
}

/** Creates a payment without starting it. To start the payment, send it the `search` event. */
export function newPayment(plan: PaymentPlan, createdAtMs: number, replacesFailed: boolean): LivePayment {
  const { purpose, paymentHash, amountMsat, deadlineMs, maxAttempts } = plan;
  const { payee, tokenId, isKeysend, refundOf, invoice, description, search } = plan;
  const data: PaymentData = {
    purpose,
    paymentHash,
    amountMsat,
    maxAttempts,
    deadlineMs,
    parts: [],
    paymentPreimage: undefined,
    failure: undefined,
  };
  return {
    payee,
    tokenId,
    isKeysend,
    refundOf,
    invoice,
    description,
    search,
    key: hashKey(paymentHash),
    actor: new LiveActor((emit) => createPayment(data, emit)),
    createdAtMs,
    paymentIndex: undefined,
    finishedAtMs: undefined,
    partSecrets: new Map(),
    learnt: new Map(),
    saved: undefined,
    replacesFailed,
  };
}

/** Restores a payment from its row. */
export function livePayment({ state, data, ...rest }: StoredPayment): LivePayment {
  const actor = new LiveActor((emit: (effect: PaymentEffect) => void) => restorePayment(state, data, emit));
  return {
    ...rest,
    paymentIndex: rest.paymentIndex,
    key: hashKey(data.paymentHash),
    actor: actor.markSaved(),
    partSecrets: new Map(rest.partSecrets),
    learnt: new Map(rest.learnt),
    saved: { parts: data.parts, search: rest.search },
    replacesFailed: false,
  };
}

/** Converts an in-memory payment to the form that we store in the database. */
export function storedPayment(payment: LivePayment): StoredPayment {
  const { payee, tokenId, isKeysend, refundOf, invoice, description, createdAtMs, finishedAtMs } = payment;
  const { actor, search, partSecrets, learnt } = payment;
  return {
    state: actor.state,
    data: actor.data,
    paymentIndex: payment.paymentIndex,
    payee,
    tokenId,
    isKeysend,
    refundOf,
    invoice,
    description,
    createdAtMs,
    finishedAtMs,
    search,
    partSecrets,
    learnt,
  };
}

const REFERENCE = /^pay\/([0-9a-f]{64})\/(\d+)$/;

/**
 * Returns the id that we attach when we ask a channel to add the part's HTLC. The channel echoes this id in its
 * response.
 */
export const referenceOf = ({ key }: LivePayment, { number }: PaymentPart): string => `pay/${key}/${number}`;

/** Parses the result of `referenceOf`. Returns undefined if the reference does not belong to a payment. */
export function parseReference(reference: string): { readonly key: string; readonly number: number } | undefined {
  const [, key, number] = REFERENCE.exec(reference) ?? [];
  return key === undefined ? undefined : { key, number: Number(number) };
}

/** Returns the shared secrets of the part's onion, one for each hop of the route. */
export const sharedSecretsOf = ({ payment, part }: LivePart): readonly Uint8Array[] =>
  payment.partSecrets.get(part.number)?.sharedSecrets ?? [];
