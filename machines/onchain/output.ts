import type { Sat, Txid } from '../../protocols/units.ts';
import type { HtlcDetails } from '../htlc/htlc.machine.ts';
import type { Outpoint } from './claim.ts';

/**
 * The kinds of output that we watch (BOLT 5, "Commitment Transaction"):
 * - `to_local`: our balance on our own commitment, spendable after a delay
 * - `second_stage`: the output of our own HTLC transaction, spendable after a delay
 * - `to_remote`: our balance on the peer's commitment
 * - `anchor`: our anchor or the shared anchor, on either commitment
 * - `htlc`: an offered or received HTLC
 * - `no_output`: a placeholder for an HTLC that was too small for an output, or was not in the confirmed commitment
 * - `revoked_to_local`, `revoked_htlc`, `revoked_second_stage`: the peer's outputs, which we can claim because the peer
 *   had revoked the commitment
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

/** The states of the output statecharts. Each kind of output uses a subset of these states. */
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
 * The HTLC that an output belongs to. This type has only the fields needed to identify the output, because those fields
 * are all that we store about past HTLCs in revoked commitments.
 */
export interface OutputHtlc extends Pick<HtlcDetails, 'direction' | 'amountMsat' | 'paymentHash' | 'cltvExpiry'> {
  readonly id: bigint;
}

export interface OutputSpend {
  /** 32 bytes, in Bitcoin's internal byte order. */
  readonly txid: Txid;
  readonly blockHeight: number;
  /** Whose transaction spent the output. */
  readonly by: 'us' | 'peer';
}

/**
 * The stored state of one watched output. The output belongs either to the commitment that closed the channel, or to an
 * HTLC transaction that spends that commitment.
 */
export interface OutputRow {
  readonly kind: OutputKind;
  /** The output's current state. Each `kind` of output has its own statechart. */
  readonly state: OutputState;
  /** Undefined if `kind` is `no_output`. */
  readonly outpoint: Outpoint | undefined;
  /**
   * The output's value. In a `no_output` row, this is the HTLC's amount if the HTLC was trimmed, or 0 if the HTLC was
   * not in the commitment.
   */
  readonly amountSat: Sat;
  /** The last witness item: the witness script, or the public key for P2WPKH, or empty for the shared anchor. */
  readonly witnessScript: Uint8Array;
  /** The number of confirmations that the script requires before we can spend the output, or 0 if there is no delay. */
  readonly csvDelay: number;
  /** The confirmation height of the transaction that created the output. */
  readonly blockHeight: number;
  /** A revoked HTLC output and its second stage lack this if our record of the HTLC is lost. */
  readonly htlc: OutputHtlc | undefined;
  /**
   * For a received HTLC, the preimage with which we claim it. For an offered HTLC, the preimage that the peer revealed.
   */
  readonly paymentPreimage: Uint8Array | undefined;
  /** Set for the output of a second-stage HTLC transaction: the commitment output that the HTLC transaction spent. */
  readonly parent: Outpoint | undefined;
  readonly spend: OutputSpend | undefined;
}

export const isSharedAnchor = ({ kind, witnessScript }: OutputRow): boolean =>
  kind === 'anchor' && witnessScript.length === 0;

export type OutputEvent =
  | { readonly type: 'blockConnected'; readonly height: number }
  /** A reorg removed the block at `height`. */
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** The transaction that created the output has confirmed, possibly again after a reorg. */
  | { readonly type: 'confirmed'; readonly height: number }
  | {
      readonly type: 'spent';
      readonly spend: OutputSpend;
      /** The HTLC preimage, if the spending transaction reveals it. */
      readonly paymentPreimage: Uint8Array | undefined;
    }
  /** We have learned the preimage of a received HTLC, so we can now claim the HTLC. */
  | { readonly type: 'preimageKnown'; readonly paymentPreimage: Uint8Array }
  /**
   * The peer has revealed the preimage of an offered HTLC: in the mempool, or by spending another output of a revoked
   * commitment.
   */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array };

/** What an output's statechart reports about the corresponding HTLC. */
export type OutputEffect =
  /** A transaction revealed the preimage of an HTLC that we offered. The upstream channel needs it immediately. */
  | { readonly type: 'fulfilled'; readonly paymentPreimage: Uint8Array }
  /** The HTLC's on-chain outcome has enough confirmations. `to` says who received its amount. */
  | { readonly type: 'ended'; readonly to: 'us' | 'peer' };

/** The confirmation thresholds for on-chain resolution. */
export interface Depths {
  /**
   * The number of confirmations that an HTLC's on-chain outcome needs before we pass that outcome on to the upstream
   * channel. BOLT 5 calls this a "reasonable depth".
   */
  readonly reasonableDepth: number;
  /** At this depth a transaction counts as irrevocable (BOLT 5, "General Nomenclature"). */
  readonly irrevocableDepth: number;
}
