import { equals } from 'uint8arrays';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { ampPartsOf } from '../../../../machines/invoice/amp.ts';
import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import {
  createInvoiceActor,
  restoreInvoice,
  type InvoiceData,
  type InvoiceEffect,
  type InvoiceEvent,
  type InvoicePart,
} from '../../../../machines/invoice/invoice.ts';
import { knowsSecret, MIN_BLOCKS_TO_FULFILL } from '../../../../machines/invoice/rules.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { combineShares, deriveChild } from '../../../../protocols/onion/amp.ts';
import type { FinalPayload } from '../../../../protocols/onion/payload.ts';
import { LiveActor } from '../../../common/runtime/live-actor.ts';
import { hashKey, type InvoiceStore, type StoredInvoice } from '../storage/invoice-store.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { ampReceiptHash } from './amp-ids.ts';
import type { InvoiceRequest, MadeInvoice } from './invoice-maker.ts';

/** An invoice in memory. It consists of the invoice's actor and of extra data that is kept outside the statechart. */
export interface LiveInvoice extends Omit<StoredInvoice, 'state' | 'data' | 'preimage' | 'invoice'> {
  readonly key: string;
  addIndex?: number | undefined;
  settleIndex?: number | undefined;
  /** The encoded invoice. It changes when the route hints are refreshed. */
  invoice: string | undefined;
  readonly actor: LiveActor<InvoiceEvent, InvoiceEffect, InvoiceState, InvoiceData>;
  /** May be undefined for a hold invoice, since the owner can withhold the preimage until settlement. */
  preimage: Uint8Array | undefined;
  readonly partSecrets: Map<string, Uint8Array>;
  /** The invoice's HTLCs as last saved to disk. Undefined if the invoice is not stored yet. */
  savedParts: readonly InvoicePart[] | undefined;
}

/** Creates an open invoice. */
function newInvoice(
  asked: Pick<
    InvoiceData,
    'paymentHash' | 'paymentSecret' | 'amountMsat' | 'minFinalCltvExpiryDelta' | 'isHold' | 'expiresAtMs' | 'amp'
  >,
  rest: Omit<StoredInvoice, 'state' | 'data' | 'partSecrets'>,
): LiveInvoice {
  const data: InvoiceData = {
    parts: [],
    totalMsat: undefined,
    deadlineMs: undefined,
    receivedMsat: undefined,
    paidAtMs: undefined,
    taken: undefined,
    ...asked,
  };
  const actor = new LiveActor((emit: (effect: InvoiceEffect) => void) => createInvoiceActor(data, emit));
  const key = hashKey(asked.paymentHash);
  return {
    key,
    actor,
    addIndex: undefined,
    settleIndex: undefined,
    partSecrets: new Map(),
    savedParts: undefined,
    ...rest,
  };
}

export function requestedInvoice(request: InvoiceRequest, made: MadeInvoice, createdAtMs: number): LiveInvoice {
  const { amountMsat, hold, description, descriptionHash, price, tokenId, isTemporary = false } = request;
  const { text: invoice, preimage, isHidden, ...terms } = made;
  const texts = { invoice, description, descriptionHash };
  const hasOwnHints = request.routeHints && true;
  return newInvoice(
    { amountMsat, isHold: hold !== undefined, amp: request.isAmp === true ? { kind: 'invoice' } : undefined, ...terms },
    { preimage, price, createdAtMs, tokenId, isTemporary, isHidden, hasOwnHints, customRecords: [], ...texts },
  );
}

/**
 * Creates the invoice record for a keysend payment (bLIP 3), stored under `recordHash`. Returns undefined if the onion
 * does not contain the matching preimage.
 */
export function spontaneousInvoice(
  paymentHash: Uint8Array,
  { keysendPreimage: preimage, customRecords = [] }: Pick<FinalPayload, 'keysendPreimage' | 'customRecords'>,
  createdAtMs: number,
  recordHash = paymentHash,
): LiveInvoice | undefined {
  if (preimage === undefined || !equals(sha256(preimage), paymentHash)) return undefined;
  return newInvoice(
    {
      paymentHash: recordHash,
      paymentSecret: undefined,
      amountMsat: undefined,
      // Require only the minimum number of blocks that we need to fulfill the HTLC. A keysend payer has no invoice, and
      // so cannot know our usual final CLTV delta.
      minFinalCltvExpiryDelta: MIN_BLOCKS_TO_FULFILL,
      isHold: false,
      expiresAtMs: undefined,
    },
    {
      preimage,
      invoice: undefined,
      description: undefined,
      createdAtMs,
      tokenId: undefined,
      isTemporary: false,
      customRecords,
    },
  );
}

/** What the first HTLC of an AMP set tells us. */
interface NewSet extends Pick<StoredInvoice, 'customRecords' | 'createdAtMs'> {
  readonly setId: Uint8Array;
  readonly paymentSecret: Uint8Array;
}

/** Creates the record of an AMP set. It has the terms of its reusable `invoice`, or else those of a keysend payment. */
export function ampSet({ setId, paymentSecret, ...rest }: NewSet, invoice: LiveInvoice | undefined): LiveInvoice {
  const terms = invoice?.actor.data;
  return newInvoice(
    {
      paymentHash: ampReceiptHash(setId),
      paymentSecret,
      amountMsat: terms?.amountMsat,
      minFinalCltvExpiryDelta: terms?.minFinalCltvExpiryDelta ?? MIN_BLOCKS_TO_FULFILL,
      isHold: false,
      expiresAtMs: terms?.expiresAtMs,
      amp: { kind: 'set', setId, invoiceHash: terms?.paymentHash },
    },
    {
      preimage: undefined,
      invoice: undefined,
      description: invoice?.description,
      price: invoice?.price,
      tokenId: invoice?.tokenId,
      isTemporary: false,
      ...rest,
    },
  );
}

export const isSetOf = ({ actor: { data } }: LiveInvoice, invoiceHash: Uint8Array): boolean =>
  data.amp?.kind === 'set' && data.amp.invoiceHash !== undefined && equals(data.amp.invoiceHash, invoiceHash);

/** Returns whether this is an AMP set that has failed. Nothing is kept of such a set, and nobody is told about it. */
export const isFailedSet = ({ actor: { state, data } }: LiveInvoice): boolean =>
  data.amp?.kind === 'set' && (state === 'open' || state === 'cancelled');

/**
 * Returns the preimage with which to fulfill a part. For an AMP set, the first call also notes the root, so that it is
 * stored in the same turn. Later, some of the shares may be gone with their HTLCs.
 */
export function preimageOfPart(invoice: LiveInvoice, htlc: HtlcLocation): Uint8Array | undefined {
  const { amp, parts } = invoice.actor.data;
  if (amp === undefined) return invoice.preimage;
  invoice.preimage ??= combineShares(ampPartsOf(parts).map(({ rootShare }) => rootShare));
  const share = parts.find((part) => htlcKey(part) === htlcKey(htlc))?.amp;
  return share && deriveChild(invoice.preimage, share).preimage;
}

/**
 * Returns a secret substitute for the payment hash, if an HTLC matches a blinded invoice but did not arrive over the
 * invoice's blinded paths. The caller looks up and records the HTLC under the substitute hash, so we behave as if the
 * invoice did not exist.
 *
 * This protects our identity. After paying the invoice, a payer could reuse the preimage in keysend payments to many
 * nodes. Without the substitute, we would be the only node to reject the keysend payment, and the payer would learn
 * that the invoice was ours.
 */
export function substituteHash(
  { isHidden, actor: { data } }: LiveInvoice,
  payload: FinalPayload,
): Uint8Array | undefined {
  if (isHidden === undefined || knowsSecret(data, payload.paymentData)) return undefined;
  return substituteHashOf(data);
}

export const substituteHashOf = ({ paymentSecret }: StoredInvoice['data']): Uint8Array | undefined =>
  paymentSecret && sha256(paymentSecret);

/** Gives an invoice the indexes that its state calls for. A keysend or AMP payment that we refuse is never stored. */
export function assignIndexes(invoice: LiveInvoice, store: InvoiceStore): void {
  const { state, data } = invoice.actor;
  if (state === 'settling') invoice.settleIndex ??= store.settleIndexes.next();
  if (invoice.savedParts !== undefined || (state === 'open' && invoice.invoice === undefined)) return;
  if (data.amp?.kind !== 'set' || data.amp.invoiceHash === undefined) invoice.addIndex ??= store.addIndexes.next();
}

/** Restores an invoice from its row. */
export function liveInvoice({ state, data, ...rest }: StoredInvoice): LiveInvoice {
  const actor = new LiveActor((emit: (effect: InvoiceEffect) => void) => restoreInvoice(state, data, emit));
  return {
    ...rest,
    key: hashKey(data.paymentHash),
    actor: actor.markSaved(),
    partSecrets: new Map(rest.partSecrets),
    savedParts: data.parts,
  };
}

/** Converts an in-memory invoice to the form in which it is stored in the database. */
export function storedInvoice(live: LiveInvoice): StoredInvoice {
  const { actor, preimage, partSecrets, invoice, description, createdAtMs, tokenId, isTemporary, customRecords } = live;
  const { isHidden, hasOwnHints, descriptionHash, price, addIndex, settleIndex } = live;
  const { state, data } = actor;
  return {
    state,
    data,
    addIndex,
    settleIndex,
    preimage,
    partSecrets,
    invoice,
    description,
    descriptionHash,
    price,
    createdAtMs,
    tokenId,
    isTemporary,
    isHidden,
    hasOwnHints,
    customRecords,
  };
}
