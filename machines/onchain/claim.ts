import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat, Txid } from '../../protocols/units.ts';

/** This sequence allows to replace the transaction by one that pays more (BIP 125). */
export const REPLACEABLE = 0xfffffffd;

export interface Outpoint {
  /** 32 bytes in internal order. */
  readonly txid: Txid;
  readonly outputIndex: number;
}

/**
 * A claim's witness depends on its kind. Each kind lists its elements before the witness script, which comes last (BOLT
 * 3, "Commitment Transaction Outputs" and "HTLC-Timeout and HTLC-Success Transactions"). Points and secrets are those
 * of the commitment from which the output descends.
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
   * The output of a stream channel, taken by its payee: `<payer sig> <sig> 1`. The payer signed with
   * SIGHASH_SINGLE|ANYONECANPAY. The salt is that of the payee's key.
   */
  | { readonly kind: 'stream_closing'; readonly payeeSalt: Uint8Array; readonly payerSignature: Uint8Array }
  /** The same output, taken back by the payer after the expiry: `<sig> <>`. */
  | { readonly kind: 'stream_refund' }
  /** The output of a stream channel's closing transaction that goes back to the payer: `<sig>`. */
  | { readonly kind: 'stream_return' };

/**
 * A claim is an output that this node may take now, with everything that it needs to do so. It is plain data, derived
 * from a channel's state.
 */
export interface Claim {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
  /** This is the last item of the witness, which need not be a script: see `scriptPubkeyOf`. */
  readonly witnessScript: Uint8Array;
  /** The transaction must have this version, since the peer signed that or the parent waits for a block (default 2). */
  readonly version?: number;
  /**
   * The input's sequence is the relative delay in blocks where the script demands one, otherwise 0xfffffffd (BIP 125).
   * An HTLC transaction has the one that the peer signed.
   */
  readonly sequence: number;
  /**
   * The transaction's lock time must be at least this. Where `pairedOutput` exists it must be exactly this, since the
   * peer signed it.
   */
  readonly lockTime: number;
  readonly witness: ClaimWitness;
  /**
   * The transaction must have this output at the index of the claim's input. That of an HTLC transaction leaves nothing
   * for a fee, while a stream channel's leaves what its payee has earned.
   */
  readonly pairedOutput: { readonly script: Uint8Array; readonly amountSat: Sat } | undefined;
  /**
   * The peer could spend the output too, now or before the deadline. Such a claim shares a transaction only with claims
   * that can be made again.
   */
  readonly isContested: boolean;
  /**
   * From this height on the peer can take the output, or we lose by its delay in another way. A lower block should hold
   * our transaction. Undefined where waiting costs nothing.
   */
  readonly deadline: number | undefined;
  /** The peer takes the whole output unless a block soon holds our transaction. All that the claim brings may pay for it. */
  readonly isLastChance?: boolean;
}

/** Returns what a claim leaves for fees and for us, beside the output that must go with it. */
export const remainderSat = ({ amountSat, pairedOutput }: Claim): Sat => amountSat - (pairedOutput?.amountSat ?? 0n);

/** A commitment of either side waits for a block, and our anchor lets us raise its fee (BOLT 5, "Failing a Channel"). */
export interface CommitmentBump {
  /** The transaction has all its signatures. */
  readonly commitment: Transaction;
  readonly isInMempool: boolean;
  /** The txid of our own commitment, by which the owner knows the close. It differs while we pay for another. */
  readonly ownTxid: DisplayTxid;
  readonly feeSat: Sat;
  /** The commitment spends this splice, which waits for a block too. So the child pays for both. */
  readonly splice?: {
    readonly weight: number;
    readonly feeSat: Sat;
    /** The peer has begun the splice, or has added to it. */
    readonly hasPeerPart: boolean;
  };
  /** The commitment and its child must replace transactions in the mempool that pay this fee together. */
  readonly displacedSat?: Sat;
  /** Undefined where the commitment has no anchor that we can spend. Then it pays us nothing. */
  readonly anchor: Claim | undefined;
  /** Our output in the peer's commitment, if it has no delay. The child spends it too, and so needs no coin. */
  readonly balance?: Claim | undefined;
  /** The peer has failed the channel, so it is about to pay for a commitment itself. Ours would have no fee without us. */
  readonly isPeersTurn?: boolean;
  /** The owner has asked for this force close. */
  readonly isOwnersClose?: boolean;
  /** All our money in the commitment, HTLCs included. Its confirmation may cost a part of this. */
  readonly ownSat: Sat;
  /** This part of `ownSat` is in HTLCs that we have received and not fulfilled. The node pays nothing for it by itself. */
  readonly unearnedSat?: Sat;
  /** This amount is lost if the commitment confirms after the deadline. Haste may cost a part of it. */
  readonly valueAtStakeSat: Sat;
  /** The largest single HTLC in that amount. */
  readonly largestAtStakeSat?: Sat;
  /** So many HTLC transactions with a deadline follow the commitment, and the wallet must pay for them too. */
  readonly numHtlcTransactions: number;
  readonly deadline: number | undefined;
}

/** This amount may be lost unless a block below the deadline holds a transaction. */
export interface Stake {
  readonly deadline: number;
  readonly valueAtStakeSat: Sat;
}
