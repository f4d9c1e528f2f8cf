/** Gives each sentence of a file's story its grade and its evidence. */
import { toMsat } from '../../../../protocols/units.ts';
import { aliasesOf, type NodeNotes } from '../notes.ts';
import { storyWithAliases, withAliases } from '../story/aliases.ts';
import type { ChannelFacts } from '../story/record.ts';
import { draftOf, type StoryFault } from '../story/story.ts';
import type { DraftSentence, DraftStory } from '../story/types.ts';
import { sat } from '../story/words.ts';
import { closingOf, commitmentEvidence, PROOFS, type Case } from './proofs.ts';
import type { GradedSentence, GradedStory, Grading } from './types.ts';

/** Holds a graded sentence before it has its source and the aliases. */
export interface Assessed extends DraftSentence, Grading {
  /** The peer's file tells the same. */
  readonly isShared: boolean;
}

export interface AssessedStory extends DraftStory {
  readonly sentences: Assessed[];
}

/** Each side's journal tells itself first, so two sentences say the same if they have the same clauses in any order. */
const meaningOf = (text: string): string =>
  text
    .toLowerCase()
    .replace(/^now /, '')
    .slice(0, -1)
    .split(/[,;:] (?:and )?/)
    .toSorted()
    .join('\n');

const SWAPPED = { node: 'the peer', peer: 'this node' };

export function assess(file: Case): AssessedStory {
  const draft = draftOf(file.facts, file.header.notes);
  const theirs = file.peer?.sound;
  const shared = new Set(
    theirs &&
      draftOf(theirs.facts, theirs.header.notes).sentences.map(({ text }) => meaningOf(withAliases(text, SWAPPED))),
  );
  const isOpen = closingOf(file) === undefined;
  const graded = draft.sentences.map((each): Assessed => {
    const isShared = shared.has(meaningOf(each.text));
    const grading = PROOFS[each.claim](file, isShared);
    // Both files of an open channel may be old, so they prove only the payments up to their end.
    const isBounded = each.claim === 'payments' && grading.grade === 'proven' && isOpen;
    const text = isBounded ? `Up to the end of both files, ${uncapitalized(each.text)}` : each.text;
    return { ...each, ...grading, text, isShared };
  });
  // The peer also signs commitments for splices and RBF attempts that never confirm, and those can pay any amount.
  const isDualFunded = file.facts.snapshot.data.dualFunding !== undefined;
  const isFundingReal = graded.every(
    ({ claim, grade }) => grade !== 'stated' || !(claim === 'splices' || (claim === 'opening' && isDualFunded)),
  );
  const sentences = graded.flatMap((each) =>
    each.claim === 'shares' && isOpen && isFundingReal ? [...signedBalances(file), each] : each,
  );
  const caveat = draft.caveat?.replace(/^The journal/, "This node's file");
  return { ...draft, sentences, ...(caveat && { caveat }) };
}

/** The balances in a journal cannot be proven, but the outputs of a commitment that the peer has signed can. */
function signedBalances({ lastCommitment: last, ownership }: Case): Assessed[] {
  if (last === undefined || ownership.keys !== 'all') return [];
  const { commitmentNumber, outputs } = last.built;
  const paid = (kind: string): string => sat(toMsat(outputs.find((each) => each.kind === kind)?.amountSat ?? 0n));
  return [
    {
      claim: 'remark',
      text:
        `The peer signed commitment ${commitmentNumber}, which would pay this node ${paid('to_local')} and the peer ` +
        `${paid('to_remote')}, after its fee and apart from any HTLCs.`,
      topics: ['balances'],
      sequence: last.sequence,
      grade: 'proven',
      reason: 'The peer has signed the commitment, and has signed for the keys in its outputs.',
      evidence: [...commitmentEvidence(last), ...ownership.evidence],
      isShared: false,
    },
  ];
}

/** A file with a fault establishes nothing, since its last checks tie the journal to the signed header. */
export function assessFaulty(facts: ChannelFacts, notes: NodeNotes | undefined, fault: StoryFault): AssessedStory {
  const draft = draftOf(facts, notes, fault);
  const grading: Grading = { grade: 'stated', reason: 'The file has a fault, so it proves nothing.', evidence: [] };
  return { ...draft, sentences: draft.sentences.map((each) => ({ ...each, ...grading, isShared: false })) };
}

export const uncapitalized = (text: string): string => `${text.charAt(0).toLowerCase()}${text.slice(1)}`;

export const sourceOf = (isShared: boolean): string => `According to ${isShared ? 'both files' : "this node's file"}, `;

/** Returns the sentence as it is shown, but without aliases. A sentence that is only stated says so itself. */
export function gradedSentence({ claim, isShared, ...sentence }: Assessed): GradedSentence {
  const isQuoted = sentence.grade === 'stated' && claim !== 'fault';
  return isQuoted ? { ...sentence, text: `${sourceOf(isShared)}${uncapitalized(sentence.text)}` } : sentence;
}

export function named(sentence: GradedSentence, aliases: GradedStory['aliases']): GradedSentence {
  const { text, reason, evidence } = sentence;
  return {
    ...sentence,
    text: withAliases(text, aliases),
    reason: withAliases(reason, aliases),
    evidence: evidence.map((each) => ({ ...each, label: withAliases(each.label, aliases) })),
  };
}

export function gradedStory({ sentences, ...rest }: AssessedStory, notes: NodeNotes | undefined): GradedStory {
  const aliases = aliasesOf(notes);
  return {
    ...storyWithAliases({ ...rest, sentences: [] }, aliases),
    sentences: sentences.map((each) => named(gradedSentence(each), aliases)),
  };
}
