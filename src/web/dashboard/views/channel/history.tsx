import { harmless } from '../../lib/text.ts';
import { Problem, Waiting } from '../../ui/states.tsx';
import { Balances } from './balances.tsx';
import { ClosingTree } from './closing-tree.tsx';
import { Commitments } from './commitments.tsx';
import { Entry } from './entry.tsx';
import { Htlcs } from './htlcs.tsx';
import { Outputs } from './outputs.tsx';
import type { Shown } from './shown.ts';
import { Story } from './story.tsx';
import { Timeline, type TimelineProps } from './timeline.tsx';
import { Why } from './why.tsx';
import './channel.css';

/** Shows a channel with the slider over its journal. The dashboard and the viewer of audit files share it. */
export function History({ shown, ...timeline }: TimelineProps & { readonly shown: Shown | undefined }) {
  const { moments, at, last, onMove } = timeline;
  const isLive = at === undefined;
  const moment = moments.shown.value;
  // A live channel is shown without the story if its journal cannot be read.
  const failure = isLive ? undefined : moments.failure.value;
  const why =
    shown?.why === undefined ? (
      shown?.error !== undefined && <p class="problem">{harmless(shown.error, 500)}</p>
    ) : (
      <Why why={shown.why} onEntry={onMove} />
    );
  const tree = shown?.closingTree !== undefined && <ClosingTree root={shown.closingTree} />;
  // At the end of the journal the outcome matters most. Before it, the chart stays in its place from step to step.
  const isAtEnd = isLive || moment?.sequence === last;
  return (
    <>
      {/* The slider stands above all that comes and goes with it, so that it stays under the pointer. */}
      <Timeline {...timeline}>
        {failure !== undefined && <Problem failure={failure} />}
        {isAtEnd && why}
        {isLive && tree}
        {shown !== undefined && <Story value={shown.stateValue} moment={moment} isLive={isLive} />}
      </Timeline>
      {!isAtEnd && why}
      {!isLive && tree}
      {!isLive && moment !== undefined && <Entry moment={moment} />}
      {shown === undefined ? failure === undefined && <Waiting /> : <State shown={shown} />}
    </>
  );
}

function State({ shown }: { readonly shown: Shown }) {
  return (
    <>
      <Balances shown={shown} />
      <Htlcs htlcs={shown.htlcs} />
      {shown.outputs.length > 0 && <Outputs outputs={shown.outputs} />}
      {shown.commitments !== undefined && <Commitments commitments={shown.commitments} />}
    </>
  );
}
