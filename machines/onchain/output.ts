import type { Sat, Txid } from '../../protocols/units.ts';
import type { HtlcDetails } from '../htlc/htlc.machine.ts';
import type { Outpoint } from './claim.ts';

/**
 * An output has one of these meanings for this node (BOLT 5, "Commitment Transaction"):
 * - `to_local`, `second_stage`: it is ours after a delay, on our own commitment or on our own HTLC transaction;
 * - `to_remote`: it is ours, on the peer's commitment;
 * - `anchor`: it is our anchor or the shared one, on either commitment;
 * - `htlc`: it is an HTLC of either direction;
 * - `no_output`: an HTLC has no output, because it was too small or not in the confirmed commitment;
 * - `revoked_to_local`, `revoked_htlc`, `revoked_second_stage`: it would be the peer's, but the peer had revoked the
 *   commitment, so it is ours.
 */
export type OutputKind =
  | 'to_local'
  | 'second_stage'
  | 'to_remote'
  | 'anchor'
  | 'htlc'
  | 'no_output'
  | 'revoked_to_local'
  | 'revoked_htlc'
  | 'revoked_second_stage';

/** The charts of outputs have these states. Each kind of output uses some of them. */
export type OutputState =
  | 'unconfirmed'
  | 'waiting'
  | 'claimable'
  | 'expired'
  | 'claimed'
  | 'claimBuried'
  | 'taken'
  | 'takeBuried'
  | 'buried'
  | 'resolved';

/**
 * The HTLC that an output belongs to. It has only the fields needed to identify the output, since past HTLCs of revoked
 * commitments are stored without the rest.
 */
export interface OutputHtlc extends Pick<HtlcDetails, 'direction' | 'amountMsat' | 'paymentHash' | 'cltvExpiry'> {
  readonly id: bigint;
}

export interface OutputSpend {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly blockHeight: number;
  /** Whose transaction spent the output. */
  readonly by: 'us' | 'peer';
}

/**
 * The stored state of one watched output, which belongs either to the commitment that closed the channel or to one of
 * its HTLC transactions.
 */
export interface OutputRow {
  readonly kind: OutputKind;
  /** The current state in the chart for this `kind` of output. */
  readonly state: OutputState;
  /** Undefined for `no_output`. */
  readonly outpoint: Outpoint | undefined;
  /** For `no_output`, the amount of a trimmed HTLC, or 0 if the HTLC was not in the commitment. */
  readonly amountSat: Sat;
  /** The last witness item: the witness script, or the public key for P2WPKH, or empty for the shared anchor. */
  readonly witnessScript: Uint8Array;
  /** The script demands this many confirmations before we may spend the output; 0 means none. */
  readonly csvDelay: number;
  /** The height at which the transaction that created the output confirmed. */
  readonly blockHeight: number;
  readonly htlc: OutputHtlc | undefined;
  /**
   * For a received HTLC, the preimage with which we claim it. For an offered HTLC, the preimage that the peer revealed.
   */
  readonly paymentPreimage: Uint8Array | undefined;
  /** For a second-stage output, the HTLC output that its transaction spent. */
  readonly parent: Outpoint | undefined;
  readonly spend: OutputSpend | undefined;
}

export const isSharedAnchor = ({ kind, witnessScript }: OutputRow): boolean =>
  kind === 'anchor' && witnessScript.length === 0;

export type OutputEvent =
  | { readonly type: 'blockConnected'; readonly height: number }
  /** A reorg removed the block of that height. */
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** The transaction that created the output has confirmed, possibly again after a reorg. */
  | { readonly type: 'confirmed'; readonly height: number }
  | {
      readonly type: 'spent';
      readonly spend: OutputSpend;
      /** The HTLC preimage, if the spending transaction reveals it. */
      readonly paymentPreimage: Uint8Array | undefined;
    }
  /** The preimage of a received HTLC became known, so it can be claimed. */
  | { readonly type: 'preimageKnown'; readonly paymentPreimage: Uint8Array }
  /** The peer's claim of an offered HTLC is in the mempool, and reveals the preimage. */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array };

/** An output's chart reports these facts about its HTLC. */
export type OutputEffect =
  /** A transaction revealed the preimage of an HTLC that we offered. The upstream channel needs it immediately. */
  | { readonly type: 'fulfilled'; readonly paymentPreimage: Uint8Array }
  /** The HTLC's on-chain outcome has enough confirmations. `to` says who received its amount. */
  | { readonly type: 'ended'; readonly to: 'us' | 'peer' };

/** The confirmation thresholds for on-chain resolution. */
export interface Depths {
  /**
   * The confirmations required before we act on an HTLC's outcome in the upstream channel. BOLT 5 calls this a
   * "reasonable depth".
   */
  readonly reasonableDepth: number;
  /** At this depth a transaction counts as irrevocable (BOLT 5, "General Nomenclature"). */
  readonly irrevocableDepth: number;
}
