import { harmless } from '../../lib/text.ts';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Panel } from '../../ui/panel.tsx';
import { Problem, Waiting } from '../../ui/states.tsx';
import { Balances } from './balances.tsx';
import { ClosingTree } from './closing-tree.tsx';
import { Commitments } from './commitments.tsx';
import { Entry } from './entry.tsx';
import { Htlcs } from './htlcs.tsx';
import { Outputs } from './outputs.tsx';
import type { Shown } from './shown.ts';
import { Timeline, type TimelineProps } from './timeline.tsx';
import { Why } from './why.tsx';
import './channel.css';

/** Shows a channel with the slider over its journal. The dashboard and the viewer of audit files share it. */
export function History({ shown, ...timeline }: TimelineProps & { readonly shown: Shown | undefined }) {
  const { moments, at, onMove } = timeline;
  const moment = at === undefined ? undefined : moments.shown.value;
  const failure = moments.failure.value;
  return (
    <>
      {/* The slider stands above all that comes and goes with it, so that it stays under the pointer. */}
      <Timeline {...timeline} />
      {shown?.why !== undefined && <Why why={shown.why} onEntry={onMove} />}
      {shown?.why === undefined && shown?.error !== undefined && <p class="problem">{harmless(shown.error, 500)}</p>}
      {shown?.closingTree !== undefined && <ClosingTree root={shown.closingTree} />}
      {failure !== undefined && <Problem failure={failure} />}
      {moment !== undefined && <Entry moment={moment} />}
      {shown === undefined ? failure === undefined && <Waiting /> : <State shown={shown} sequence={moment?.sequence} />}
    </>
  );
}

function State({ shown, sequence }: { readonly shown: Shown; readonly sequence: number | undefined }) {
  return (
    <>
      <Balances shown={shown} />
      <Panel
        title="Statechart"
        class="statechart"
        aside={<span class="muted">{sequence === undefined ? 'live' : `as it was after entry ${sequence}`}</span>}
      >
        <ChartView name="channel" value={shown.stateValue} label="Statechart of the channel" />
      </Panel>
      <Htlcs htlcs={shown.htlcs} />
      {shown.outputs.length > 0 && <Outputs outputs={shown.outputs} />}
      {shown.commitments !== undefined && <Commitments commitments={shown.commitments} />}
    </>
  );
}
