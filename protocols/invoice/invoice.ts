import type { PayablePath } from '../onion/blinded-path.ts';
import type { Msat } from '../units.ts';
import type { Currency } from './prefix.ts';

/** These defaults hold where an invoice does not give a value (BOLT 11, "Tagged Fields"). */
export const DEFAULT_EXPIRY_SECONDS = 3600;
export const DEFAULT_MIN_FINAL_CLTV_EXPIRY_DELTA = 18;

/** A hint describes a channel on a route to the payee that is not announced, as `channel_update` would. */
export interface RouteHint {
  /** This node is at the start of the channel. The id has 33 bytes. */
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
  /** Only an invoice with blinded paths may lack the secret: each of its paths holds one. */
  readonly paymentSecret?: Uint8Array;
  /** Whoever made the invoice wrote this text. It must be escaped before it is shown. */
  readonly description?: string;
  /** This is the SHA-256 of a description that came by other means. It replaces `description`. */
  readonly descriptionHash?: Uint8Array;
  readonly expirySeconds?: number;
  readonly minFinalCltvExpiryDelta?: number;
  /** Each hint is a route to the payee, as a list of channels in the direction of the payment. The best comes first. */
  readonly routeHints?: readonly (readonly RouteHint[])[];
  /**
   * The payee is paid over these paths alone, and signs with a key that is not its node's. Route hints must not stand
   * beside them. An invoice that was read has the field only if it has a path.
   */
  readonly blindedPaths?: readonly PayablePath[];
  /** The bitfield is that of BOLT 9, as in messages. */
  readonly features?: Uint8Array;
  /** The payer sends this back in the payload for the final node. */
  readonly paymentMetadata?: Uint8Array;
  /** If the payment fails, the payer may pay to these on-chain addresses. The best comes first. */
  readonly fallbackAddresses?: readonly string[];
}

/** An invoice that was read has its defaults filled in, and names the key that signed it. */
export interface Invoice extends InvoiceFields {
  readonly payeeNodeId: Uint8Array;
  readonly expirySeconds: number;
  readonly minFinalCltvExpiryDelta: number;
  readonly routeHints: readonly (readonly RouteHint[])[];
  readonly features: Uint8Array;
  readonly fallbackAddresses: readonly string[];
}
