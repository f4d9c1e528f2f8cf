/** Tells the opening of a channel, its payments and its splices. */
import { stageIn } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { firstContributions } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { capacityAfter } from '../../../../machines/channel/splice/funding-views.ts';
import { sumOf, toMsat, type Msat } from '../../../../protocols/units.ts';
import { confirmedCommitment } from '../../../lightning/channels/settlement.ts';
import { firstCapacityOf, flowSplicesOf, totalOf } from './flow.ts';
import { withEnded, type ChannelFacts, type HtlcSum } from './record.ts';
import type { Statement, Topic } from './types.ts';
import { counted, listed, NAMES, sat } from './words.ts';

/** Returns what the accepter has put into a dual funding. A channel that has lost its state cannot be sure of that. */
export function addedMsat(data: ChannelData): Msat {
  const { localSat, remoteSat } = firstContributions(data);
  return data.isRecovered ? 0n : toMsat(data.isOpener ? remoteSat : localSat);
}

/** Returns what the opener gave to the accepter at the opening, or 0 if the journal does not show it. */
export function pushedMsat({ first, start, snapshot: { data } }: ChannelFacts): Msat {
  if (first > 0 || data.dualFunding !== undefined) return 0n;
  return data.isOpener ? start.toRemoteMsat : start.toLocalMsat;
}

export function openingOf(facts: ChannelFacts, isFunded: boolean): Statement[] {
  const { first, start } = facts;
  const { data } = facts.snapshot;
  const { dualFunding } = data;
  const [opener, other] = data.isOpener ? [NAMES.node, NAMES.peer] : [NAMES.peer, NAMES.node];
  const began = `${opener} ${isFunded ? 'opened' : 'began to open'} the channel with`;
  const feeSat = dualFunding?.localFeeSat ?? 0n;
  // No signature shows that an accepter added nothing, since a tiny contribution has no output.
  const isCapacity = dualFunding !== undefined && addedMsat(data) === 0n;
  const amount = `${isCapacity ? 'a capacity of ' : ''}${sat(firstCapacityOf(data) - addedMsat(data))}`;
  if (data.isRecovered) {
    const loss = start.isRecovered
      ? 'restored the channel from a backup, which records no payments'
      : 'found the funding output on chain';
    return [
      ['remark', `${began} ${amount}`],
      ['remark', `this node lost its state, and ${loss}`],
    ];
  }
  const added =
    addedMsat(data) > 0n ? `, and ${other} ${isFunded ? 'added' : 'agreed to add'} ${sat(addedMsat(data))}` : '';
  const pushed = isFunded && pushedMsat(facts) > 0n ? `, and pushed ${sat(pushedMsat(facts))} of it to ${other}` : '';
  const balances = `this node had ${sat(start.toLocalMsat)} and the peer ${sat(start.toRemoteMsat)}`;
  return [
    [isFunded ? 'opening' : 'remark', `${began} ${amount}${added}${pushed}`],
    ['remark', isFunded && feeSat > 0n && `this node paid ${sat(toMsat(feeSat))} of the funding fee from its wallet`],
    ['remark', first > 0 && `the entries before ${first} were dropped; at that entry, ${balances}`],
  ];
}

/** Returns the directions in which an HTLC was added and removed again. This also works if entries were skipped. */
export function completedDirections({ start, payments, snapshot: { data, htlcs } }: ChannelFacts): Topic[] {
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

export function paymentsText(facts: ChannelFacts): string | undefined {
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
    return `${since}${netText(facts, late('received', received) - late('offered', offered))}`;
  }
  const paid = (payer: string, payee: string, { count, amountMsat }: HtlcSum): string | false =>
    count > 0 && `${payer} paid ${payee} ${sat(amountMsat)} in ${counted(count, 'HTLC')}`;
  const made = listed([paid(NAMES.node, NAMES.peer, offered), paid(NAMES.peer, NAMES.node, received)]);
  const none =
    data.fundingSpend === undefined ? 'no payment was completed' : 'no payment was completed before the close';
  const failures = failed.count > 0 ? `; ${counted(failed.count, 'attempt')} failed` : '';
  return `${since}${made === '' ? none : made}${failures}`;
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

/** Tells the contributions as both sides know them. What a side takes out includes its share of the fee. */
export function splicesOf(data: ChannelData): Statement[] {
  const { formerFundings = [], foundSplices, fundingSpend, fundingSatoshis } = data;
  const changes = (['node', 'peer'] as const).map((party) => {
    const contributions = formerFundings.map((each) =>
      party === 'node' ? each.localContributionSat : each.remoteContributionSat,
    );
    const inSat = sumOf(contributions.filter((each) => each > 0n));
    const outSat = inSat - sumOf(contributions);
    const amounts = [inSat > 0n && `added ${sat(toMsat(inSat))}`, outSat > 0n && `took out ${sat(toMsat(outSat))}`];
    return inSat + outSat > 0n && `${NAMES[party]} ${amounts.filter(Boolean).join(' and ')}`;
  });
  const times = formerFundings.length > 1 ? `in ${formerFundings.length} splices, ` : 'in a splice, ';
  const done = listed(changes) || 'the funding output was replaced';
  const splices = flowSplicesOf(data);
  const feeMsat = toMsat(sumOf(formerFundings.map(({ localFeeSat }) => localFeeSat)));
  const fromChannelMsat = totalOf(splices.flatMap(({ moves }) => moves.filter(({ party }) => party === 'miners')));
  const sources = listed([
    feeMsat > fromChannelMsat && `${sat(feeMsat - fromChannelMsat)} from its wallet`,
    fromChannelMsat > 0n && `${sat(fromChannelMsat)} of what it took out`,
  ]);
  const found = splices[formerFundings.length];
  const pending = fundingSpend === undefined ? data.splices?.at(-1) : undefined;
  return [
    [
      'splices',
      formerFundings.length > 0 && `${times}${done}, which made the capacity ${sat(toMsat(fundingSatoshis))}`,
    ],
    ['remark', feeMsat > 0n && `as splice fees, this node paid ${sources}`],
    [
      'remark',
      foundSplices !== undefined &&
        `the chain shows ${counted(foundSplices.length, 'splice')} that this node has no record of` +
          (found === undefined ? '' : `, which made the capacity ${sat(found.capacityMsat)}`),
    ],
    ['remark', pending && `a splice to a capacity of ${sat(toMsat(capacityAfter(data, pending)))} is not locked yet`],
  ];
}
