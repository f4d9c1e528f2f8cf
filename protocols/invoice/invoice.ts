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

/** The payee puts these fields into an invoice. */
export interface InvoiceFields {
  /** The currency is the BIP 173 prefix of the network to pay on. */
  readonly currency: Currency;
  /** If the amount is absent, the payer chooses it. */
  readonly amountMsat?: Msat;
  /** The timestamp is in seconds since 1970 and has at most 35 bits. */
  readonly timestamp: number;
  readonly paymentHash: Uint8Array;
  /** Only an invoice with blinded paths may omit the payment secret, since each path contains its own secret. */
  readonly paymentSecret?: Uint8Array;
  /** Untrusted text from the invoice's creator. It must be escaped before it is shown. */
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
   * The blinded paths to the payee. If there are any, the payer must use them, and the invoice is not signed with the
   * payee's node key. Blinded paths cannot be combined with route hints. When an invoice without paths is decoded, this
   * field is absent rather than empty.
   */
  readonly blindedPaths?: readonly PayablePath[];
  /** A BOLT 9 feature bitfield, encoded as in wire messages. */
  readonly features?: Uint8Array;
  /** The payer sends this back in the payload for the final node. */
  readonly paymentMetadata?: Uint8Array;
  /** On-chain addresses that the payer may use if the Lightning payment fails, in order of preference. */
  readonly fallbackAddresses?: readonly string[];
}

/** A decoded invoice, with defaults filled in and with the key that signed it. */
export interface Invoice extends InvoiceFields {
  readonly payeeNodeId: Uint8Array;
  readonly expirySeconds: number;
  readonly minFinalCltvExpiryDelta: number;
  readonly routeHints: readonly (readonly RouteHint[])[];
  readonly features: Uint8Array;
  readonly fallbackAddresses: readonly string[];
}
