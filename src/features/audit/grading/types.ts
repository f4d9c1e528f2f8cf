import type { Committed } from '../committed.ts';
import type { AuditHeader, HeaderSignatures } from '../header.ts';
import type { Resolution } from '../on-chain/resolution.ts';
import type { ChannelTransaction } from '../on-chain/transactions.ts';
import type { ChannelFacts } from '../story/record.ts';
import type { ChannelStory, Sentence } from '../story/types.ts';

/**
 * `proven`: signatures in the given files establish the sentence. `confirmed`: it also needs the chain, which has been
 * checked. `stated`: it rests on the word of the exporting node.
 */
export type Grade = 'proven' | 'confirmed' | 'stated';

export interface Evidence {
  readonly kind: 'signature' | 'secret' | 'transaction' | 'block';
  readonly label: string;
  /** A signature or a secret in hex, a txid, or a block's hash. */
  readonly value: string;
}

export interface Grading {
  readonly grade: Grade;
  /** Says why the sentence has this grade. */
  readonly reason: string;
  readonly evidence: Evidence[];
}

export type GradedSentence = Sentence & Grading;

export interface GradedStory extends ChannelStory {
  readonly sentences: GradedSentence[];
}

/** Says how a channel stands or has ended, and how well that is established. */
export interface Verdict {
  /** Each party in it has the start of its node id, since an alias proves nothing. */
  readonly text: string;
  readonly grade: Grade;
  /** A revoked commitment was broadcast, or the file says so. */
  readonly isBreach: boolean;
  /** The chain confirms the verdict. After a force close, both files also have that commitment as unrevoked. */
  readonly isClear: boolean;
  /** The peer's node key has signed for its funding key. */
  readonly isPeerProven: boolean;
  /** Says what would establish the rest. */
  readonly gaps: string[];
}

/** A file that has passed all checks. */
export interface SoundFile {
  readonly header: AuditHeader;
  readonly facts: ChannelFacts;
  readonly resolution: Resolution;
  readonly transactions: readonly ChannelTransaction[];
  /** Our commitments that the peer signed: number 0 on the first funding output, and the last on the present one. */
  readonly firstCommitment: Committed | undefined;
  readonly lastCommitment: Committed | undefined;
}

/** A signed header binds its node to the keys in it, even if the rest of that file is wrong. */
export interface PeersFile {
  readonly header: AuditHeader;
  readonly signatures: HeaderSignatures;
  readonly sound: SoundFile | undefined;
}
