import { useMemo } from 'preact/hooks';
import { harmless } from '../../lib/text.ts';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Explained } from '../../ui/chart/explained.tsx';
import { HtlcChart } from './htlcs.tsx';
import type { Moment, Shown } from './shown.ts';
import { stepOf } from './step.ts';

/** A longer sentence gets smaller letters, since its box does not grow. */
const LONG = 250;
/** A laptop's screen has no room for all regions at once. */
const REGIONS = {
  channel: ['lifecycle', 'remoteCommitment', 'localCommitment', 'quiescence', 'connection', 'announcement'],
  // These decide what HTLCs may do, and leave room for their chart.
  htlcs: ['lifecycle', 'remoteCommitment', 'localCommitment', 'quiescence'],
  splice: ['funding', 'quiescence', 'announcement'],
};

export function Sentence({ text, isAnnounced }: { readonly text: string; readonly isAnnounced?: boolean }) {
  return (
    <div class={`story ${text.length > LONG ? 'long' : ''}`} aria-live={isAnnounced ? 'polite' : 'off'}>
      <Explained text={harmless(text, 1_000)} />
    </div>
  );
}

/** Tells an entry of the journal in a sentence, and shows it in the channel's chart. */
export function Story(props: {
  readonly shown: Shown;
  /** For a live channel this is its latest entry, which is loaded a little after `shown`. */
  readonly moment: Moment | undefined;
  readonly isLive: boolean;
  readonly view: keyof typeof REGIONS;
}) {
  const { shown, moment, isLive, view } = props;
  const withHtlcs = view === 'htlcs';
  const step = useMemo(() => moment && stepOf(moment), [moment]);
  const isCurrent = JSON.stringify(moment?.stateValue) === JSON.stringify(shown.stateValue);
  const when = isLive
    ? `live${moment ? `, after entry ${moment.sequence}` : ''}`
    : `as it was after entry ${moment?.sequence}`;
  return (
    <>
      <div class="told">
        <Sentence text={moment?.story ?? ''} isAnnounced={!isLive} />
        <header class="muted">{when}</header>
      </div>
      <ChartView
        name="channel"
        value={shown.stateValue}
        step={isCurrent ? step : undefined}
        label="Statechart of the channel"
        regions={REGIONS[view]}
        compact={withHtlcs}
      />
      {withHtlcs && <h3>HTLCs in flight: {shown.htlcs.length}</h3>}
      {withHtlcs && <HtlcChart htlcs={shown.htlcs} />}
    </>
  );
}
