/** Tells a channel's story. `runnel audit verify`, the viewer and the dashboard all show this one. */
import { stageIn } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { firstContributions } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { capacityAfter } from '../../../../machines/channel/splice/funding-views.ts';
import { sumOf, toMsat, type Msat } from '../../../../protocols/units.ts';
import { confirmedCommitment } from '../../../lightning/channels/settlement.ts';
import { aliasesOf, type NodeNotes } from '../notes.ts';
import { storyWithAliases } from './aliases.ts';
import { outputsSentence, sharesText, standingOf } from './end-words.ts';
import { balancesOf, firstCapacityOf, flowSplicesOf, hasLostState, sharesOf, totalOf, wasUsed } from './flow.ts';
import { END_NAMES, endingOf, payoutsOf, sweepFeesOf, type Ending, type SweepFees } from './payouts.ts';
import { withEnded, type ChannelFacts, type HtlcSum } from './record.ts';
import type { ChannelStory, PlotMark, Sentence, Topic } from './types.ts';
import { counted, listed, NAMES, sat, sentence } from './words.ts';

/** An audit file has this fault. It has no `sequence` if the fault is not in one entry. */
export interface StoryFault {
  readonly sequence?: number;
  readonly code: string;
}

export function storyOf(facts: ChannelFacts, notes?: NodeNotes, fault?: StoryFault): ChannelStory {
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
  const [headline, close] = standingOf(facts, payouts, isFunded);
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
  const told = (text: string | false | undefined, topics: Topic[], mark?: PlotMark): Sentence[] =>
    text ? [{ text, topics, ...at(mark) }] : [];
  const firstOf = (kind: PlotMark['kind']): PlotMark | undefined => marks.find((mark) => mark.kind === kind);
  const caveat = hasMoney && caveatOf(facts, ending, fees);
  const story: ChannelStory = {
    headline: fault === undefined ? headline : faultHeadline(fault),
    sentences: [
      ...told(openingText(facts, hasMoney), ['opening']),
      ...told((hasMoney || wasUsed(data)) && paymentsText(facts), completedDirections(facts)),
      ...told(splicesText(data), ['splices'], firstOf('splice')),
      ...told(close && sentence(close), isBeforeClose(lifecycle) ? [] : ['close'], firstOf('close')),
      ...(outputs ? [{ ...outputs, ...at(firstOf('output')) }] : []),
      ...told(hasShares && sharesText(shares, lead, verb), ['balances']),
      ...told(fault && faultText(fault), []),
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
  return storyWithAliases(story, aliasesOf(notes));
}

/** Returns the directions in which an HTLC was added and removed again. This also works if entries were skipped. */
function completedDirections({ start, payments, snapshot: { data, htlcs } }: ChannelFacts): Topic[] {
  const numAdded = {
    offered: data.nextLocalHtlcId - start.nextLocalHtlcId,
    received: data.nextRemoteHtlcId - start.nextRemoteHtlcId,
  };
  return (['offered', 'received'] as const).filter(
    (direction) =>
      payments[direction].count > 0 ||
      numAdded[direction] > htlcs.filter(({ details }) => details.direction === direction).length,
  );
}

const faultHeadline = ({ sequence }: StoryFault): string =>
  sequence === undefined ? 'This story is not proven' : `The story breaks off at entry ${sequence}`;

/** The verdict has the reason. It may quote the file, so it is no part of the story. */
function faultText({ sequence, code }: StoryFault): string {
  if (sequence === undefined) return 'The file as a whole is wrong, so nothing of this story is proven.';
  const what = code === 'audit_incomplete' ? `The file breaks off at entry ${sequence}` : `Entry ${sequence} is wrong`;
  return `${what}. The story ends there, so the file does not show who has the money now.`;
}

function caveatOf({ first, snapshot }: ChannelFacts, ending: Ending | undefined, fees: SweepFees): string {
  const { formerFundings = [], dualFunding } = snapshot.data;
  const isOnChain = ending !== undefined && ending !== 'cooperative';
  const hidden = listed(
    [
      ending === undefined && 'what happened after its last entry',
      isOnChain && "the peer's sweeps and their fees",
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

// Tells the opening of a channel, its payments and its splices.

/** Returns what the accepter has put into a dual funding. A channel that has lost its state cannot be sure of that. */
function addedMsat(data: ChannelData): Msat {
  const { localSat, remoteSat } = firstContributions(data);
  return data.isRecovered ? 0n : toMsat(data.isOpener ? remoteSat : localSat);
}

function openingText({ first, start, snapshot: { data } }: ChannelFacts, isFunded: boolean): string {
  const { dualFunding } = data;
  const [opener, other] = data.isOpener ? [NAMES.node, NAMES.peer] : [NAMES.peer, NAMES.node];
  const began = `${opener} ${isFunded ? 'opened' : 'began to open'} the channel with`;
  const feeSat = dualFunding?.localFeeSat ?? 0n;
  const amount = sat(firstCapacityOf(data) - addedMsat(data));
  if (data.isRecovered) {
    const loss = start.isRecovered
      ? 'restored the channel from a backup, which records no payments'
      : 'found the funding output on chain';
    return `${sentence(`${began} ${dualFunding ? 'a capacity of ' : ''}${amount}`)} This node lost its state, and ${loss}.`;
  }
  const added =
    addedMsat(data) > 0n ? `, and ${other} ${isFunded ? 'added' : 'agreed to add'} ${sat(addedMsat(data))}` : '';
  const fee = isFunded && feeSat > 0n ? `; this node paid ${sat(toMsat(feeSat))} of the fee from its wallet` : '';
  const opened = `${began} ${amount}${added}${fee}`;
  if (first > 0) {
    const balances = `this node had ${sat(start.toLocalMsat)} and the peer ${sat(start.toRemoteMsat)}`;
    return `${sentence(opened)} The entries before ${first} were dropped; at that entry, ${balances}.`;
  }
  const pushedMsat = dualFunding ? 0n : data.isOpener ? start.toRemoteMsat : start.toLocalMsat;
  return sentence(isFunded && pushedMsat > 0n ? `${opened}, and pushed ${sat(pushedMsat)} of it to ${other}` : opened);
}

function paymentsText(facts: ChannelFacts): string | undefined {
  const { first, hasGaps, snapshot } = facts;
  const { data, htlcs } = snapshot;
  if (data.isRecovered) return undefined;
  // The commitment in a block may have settled HTLCs whose removal the two sides had not completed.
  const confirmed = data.fundingSpend && confirmedCommitment(data);
  const settled = confirmed ? htlcs.filter(({ state }) => stageIn(state, ...confirmed) === 'gone') : [];
  const { offered, received, failed } = settled.reduce(withEnded, facts.payments);
  const since = first > 0 ? 'since then, ' : '';
  if (hasGaps) {
    const late = (direction: 'offered' | 'received', sum: HtlcSum): Msat =>
      sum.amountMsat - facts.payments[direction].amountMsat;
    return sentence(`${since}${netText(facts, late('received', received) - late('offered', offered))}`);
  }
  const paid = (payer: string, payee: string, { count, amountMsat }: HtlcSum): string | false =>
    count > 0 && `${payer} paid ${payee} ${sat(amountMsat)} in ${counted(count, 'payment')}`;
  const made = listed([paid(NAMES.node, NAMES.peer, offered), paid(NAMES.peer, NAMES.node, received)]);
  const none =
    data.fundingSpend === undefined ? 'no payment was completed' : 'no payment was completed before the close';
  const failures = failed.count > 0 ? `; ${counted(failed.count, 'attempt')} failed` : '';
  return sentence(`${since}${made === '' ? none : made}${failures}`);
}

/** Tells the payments of a journal that was not read whole, from the balances at its two ends. */
function netText({ start, snapshot: { data } }: ChannelFacts, lateMsat: Msat): string {
  const numHtlcs = data.nextLocalHtlcId + data.nextRemoteHtlcId - start.nextLocalHtlcId - start.nextRemoteHtlcId;
  const gainMsat = withoutContributions(data) - withoutContributions(start) + lateMsat;
  const net = gainMsat < 0n ? `this node paid the peer ${sat(-gainMsat)}` : `the peer paid this node ${sat(gainMsat)}`;
  return `the two sides offered ${counted(Number(numHtlcs), 'HTLC')}, and on balance ${net}`;
}

/** A splice or an RBF attempt may change our contribution, which must not count as a payment. */
const withoutContributions = ({ toLocalMsat, dualFunding, formerFundings = [] }: ChannelData): Msat =>
  toLocalMsat - toMsat(sumOf([dualFunding, ...formerFundings].map((each) => each?.localContributionSat ?? 0n)));

function splicesText(data: ChannelData): string | undefined {
  const { formerFundings = [], foundSplices, fundingSpend, fundingSatoshis } = data;
  const splices = flowSplicesOf(data);
  const moves = splices.flatMap((each) => each.moves);
  const changes = (['node', 'peer'] as const).map((party) => {
    const amounts = (['in', 'out'] as const).flatMap((direction) => {
      const amountMsat = totalOf(moves.filter((move) => move.party === party && move.direction === direction));
      return amountMsat > 0n ? `${direction === 'in' ? 'added' : 'took out'} ${sat(amountMsat)}` : [];
    });
    const feeSat = party === 'node' ? sumOf(formerFundings.map(({ localFeeSat }) => localFeeSat)) : 0n;
    const source = formerFundings.every(({ localContributionSat }) => localContributionSat >= 0n)
      ? ' from its wallet'
      : '';
    const fee = feeSat > 0n ? ` for a fee of ${sat(toMsat(feeSat))}${source}` : '';
    return amounts.length > 0 && `${NAMES[party]} ${amounts.join(' and ')}${fee}`;
  });
  const times = formerFundings.length > 1 ? `in ${formerFundings.length} splices, ` : 'in a splice, ';
  const done = listed(changes) || 'the funding output was replaced';
  const found = splices[formerFundings.length];
  const pending = fundingSpend === undefined ? data.splices?.at(-1) : undefined;
  const texts = [
    formerFundings.length > 0 && `${times}${done}, which made the capacity ${sat(toMsat(fundingSatoshis))}`,
    foundSplices !== undefined &&
      `the chain shows ${counted(foundSplices.length, 'splice')} that this node has no record of` +
        (found === undefined ? '' : `, which made the capacity ${sat(found.capacityMsat)}`),
    pending !== undefined && `a splice to a capacity of ${sat(toMsat(capacityAfter(data, pending)))} is not locked yet`,
  ].filter((text) => text !== false);
  return texts.length === 0 ? undefined : texts.map(sentence).join(' ');
}
