import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat, Txid } from '../../protocols/units.ts';

/** The input sequence that signals RBF (BIP 125). */
export const REPLACEABLE = 0xfffffffd;

export interface Outpoint {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly outputIndex: number;
}

/**
 * The kinds of witness that a claim can have. The comments show the stack elements that precede the witness script
 * (BOLT 3, "Commitment Transaction Outputs" and "HTLC-Timeout and HTLC-Success Transactions"). Per-commitment points
 * and secrets belong to the commitment from which the output descends.
 */
export type ClaimWitness =
  /** `to_local` of our own commitment, or the output of our own HTLC transaction: `<sig> <>`. */
  | { readonly kind: 'delayed'; readonly perCommitmentPoint: Uint8Array }
  /** `to_remote` of the peer's commitment: `<sig>`. */
  | { readonly kind: 'to_remote' }
  /** Our anchor on either commitment: `<sig>`. */
  | { readonly kind: 'anchor' }
  /** The anchor that both sides share. Its witness is empty, without a script. */
  | { readonly kind: 'shared_anchor' }
  /** An HTLC that we offered, on the peer's commitment, after its expiry: `<sig> <>`. */
  | { readonly kind: 'htlc_timeout'; readonly perCommitmentPoint: Uint8Array }
  /** An HTLC that we received, on the peer's commitment: `<sig> <preimage>`. */
  | { readonly kind: 'htlc_success'; readonly perCommitmentPoint: Uint8Array; readonly paymentPreimage: Uint8Array }
  /**
   * An HTLC on our own commitment is spent by the HTLC transaction that the peer signed with
   * SIGHASH_SINGLE|ANYONECANPAY: `<> <remote sig> <local sig> <preimage or empty>`. The preimage is there for an HTLC
   * that we received.
   */
  | {
      readonly kind: 'htlc_transaction';
      readonly commitmentNumber: number;
      /** This is the lowest of our commitments that is not revoked. The signer refuses to sign for lower ones. */
      readonly lowestUnrevoked: number;
      readonly remoteSignature: Uint8Array;
      readonly paymentPreimage: Uint8Array | undefined;
    }
  /**
   * `to_local` of a revoked commitment, or the output of an HTLC transaction that spends one of its HTLCs: `<sig> 1`.
   */
  | { readonly kind: 'revoked_delayed'; readonly perCommitmentSecret: Uint8Array }
  /** An HTLC of a revoked commitment, of either direction: `<sig> <revocation pubkey>`. */
  | { readonly kind: 'revoked_htlc'; readonly perCommitmentSecret: Uint8Array; readonly revocationPubkey: Uint8Array }
  /**
   * A stream channel's funding output, spent by the payee: `<payer sig> <sig> 1`. The payer signed with
   * SIGHASH_SINGLE|ANYONECANPAY. The payee's key is derived from `payeeSalt`.
   */
  | { readonly kind: 'stream_closing'; readonly payeeSalt: Uint8Array; readonly payerSignature: Uint8Array }
  /** A stream channel's funding output, refunded to the payer after the expiry: `<sig> <>`. */
  | { readonly kind: 'stream_refund' }
  /** The output of a stream channel's closing transaction that goes back to the payer: `<sig>`. */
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
   * The required transaction version (default 2). It is set if the peer signed a TRUC transaction, or if the parent is
   * an unconfirmed TRUC transaction.
   */
  readonly version?: number;
  /**
   * The input's sequence: the script's CSV delay if it has one, and otherwise 0xfffffffd (BIP 125). An HTLC transaction
   * must use the sequence that the peer signed.
   */
  readonly sequence: number;
  /**
   * The transaction's lock time must be at least this. Where `pairedOutput` exists it must be exactly this, since the
   * peer signed it.
   */
  readonly lockTime: number;
  readonly witness: ClaimWitness;
  /**
   * An output that the transaction must have at the same index as the claim's input. For an HTLC transaction it has the
   * input's full value. For a stream channel it is the payer's change.
   */
  readonly pairedOutput: { readonly script: Uint8Array; readonly amountSat: Sat } | undefined;
  /**
   * The peer could also spend the output, now or before the deadline. That would invalidate our whole transaction, so
   * such a claim is batched only with claims that can be retried.
   */
  readonly isContested: boolean;
  /**
   * Our transaction should confirm below this height. From then on the peer can spend the output, or the delay causes
   * another loss. Undefined if waiting costs nothing.
   */
  readonly deadline: number | undefined;
  /**
   * The peer gets the whole output unless our transaction confirms soon, so the claim's entire value may be spent on
   * fees.
   */
  readonly isLastChance?: boolean;
}

/** Returns a claim's value minus its paired output, which is the amount available for fees and for our wallet. */
export const remainderSat = ({ amountSat, pairedOutput }: Claim): Sat => amountSat - (pairedOutput?.amountSat ?? 0n);

/**
 * An unconfirmed commitment of either side, which we can fee-bump by CPFP through our anchor (BOLT 5, "Failing a
 * Channel").
 */
export interface CommitmentBump {
  /** The fully signed commitment. */
  readonly commitment: Transaction;
  readonly isInMempool: boolean;
  /**
   * The txid of our own commitment, by which the user identifies the close. It differs from the txid of `commitment`
   * while we fee-bump the peer's commitment.
   */
  readonly ownTxid: DisplayTxid;
  readonly feeSat: Sat;
  /** The unconfirmed splice that the commitment spends. The CPFP transaction must pay for both. */
  readonly splice?: {
    readonly weight: number;
    readonly feeSat: Sat;
    /** The peer initiated the splice or contributed to it. */
    readonly hasPeerPart: boolean;
  };
  /** The total fee of the mempool transactions that the commitment and its CPFP transaction must replace. */
  readonly displacedSat?: Sat;
  /** Undefined if the commitment has no anchor for us, in which case it has no funds of ours either. */
  readonly anchor: Claim | undefined;
  /**
   * Our `to_remote` output, if it has no CSV delay. The CPFP transaction spends it too, and so needs no wallet UTXO.
   */
  readonly balance?: Claim | undefined;
  /** The peer failed this zero-fee channel, so we expect it to broadcast and pay for its own commitment. */
  readonly isPeersTurn?: boolean;
  /** The user requested this force close. */
  readonly isOwnersClose?: boolean;
  /** Our total funds in the commitment, including HTLCs. The fee budget is a fraction of this amount. */
  readonly ownSat: Sat;
  /**
   * The part of `ownSat` that is in received HTLCs that we have not fulfilled. It does not count towards the automatic
   * fee budget.
   */
  readonly unearnedSat?: Sat;
  /**
   * The amount that we lose if the commitment confirms after the deadline. A fraction of it may be spent on faster
   * confirmation.
   */
  readonly valueAtStakeSat: Sat;
  /** The largest single HTLC in `valueAtStakeSat`. */
  readonly largestAtStakeSat?: Sat;
  /** The number of HTLC transactions with a deadline that follow the commitment. The wallet must pay their fees too. */
  readonly numHtlcTransactions: number;
  readonly deadline: number | undefined;
}

/** An amount that may be lost unless a transaction confirms before the deadline. */
export interface Stake {
  readonly deadline: number;
  readonly valueAtStakeSat: Sat;
}
