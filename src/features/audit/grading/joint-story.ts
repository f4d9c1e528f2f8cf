/** Tells what both ends' files of a channel confirm, and what only one of them says. */
import { aliasesOf } from '../notes.ts';
import { best } from './best.ts';
import type { Graded } from './grade.ts';
import { gradedSentence, gradedStory, named, type Assessed } from './graded-story.ts';
import { closingOf } from './proofs.ts';
import type { GradedSentence, GradedStory, Verdict } from './types.ts';

export interface JointStory {
  /** The place of the file whose node is "this node" in the verdict, the story and the differences. */
  readonly narrator: number;
  readonly verdict: Verdict;
  /** Each sentence is proven, confirmed, or stated by both files. */
  readonly story: GradedStory;
  readonly differences: GradedSentence[];
}

const RANKS = { stated: 0, proven: 1, confirmed: 2 };

/** A cheater's file may prove an innocent force close with the same transaction, so an established breach comes first. */
function rankOf({ verdict, file, assessed }: Graded): number[] {
  const isAccusing = assessed.sentences.some(
    ({ evidence, grade }) => grade !== 'stated' && evidence.some(({ kind }) => kind === 'secret'),
  );
  const numEstablished = assessed.sentences.filter(({ grade }) => grade !== 'stated').length;
  return [
    Number(isAccusing),
    RANKS[verdict.grade],
    Number(closingOf(file) !== undefined),
    numEstablished,
    Number(file.header.isOpener),
  ];
}

/** A file with a fault is undefined in `pair`. */
export function jointStory(pair: readonly (Graded | undefined)[]): JointStory | undefined {
  const sound = pair.filter((each) => each !== undefined);
  const lead = best(sound, rankOf);
  const other = sound.find((each) => each !== lead);
  if (lead === undefined) return undefined;
  const aliases = aliasesOf(lead.file.header.notes);
  const isJoint = ({ grade, isShared }: Assessed): boolean => grade !== 'stated' || isShared;
  const { sentences, flow: _flow, ...rest } = lead.assessed;
  const hasSameClose = other !== undefined && closingOf(other.file)?.txid === closingOf(lead.file)?.txid;
  const isTold = ({ claim, grade, isShared }: Assessed): boolean =>
    isShared ||
    (grade !== 'stated' && hasSameClose && sentences.some((each) => each.claim === claim && each.grade !== 'stated'));
  const swapped = { node: aliases.peer ?? 'the peer', peer: aliases.node ?? 'this node' };
  const theirs = (other?.assessed.sentences ?? [])
    .filter((each) => !isTold(each))
    // Its entry number would be taken for one of the narrator's file.
    .map(({ sequence: _sequence, ...each }) => named(gradedSentence(each), swapped));
  return {
    narrator: pair.indexOf(lead),
    verdict: lead.verdict,
    story: gradedStory({ ...rest, sentences: sentences.filter(isJoint) }, lead.file.header.notes),
    differences: [
      ...sentences.filter((each) => !isJoint(each)).map((each) => named(gradedSentence(each), aliases)),
      ...theirs,
    ],
  };
}
