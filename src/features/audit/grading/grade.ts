import { displayTxid } from '../../../../protocols/hex.ts';
import { networkOf } from '../../../bitcoin/chain/chain-hashes.ts';
import { withFindings, type ChainFindings } from '../on-chain/findings.ts';
import { assess, type AssessedStory } from './graded-story.ts';
import { areTwoEnds, ownershipOf } from './ownership.ts';
import type { Case } from './proofs.ts';
import type { PeersFile, SoundFile, Verdict } from './types.ts';
import { verdictOf } from './verdict.ts';

/** The evidence from outside a file. A file of another channel, or findings on another network, count for nothing. */
export interface Outside {
  readonly peer?: PeersFile | undefined;
  readonly chain?: ChainFindings | undefined;
}

export interface Graded {
  readonly file: Case;
  readonly assessed: AssessedStory;
  readonly verdict: Verdict;
  readonly chain: ChainFindings | undefined;
}

export function grade(sound: SoundFile, outside: Outside): Graded {
  const chain = outside.chain?.network === networkOf(sound.header.chainHash) ? outside.chain : undefined;
  const checked = (file: SoundFile): SoundFile =>
    chain === undefined ? file : { ...file, transactions: file.transactions.map((each) => withFindings(each, chain)) };
  const given = outside.peer;
  const peer =
    given && areTwoEnds(sound.header, given.header)
      ? { ...given, sound: given.sound && checked(given.sound) }
      : undefined;
  const file = { ...checked(sound), peer, ownership: ownershipOf(sound, peer) };
  const assessed = assess(file);
  const { funding, fundingSpend } = sound.facts.snapshot.data;
  const outpoint = funding && fundingSpend === undefined ? `${displayTxid(funding.txid)}:${funding.outputIndex}` : '';
  // An output that was never confirmed is not in the UTXO set either.
  const isFunded = file.transactions.some(({ txid, isConfirmed }) => isConfirmed && outpoint.startsWith(txid));
  const standing = chain && { isUnspent: isFunded ? chain.isUnspent[outpoint] : undefined };
  return { file, assessed, verdict: verdictOf(file, assessed, standing), chain };
}
