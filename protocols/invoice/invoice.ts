import type { PayablePath } from '../onion/blinded-path.ts';
import type { Msat } from '../units.ts';
import type { Currency } from './prefix.ts';

/** The defaults for an invoice that omits these fields (BOLT 11, "Tagged Fields"). */
export const DEFAULT_EXPIRY_SECONDS = 3600;
export const DEFAULT_MIN_FINAL_CLTV_EXPIRY_DELTA = 18;

/** One unannounced channel on a route to the payee, with the policy that a `channel_update` would contain. */
export interface RouteHint {
  /** The 33-byte id of the node at the start of the channel. */
  readonly nodeId: Uint8Array;
  readonly shortChannelId: bigint;
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  readonly cltvExpiryDelta: number;
}

/** The fields that the payee puts into an invoice. */
export interface InvoiceFields {
  /** The BIP 173 prefix of the network on which the invoice is to be paid. */
  readonly currency: Currency;
  /** If the amount is absent, the payer chooses it. */
  readonly amountMsat?: Msat;
  /** The invoice's creation time in Unix seconds. The value has at most 35 bits. */
  readonly timestamp: number;
  readonly paymentHash: Uint8Array;
  /** Only an invoice with blinded paths may omit the payment secret, since each path contains its own secret. */
  readonly paymentSecret?: Uint8Array;
  /** The purpose of the payment. An invoice has either `description` or `descriptionHash`, but not both. */
  readonly description?: string;
  /** The SHA-256 of a description that is sent out of band. It replaces `description`. */
  readonly descriptionHash?: Uint8Array;
  readonly expirySeconds?: number;
  readonly minFinalCltvExpiryDelta?: number;
  /**
   * Each hint is a route to the payee, as a list of channels in the direction of the payment. The hints are in order of
   * preference.
   */
  readonly routeHints?: readonly (readonly RouteHint[])[];
  /**
   * The blinded paths to the payee. If an invoice has blinded paths:
   * - The payer must use them.
   * - The invoice is not signed with the payee's node key.
   * - The invoice cannot have route hints.
   *
   * In a decoded invoice without blinded paths, this field is absent rather than empty.
   */
  readonly blindedPaths?: readonly PayablePath[];
  /** A BOLT 9 feature bitfield, encoded as in wire messages. */
  readonly features?: Uint8Array;
  /** Opaque data that the payer returns to the payee in the final hop's onion payload. */
  readonly paymentMetadata?: Uint8Array;
  /** On-chain addresses that the payer may use if the Lightning payment fails, in order of preference. */
  readonly fallbackAddresses?: readonly string[];
}

/** A decoded invoice, with defaults filled in. `payeeNodeId` is the key that signed the invoice. */
export interface Invoice extends InvoiceFields {
  readonly payeeNodeId: Uint8Array;
  readonly expirySeconds: number;
  readonly minFinalCltvExpiryDelta: number;
  readonly routeHints: readonly (readonly RouteHint[])[];
  readonly features: Uint8Array;
  readonly fallbackAddresses: readonly string[];
}
