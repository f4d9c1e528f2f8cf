import { useMemo } from 'preact/hooks';
import type { StateValue } from '../../../../api/fields.ts';
import { harmless } from '../../lib/text.ts';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Explained } from '../../ui/chart/explained.tsx';
import { Panel } from '../../ui/panel.tsx';
import type { Moment } from './shown.ts';
import { stepOf } from './step.ts';

/** Tells an entry of the journal in a sentence, and shows it in the channel's chart. */
export function Story(props: {
  readonly value: StateValue;
  /** For a live channel this is its latest entry, which is loaded a little after `value`. */
  readonly moment: Moment | undefined;
  readonly isLive: boolean;
}) {
  const { moment, isLive } = props;
  const step = useMemo(() => moment && stepOf(moment), [moment]);
  const isCurrent = JSON.stringify(moment?.stateValue) === JSON.stringify(props.value);
  const when = isLive
    ? `live${moment ? `, after entry ${moment.sequence}` : ''}`
    : `as it was after entry ${moment?.sequence}`;
  return (
    <Panel title="Statechart" class="statechart" aside={<span class="muted">{when}</span>}>
      <div class="story" aria-live={isLive ? 'off' : 'polite'}>
        {moment !== undefined && <Explained text={harmless(moment.story, 1_000)} />}
      </div>
      <ChartView
        name="channel"
        value={props.value}
        step={isCurrent ? step : undefined}
        label="Statechart of the channel"
      />
    </Panel>
  );
}
