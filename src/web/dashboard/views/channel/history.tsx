import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { harmless } from '../../lib/text.ts';
import { Problem, Waiting } from '../../ui/states.tsx';
import { Balances } from './balances.tsx';
import { BothEnds, type Ends } from './both-ends.tsx';
import { Choice } from './choice.tsx';
import { ClosingTree } from './closing-tree.tsx';
import { Commitments } from './commitments.tsx';
import { Entry } from './entry.tsx';
import { Htlcs } from './htlcs.tsx';
import { Outputs } from './outputs.tsx';
import type { Shown } from './shown.ts';
import { Story } from './story.tsx';
import { Summary, type Told } from './summary/summary.tsx';
import { focusSlider, Timeline, type TimelineProps } from './timeline.tsx';
import { Transitions } from './transitions.tsx';
import { Why } from './why.tsx';
import './channel.css';
import './stage.css';

const VIEWS = { channel: 'Chart', htlcs: 'With HTLCs', ends: 'Both ends' };

interface Props extends TimelineProps {
  readonly story: Told['story'];
  /** Says who "this node" of the story is, where the page does not. */
  readonly source?: string;
  /** The other end of the channel, or a sentence that says why its journal is not at hand. */
  readonly ends: Ends | string;
  /** These stand below the chart. */
  readonly children: ComponentChildren;
}

/** Shows a channel's summary, and the slider over its journal. The dashboard and the viewer of audit files share it. */
export function History({ story, source, ends, children, ...timeline }: Props) {
  const { moments, shown, at, last, onMove } = timeline;
  const view = useSignal<keyof typeof VIEWS>('channel');
  const isLive = at === undefined;
  const moment = moments.shown.value;
  // A live channel is shown without the story if its journal cannot be read.
  const failure = isLive ? undefined : moments.failure.value;
  const showEntry = (sequence: number): void => {
    onMove(sequence);
    focusSlider();
  };
  const bothEnds =
    typeof ends === 'string' ? (
      <p class="muted">{ends}</p>
    ) : (
      moment && <BothEnds key={ends.warning} {...{ ends, moment, last }} reader={moments.reader} onEntry={onMove} />
    );
  const picture = (
    <>
      {failure !== undefined && <Problem failure={failure} />}
      {shown === undefined ? (
        failure === undefined && <Waiting />
      ) : view.value === 'ends' ? (
        bothEnds
      ) : (
        <Story {...{ shown, moment, isLive }} view={view.value} />
      )}
    </>
  );
  return (
    <>
      {story !== undefined && <Summary story={story} source={source} onEntry={showEntry} />}
      {/* All that comes and goes with the slider stands below the picture, so that neither of the two moves. */}
      <Timeline {...timeline} views={<Choice label="What to show" chosen={view} names={VIEWS} />} picture={picture}>
        {shown?.why === undefined ? (
          shown?.error !== undefined && <p class="problem">{harmless(shown.error, 500)}</p>
        ) : (
          <Why why={shown.why} onEntry={showEntry} />
        )}
        {shown?.closingTree !== undefined && (
          <ClosingTree root={shown.closingTree} isFolded={shown.state === 'closed'} />
        )}
        {shown !== undefined && <Htlcs htlcs={shown.htlcs} withChart={view.value !== 'htlcs'} />}
        {children}
        <Transitions reader={moments.reader} last={last} onEntry={showEntry} />
      </Timeline>
      {!isLive && moment !== undefined && <Entry moment={moment} />}
      {shown !== undefined && <State shown={shown} />}
    </>
  );
}

function State({ shown }: { readonly shown: Shown }) {
  return (
    <>
      <Balances shown={shown} />
      {shown.outputs.length > 0 && <Outputs outputs={shown.outputs} />}
      {shown.commitments !== undefined && <Commitments commitments={shown.commitments} />}
    </>
  );
}
