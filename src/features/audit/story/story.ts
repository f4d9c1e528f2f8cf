/** Tells a channel's story. `runnel audit verify`, the viewer and the dashboard all show this one. */
import { isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { aliasesOf, type NodeNotes } from '../notes.ts';
import { storyWithAliases } from './aliases.ts';
import { outputsSentence, sharesText, standingOf } from './end-words.ts';
import { balancesOf, firstCapacityOf, flowSplicesOf, hasLostState, sharesOf, wasUsed } from './flow.ts';
import { addedMsat, completedDirections, openingOf, paymentsText, splicesOf } from './history-words.ts';
import { END_NAMES, endingOf, payoutsOf, sweepFeesOf, type Ending, type SweepFees } from './payouts.ts';
import type { ChannelFacts } from './record.ts';
import type { ChannelStory, DraftSentence, DraftStory, PlotMark, Sentence, Statement, Topic } from './types.ts';
import { listed, sentence } from './words.ts';

/** An audit file has this fault. It has no `sequence` if the fault is not in one entry. */
export interface StoryFault {
  readonly sequence?: number;
  readonly code: string;
}

/** Returns the story that a node tells its own operator, who needs no evidence. */
export function storyOf(facts: ChannelFacts, notes?: NodeNotes): ChannelStory {
  const draft = draftOf(facts, notes);
  const sentences = draft.sentences.map(({ claim: _claim, ...rest }): Sentence => rest);
  return storyWithAliases({ ...draft, sentences }, aliasesOf(notes));
}

export function draftOf(facts: ChannelFacts, notes?: NodeNotes, fault?: StoryFault): DraftStory {
  const { snapshot, last, marks } = facts;
  const { data } = snapshot;
  const lifecycle = lifecycleOf(snapshot.value);
  const ending = endingOf(data);
  const isFunded =
    lifecycle !== 'abandoned' &&
    (data.isRecovered || (data.confirmation ?? data.fundingSpend ?? data.formerFundings) !== undefined);
  // A zero-conf channel is in use before its funding transaction is confirmed.
  const hasMoney =
    isFunded || (lifecycle !== 'abandoned' && (wasUsed(data) || (data.isZeroConf === true && data.localReady)));
  const payouts = ending === undefined ? balancesOf(snapshot) : payoutsOf(data, notes);
  const fees = sweepFeesOf(payouts, facts.spends);
  const shares = sharesOf(payouts, fees.amountMsat);
  const [headline, ...close] = standingOf(facts, payouts, isFunded);
  const outputs = ending && outputsSentence(payouts);
  const splices = flowSplicesOf(data);
  const wasTakenOut = splices.some(({ moves }) => moves.some(({ direction }) => direction === 'out'));
  const isPaidOut = payouts.every(({ party, swept }) => party !== 'undecided' && (!swept || swept.spend));
  const [lead, verb] =
    ending === undefined
      ? fault === undefined
        ? ['now ', 'has']
        : [`at entry ${last}, `, 'had']
      : isPaidOut
        ? [wasTakenOut ? 'from the close, ' : 'in the end, ', 'got']
        : ['as things stand, ', 'gets'];
  const hasShares = hasMoney && (ending !== undefined || !hasLostState(snapshot));
  // Where entries were passed over, a mark may stand later than its event.
  const at = (mark: PlotMark | undefined) => mark && !facts.hasGaps && { sequence: mark.sequence };
  const told = (statements: readonly Statement[], topics: Topic[], mark?: PlotMark): DraftSentence[] =>
    statements
      .flatMap(([claim, text]) => (text ? { claim, text: sentence(text), topics } : []))
      .map((each, place) => ({ ...each, ...(place === 0 && at(mark)) }));
  const firstOf = (kind: PlotMark['kind']): PlotMark | undefined => marks.find((mark) => mark.kind === kind);
  const caveat = hasMoney && caveatOf(facts, ending, fees);
  const hasTower = payouts.some(({ reason }) => reason === 'punishedByTower');
  return {
    headline: fault === undefined ? headline : faultHeadline(fault),
    sentences: [
      ...told(openingOf(facts, hasMoney), ['opening']),
      ...told([['payments', (hasMoney || wasUsed(data)) && paymentsText(facts)]], completedDirections(facts)),
      ...told(splicesOf(data), ['splices'], firstOf('splice')),
      ...told(close, isBeforeClose(lifecycle) ? [] : ['close'], firstOf('close')),
      ...(outputs ? [{ claim: 'outputs', ...outputs, ...at(firstOf('output')) } as const] : []),
      ...told([['remark', hasTower && 'a watchtower broadcast the penalty transaction']], ['outputs']),
      ...told([['shares', hasShares && sharesText(shares, lead, verb, hasSweeps(ending))]], ['balances']),
      ...told([['fault', fault && faultText(fault)]], []),
    ],
    ...(caveat && { caveat }),
    ...(hasMoney && {
      flow: {
        opener: data.isOpener ? 'node' : 'peer',
        fundingMsat: firstCapacityOf(data),
        ...(addedMsat(data) > 0n && { accepterMsat: addedMsat(data) }),
        splices,
        end: ending ? END_NAMES[ending] : fault === undefined ? 'Balances now' : `Balances at entry ${last}`,
        shares,
      },
    }),
  };
}

const hasSweeps = (ending: Ending | undefined): boolean => ending !== undefined && ending !== 'cooperative';

const faultHeadline = ({ sequence }: StoryFault): string =>
  sequence === undefined ? 'This story is not proven' : `The story breaks off at entry ${sequence}`;

/** The verdict has the reason. It may quote the file, so it is no part of the story. */
function faultText({ sequence, code }: StoryFault): string {
  if (sequence === undefined) return 'The file as a whole is wrong, so nothing of this story is proven';
  const what = code === 'audit_incomplete' ? `The file breaks off at entry ${sequence}` : `Entry ${sequence} is wrong`;
  return `${what}. The story ends there, so the file does not show who has the money now`;
}

function caveatOf({ first, snapshot }: ChannelFacts, ending: Ending | undefined, fees: SweepFees): string {
  const { formerFundings = [], dualFunding } = snapshot.data;
  const hidden = listed(
    [
      ending === undefined && 'what happened after its last entry',
      hasSweeps(ending) && "the peer's sweeps and their fees",
      fees.isPartial && "the fees of some of this node's sweeps",
      formerFundings.some(({ remoteContributionSat }) => remoteContributionSat < 0n) &&
        "how much of the peer's splice out was its fee",
      ending !== undefined && 'fee bumps paid from a wallet',
      dualFunding === undefined ? 'the funding fee' : "the peer's share of the funding fee",
    ],
    'or',
  );
  const mayChange = ending !== undefined && lifecycleOf(snapshot.value) !== 'closed';
  const dropped = first > 0 ? ` For what happened before entry ${first}, there is only this node's word.` : '';
  return `The journal does not show ${hidden}.${dropped}${mayChange ? ' A reorg can still change the outcome.' : ''}`;
}
