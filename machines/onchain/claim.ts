import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat, Txid } from '../../protocols/units.ts';

/** The input sequence that signals RBF (BIP 125). */
export const REPLACEABLE = 0xfffffffd;

export interface Outpoint {
  /** 32 bytes, in Bitcoin's internal byte order. */
  readonly txid: Txid;
  readonly outputIndex: number;
}

/**
 * The kinds of witness that a claim can have. The comments show the stack elements that precede the witness script
 * (BOLT 3, "Commitment Transaction Outputs" and "HTLC-Timeout and HTLC-Success Transactions"). `perCommitmentPoint` and
 * `perCommitmentSecret` refer to the commitment that created the output, either directly or through an HTLC
 * transaction.
 */
export type ClaimWitness =
  /** `to_local` of our own commitment, or the output of our own HTLC transaction: `<sig> <>`. */
  | { readonly kind: 'delayed'; readonly perCommitmentPoint: Uint8Array }
  /** `to_remote` of the peer's commitment: `<sig>`. */
  | { readonly kind: 'to_remote' }
  /** Our anchor on either commitment: `<sig>`. */
  | { readonly kind: 'anchor' }
  /** The anchor that both sides share. It is spent with an empty witness, and has no witness script. */
  | { readonly kind: 'shared_anchor' }
  /** An expired HTLC that we offered, on the peer's commitment: `<sig> <>`. */
  | { readonly kind: 'htlc_timeout'; readonly perCommitmentPoint: Uint8Array }
  /** An HTLC that we received, on the peer's commitment: `<sig> <preimage>`. */
  | { readonly kind: 'htlc_success'; readonly perCommitmentPoint: Uint8Array; readonly paymentPreimage: Uint8Array }
  /**
   * An HTLC on our own commitment: `<> <remote sig> <local sig> <preimage or empty>`. We spend it with an HTLC
   * transaction, which the peer signed with SIGHASH_SINGLE|ANYONECANPAY. The witness includes the preimage for a
   * received HTLC, and an empty item for an offered HTLC.
   */
  | {
      readonly kind: 'htlc_transaction';
      readonly commitmentNumber: number;
      /** The number of our oldest unrevoked commitment. The signer refuses to sign for any older commitment. */
      readonly lowestUnrevoked: number;
      readonly remoteSignature: Uint8Array;
      readonly paymentPreimage: Uint8Array | undefined;
    }
  /** `to_local` of a revoked commitment, or the output of a revoked HTLC transaction: `<sig> 1`. */
  | { readonly kind: 'revoked_delayed'; readonly perCommitmentSecret: Uint8Array }
  /** An offered or received HTLC on a revoked commitment: `<sig> <revocation pubkey>`. */
  | { readonly kind: 'revoked_htlc'; readonly perCommitmentSecret: Uint8Array; readonly revocationPubkey: Uint8Array }
  /**
   * A stream channel's funding output, spent by the payee: `<payer sig> <sig> 1`. The payer signed with
   * SIGHASH_SINGLE|ANYONECANPAY. The payee's key is derived from `payeeSalt`.
   */
  | { readonly kind: 'stream_closing'; readonly payeeSalt: Uint8Array; readonly payerSignature: Uint8Array }
  /** A stream channel's funding output, refunded to the payer after the expiry: `<sig> <>`. */
  | { readonly kind: 'stream_refund' }
  /** The payer's change output in a stream channel's closing transaction: `<sig>`. */
  | { readonly kind: 'stream_return' };

/**
 * An output that we can spend now, with everything needed to spend it. It is plain data, derived from a channel's
 * state.
 */
export interface Claim {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  /** The last witness item: the witness script, or the public key for P2WPKH, or empty for the shared anchor. */
  readonly witnessScript: Uint8Array;
  /**
   * The version that the spending transaction must have (default 2). This field is set in two cases:
   * - The peer signed the spend as a TRUC transaction.
   * - The output belongs to an unconfirmed TRUC transaction.
   */
  readonly version?: number;
  /**
   * The input's sequence: the script's CSV delay if it has one, and otherwise 0xfffffffd (BIP 125). An HTLC transaction
   * must use the sequence that the peer signed.
   */
  readonly sequence: number;
  /**
   * The minimum lock time of the spending transaction. If the claim has a `pairedOutput`, the lock time must be exactly
   * this value, because the peer's signature covers it.
   */
  readonly lockTime: number;
  readonly witness: ClaimWitness;
  /**
   * An output that the spending transaction must contain, at the same index as the claim's input. In an HTLC
   * transaction, the paired output carries the input's full value. In a stream channel's closing transaction, the
   * paired output is the payer's change.
   */
  readonly pairedOutput: { readonly script: Uint8Array; readonly amountSat: Sat } | undefined;
  /**
   * True if the peer could also spend the output, now or before the deadline. The peer's spend would invalidate our
   * whole sweep transaction, and we would have to retry every other claim in that sweep. A contested claim is therefore
   * batched only with claims that have the same `witness.kind`.
   */
  readonly isContested: boolean;
  /**
   * Our transaction should confirm before this height. If it confirms later, we risk a loss, for example because the
   * peer can also spend the output by that time. Undefined if waiting costs nothing.
   */
  readonly deadline: number | undefined;
  /**
   * True if the peer will take the whole output unless our transaction confirms soon. For such a claim, we may spend
   * the entire value on fees.
   */
  readonly isLastChance?: boolean;
}

/**
 * Returns the claim's value minus the value of its `pairedOutput`. This remainder is available for fees and for our
 * wallet.
 */
export const remainderSat = ({ amountSat, pairedOutput }: Claim): Sat => amountSat - (pairedOutput?.amountSat ?? 0n);

/**
 * An unconfirmed commitment that we can fee-bump by CPFP through our anchor (BOLT 5, "Failing a Channel"). The
 * commitment may be ours or the peer's.
 */
export interface CommitmentBump {
  /** The fully signed commitment. */
  readonly commitment: Transaction;
  readonly isInMempool: boolean;
  /**
   * The txid of our own commitment. The user refers to the close by this txid. While we fee-bump the peer's commitment,
   * `ownTxid` differs from the txid of `commitment`.
   */
  readonly ownTxid: DisplayTxid;
  readonly feeSat: Sat;
  /**
   * Set if the commitment spends an unconfirmed splice. The CPFP transaction must then pay for both the splice and the
   * commitment.
   */
  readonly splice?: {
    readonly weight: number;
    readonly feeSat: Sat;
    /** The peer initiated the splice or contributed to it. */
    readonly hasPeerPart: boolean;
  };
  /**
   * The total fee paid by conflicting transactions in the mempool. The commitment and its CPFP transaction must replace
   * those transactions.
   */
  readonly displacedSat?: Sat;
  /**
   * The claim on our anchor. Undefined if the commitment has no anchor for us, which happens only if we have no funds
   * in the commitment.
   */
  readonly anchor: Claim | undefined;
  /**
   * The claim on our `to_remote` output, if that output has no CSV delay. The CPFP transaction spends `to_remote` along
   * with the anchor, and can therefore pay its fee without a wallet UTXO.
   */
  readonly balance?: Claim | undefined;
  /**
   * True if the channel uses zero-fee commitments and the peer failed the channel by sending `error`. In that case, we
   * expect the peer to broadcast its own commitment and pay the fee.
   */
  readonly isPeersTurn?: boolean;
  /** The user requested this force close. */
  readonly isOwnersClose?: boolean;
  /** Our total funds in the commitment, including HTLCs. The fee budget is a fraction of this amount. */
  readonly ownSat: Sat;
  /**
   * The total value of the received HTLCs that we have not fulfilled. `ownSat` includes this amount, but we subtract it
   * before computing the fee budget for automatic fee bumps.
   */
  readonly unearnedSat?: Sat;
  /**
   * The amount that we lose if the commitment confirms after the deadline. We may spend a fraction of this amount on
   * fees to speed up confirmation.
   */
  readonly valueAtStakeSat: Sat;
  /** The amount of the largest HTLC that counts towards `valueAtStakeSat`. */
  readonly largestAtStakeSat?: Sat;
  /**
   * The number of HTLC transactions that will follow the commitment and have a confirmation deadline. The wallet must
   * pay the fees of these transactions too.
   */
  readonly numHtlcTransactions: number;
  readonly deadline: number | undefined;
}

/** An amount that may be lost unless a transaction confirms before the deadline. */
export interface Stake {
  readonly deadline: number;
  readonly valueAtStakeSat: Sat;
}
