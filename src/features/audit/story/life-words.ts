/** Tells the opening of a channel, its payments and its splices. */
import { stageIn } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { capacityAfter } from '../../../../machines/channel/splice/fundings.ts';
import { sumOf, toMsat, type Msat } from '../../../../protocols/units.ts';
import { confirmedCommitment } from '../../../lightning/channels/settlement.ts';
import { firstCapacityOf, flowSplicesOf, totalOf } from './flow.ts';
import { withEnded, type ChannelFacts, type HtlcSum } from './record.ts';
import { counted, listed, NAMES, sat, sentence } from './words.ts';

export function openingText({ first, start, snapshot: { data } }: ChannelFacts, isFunded: boolean): string {
  const [opener, other] = data.isOpener ? [NAMES.node, NAMES.peer] : [NAMES.peer, NAMES.node];
  const opened = `${opener} ${isFunded ? 'opened' : 'began to open'} the channel with ${sat(firstCapacityOf(data))}`;
  if (data.isRecovered)
    return `${sentence(opened)} This node lost its state, and restored the channel from a backup, which holds no payments.`;
  if (first > 0) {
    const balances = `this node had ${sat(start.toLocalMsat)} and the peer ${sat(start.toRemoteMsat)}`;
    return `${sentence(opened)} The entries before ${first} were dropped; at that entry, ${balances}.`;
  }
  const pushedMsat = data.isOpener ? start.toRemoteMsat : start.toLocalMsat;
  return sentence(isFunded && pushedMsat > 0n ? `${opened}, and gave ${sat(pushedMsat)} of it to ${other}` : opened);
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
    return sentence(`${since}${netText(facts, late('received', received) - late('offered', offered))}`);
  }
  const paid = (payer: string, payee: string, { count, amountMsat }: HtlcSum): string | false =>
    count > 0 && `${payer} paid ${payee} ${sat(amountMsat)} in ${counted(count, 'payment')}`;
  const made = listed([paid(NAMES.node, NAMES.peer, offered), paid(NAMES.peer, NAMES.node, received)]);
  const none =
    data.fundingSpend === undefined ? 'no payment was completed' : 'no payment was completed before the close';
  const failures = failed.count > 0 ? `; ${counted(failed.count, 'payment')} failed` : '';
  return sentence(`${since}${made === '' ? none : made}${failures}`);
}

/** Tells the payments of a journal that was not read whole, from the balances at its two ends. */
function netText({ start, snapshot: { data } }: ChannelFacts, lateMsat: Msat): string {
  const numHtlcs = data.nextLocalHtlcId + data.nextRemoteHtlcId - start.nextLocalHtlcId - start.nextRemoteHtlcId;
  const gainMsat = withoutSplices(data) - withoutSplices(start) + lateMsat;
  const net = gainMsat < 0n ? `this node paid the peer ${sat(-gainMsat)}` : `the peer paid this node ${sat(gainMsat)}`;
  return `the two sides offered ${counted(Number(numHtlcs), 'HTLC')}, and on balance ${net}`;
}

const withoutSplices = ({ toLocalMsat, formerFundings = [] }: ChannelData): Msat =>
  toLocalMsat - toMsat(sumOf(formerFundings.map(({ localContributionSat }) => localContributionSat)));

export function splicesText(data: ChannelData): string | undefined {
  const { formerFundings = [], foundSplices, fundingSpend, fundingSatoshis } = data;
  const splices = flowSplicesOf(data);
  const moves = splices.flatMap((each) => each.moves);
  const deeds = (['node', 'peer'] as const).map((party) => {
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
  const done = listed(deeds) || 'the funding was replaced';
  const found = splices[formerFundings.length];
  const pending = fundingSpend === undefined ? data.splices?.at(-1) : undefined;
  const texts = [
    formerFundings.length > 0 && `${times}${done}, which made the capacity ${sat(toMsat(fundingSatoshis))}`,
    foundSplices !== undefined &&
      `the chain shows ${counted(foundSplices.length, 'splice')} that this node does not remember` +
        (found === undefined ? '' : `, which made the capacity ${sat(found.capacityMsat)}`),
    pending !== undefined && `a splice to a capacity of ${sat(toMsat(capacityAfter(data, pending)))} is not locked yet`,
  ].filter((text) => text !== false);
  return texts.length === 0 ? undefined : texts.map(sentence).join(' ');
}
