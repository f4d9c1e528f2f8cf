/** Finds what is worth a mark on the plot of a channel's balances. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isBeforeClose, lifecycleOf, type Lifecycle } from '../../../../machines/channel/lifecycle.ts';
import { takingOf } from '../../../lightning/channels/settlement.ts';
import { END_NAMES, endingOf } from './payouts.ts';
import type { PlotMark } from './types.ts';

type Mark = Omit<PlotMark, 'sequence'>;

const ENTERED: Partial<Record<Lifecycle, string>> = {
  failed: 'force close',
  fallenBehind: 'state lost',
  abandoned: 'given up',
};

const TAKINGS = { claimed: 'HTLC claimed', timedOut: 'HTLC timed out', punished: 'penalty' } as const;

export function marksBetween(before: ChannelSnapshot, after: ChannelSnapshot): Mark[] {
  return [
    ...spliceMarks(before.data, after.data),
    ...closeMarks(before, after),
    ...outputMarks(before.data, after.data),
  ];
}

function spliceMarks(before: ChannelData, after: ChannelData): Mark[] {
  const numLocked = (after.formerFundings?.length ?? 0) - (before.formerFundings?.length ?? 0);
  if (numLocked < 0) return [{ kind: 'failure', label: 'splice undone' }];
  if ((after.foundSplices?.length ?? 0) > (before.foundSplices?.length ?? 0))
    return [{ kind: 'splice', label: 'splice found' }];
  if (numLocked === 0) return [];
  return [{ kind: 'splice', label: after.fundingSatoshis > before.fundingSatoshis ? 'splice in' : 'splice out' }];
}

function closeMarks(before: ChannelSnapshot, after: ChannelSnapshot): Mark[] {
  if (before.data.fundingSpend?.blockHeight !== after.data.fundingSpend?.blockHeight) {
    const ending = endingOf(after.data);
    if (ending === undefined) return [{ kind: 'failure', label: 'reorg' }];
    return [{ kind: 'close', label: `${END_NAMES[ending].toLowerCase()} confirmed` }];
  }
  const [was, is] = [lifecycleOf(before.value), lifecycleOf(after.value)];
  if (was === is || isBeforeClose(is)) return [];
  const label = ENTERED[is] ?? (isBeforeClose(was) ? 'close begins' : undefined);
  return label === undefined ? [] : [{ kind: 'close', label }];
}

function outputMarks(before: ChannelData, after: ChannelData): Mark[] {
  if (before.outputs === after.outputs || after.fundingSpend === undefined) return [];
  const earlier = takingsIn(before);
  return [...takingsIn(after)].flatMap(([label, count]) =>
    count > (earlier.get(label) ?? 0) ? { kind: 'output', label } : [],
  );
}

/** Counts the HTLCs that were taken on chain and the penalties, by their labels. */
function takingsIn({ outputs = [] }: ChannelData): Map<string, number> {
  const counts = new Map<string, number>();
  for (const row of outputs) {
    const taking = row.spend && takingOf(row);
    if (taking !== undefined) counts.set(TAKINGS[taking], (counts.get(TAKINGS[taking]) ?? 0) + 1);
  }
  return counts;
}
