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

/** An output stands for this HTLC. For a revoked commitment only the facts in the HTLC's script are known. */
export interface OutputHtlc extends Pick<HtlcDetails, 'direction' | 'amountMsat' | 'paymentHash' | 'cltvExpiry'> {
  readonly id: bigint;
}

export interface OutputSpend {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly blockHeight: number;
  /** The transaction is ours or the peer's. */
  readonly by: 'us' | 'peer';
}

/**
 * This node watches an output of the transaction that ended a channel, or of one that spends such an output. Each has a
 * row of plain data.
 */
export interface OutputRow {
  readonly kind: OutputKind;
  /** The state belongs to the chart of this kind. */
  readonly state: OutputState;
  /** Undefined for `no_output`. */
  readonly outpoint: Outpoint | undefined;
  /**
   * For `no_output` this is what the miners got of an HTLC that was too small, or 0 for one that was not in the
   * commitment.
   */
  readonly amountSat: Sat;
  /** This is the last item of the witness, which need not be a script: see `scriptPubkeyOf`. */
  readonly witnessScript: Uint8Array;
  /** The script demands this many confirmations before we may spend the output; 0 means none. */
  readonly csvDelay: number;
  /** This block holds the transaction that makes the output. */
  readonly blockHeight: number;
  readonly htlc: OutputHtlc | undefined;
  /** We claim a received HTLC with the preimage. For an offered one the chain showed it. */
  readonly paymentPreimage: Uint8Array | undefined;
  /** The output of an HTLC transaction (second stage) names the HTLC output that was spent for it. */
  readonly parent: Outpoint | undefined;
  readonly spend: OutputSpend | undefined;
}

export const isSharedAnchor = ({ kind, witnessScript }: OutputRow): boolean =>
  kind === 'anchor' && witnessScript.length === 0;

export type OutputEvent =
  | { readonly type: 'blockConnected'; readonly height: number }
  /** A reorg removed the block of that height. */
  | { readonly type: 'blockDisconnected'; readonly height: number }
  /** A block holds the transaction that makes the output, possibly again. */
  | { readonly type: 'confirmed'; readonly height: number }
  | {
      readonly type: 'spent';
      readonly spend: OutputSpend;
      /** The spending transaction may show the preimage of an HTLC. */
      readonly paymentPreimage: Uint8Array | undefined;
    }
  /** The preimage of a received HTLC became known, so it can be claimed. */
  | { readonly type: 'preimageKnown'; readonly paymentPreimage: Uint8Array }
  /** The peer's claim of an offered HTLC waits in the mempool, and shows the preimage. */
  | { readonly type: 'preimageSeen'; readonly paymentPreimage: Uint8Array };

/** An output's chart reports these facts about its HTLC. */
export type OutputEffect =
  /** The chain showed the preimage of an HTLC that we offered. The channel upstream needs it at once. */
  | { readonly type: 'fulfilled'; readonly paymentPreimage: Uint8Array }
  /** The HTLC's fate is buried under enough blocks: we have the amount, or the peer does. */
  | { readonly type: 'ended'; readonly to: 'us' | 'peer' };

/** Some decisions wait until a transaction has this many confirmations. */
export interface Depths {
  /** At this depth a transaction is acted upon in other channels. BOLT 5 calls it a "reasonable depth". */
  readonly reasonableDepth: number;
  /** At this depth a transaction counts as irrevocable (BOLT 5, "General Nomenclature"). */
  readonly irrevocableDepth: number;
}
