import type { View } from '../../../statechart/laid-out.ts';
import { boxIn, stepsIn, type Course } from './lit.ts';
import type { ChartData } from './load-chart.ts';
import { toldHop, type Hop } from './told.ts';
import { isLeaf, isWithin } from './tree.ts';

const isClosing = ({ to }: Hop): boolean => isWithin(to, 'channel.lifecycle.closing');

/** Lists a region's path from top to bottom, with the numbers that the picture has. */
export function Steps(props: {
  readonly chart: ChartData;
  readonly view: View;
  readonly course: Course;
  readonly active: ReadonlySet<string>;
  readonly label: string;
}) {
  const { chart, view, course, active, label } = props;
  const steps = stepsIn(view, course.path ?? []).map(({ hop }) => hop);
  const titleOf = (id: string | undefined): string | undefined => chart.nodes.find((node) => node.id === id)?.title;
  const named = (state: string): string | undefined => titleOf(boxIn(view.shapes, state));
  const inFull = (state: string): string => [...new Set([named(state), titleOf(state)])].join(': ');
  const now = chart.nodes.find((node) => isLeaf(node) && active.has(node.id) && isWithin(node.id, view.region))?.id;
  const last = steps.at(-1);
  // The path may end before the present: a live channel can be ahead of its latest known entry.
  const isThere = last !== undefined && now !== undefined && named(last.to) === named(now);
  return (
    <ol class="steps-taken" aria-label={label}>
      {steps[0] && (
        <li>
          <span class="dot" />
          <strong>{named(steps[0].from)}</strong>
        </li>
      )}
      {steps.map((hop, at) => {
        const isNow = isThere && hop === last;
        // A block may hold another transaction than the one that was expected, so the last step there names the end.
        const outcome = steps.findLast(isClosing) === hop ? course.path?.findLast(isClosing) : undefined;
        return (
          <li key={at} aria-current={isNow ? 'step' : undefined}>
            <span class="dot">{at + 1}</span>
            <strong>{isNow ? inFull(now) : outcome ? inFull(outcome.to) : named(hop.to)}</strong>
            <span class="muted">
              {toldHop(chart, hop)} · entry {hop.sequence}
            </span>
          </li>
        );
      })}
      {!isThere && now !== undefined && (
        <li aria-current="step">
          <span class="dot" />
          <strong>{inFull(now)}</strong>
        </li>
      )}
    </ol>
  );
}
