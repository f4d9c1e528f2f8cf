import { signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { StateValue } from '../../../../api/fields.ts';
import type { View } from '../../../statechart/laid-out.ts';
import { firstViews } from '../../../statechart/regions.ts';
import { activeStates } from './active.ts';
import { Drawing, WithChart } from './chart-view.tsx';
import { boxIn, fundingName, gapWords, stepsIn, type Course } from './lit.ts';
import type { ChartData } from './load-chart.ts';
import { eventfulRegions } from './opened.ts';
import './channel-chart.css';
import { describes, type StoryLinks } from './story-links.ts';
import { toldHop, type Hop } from './told.ts';
import { isBelow, isLeaf, isWithin } from './tree.ts';

const isClosing = ({ to }: Hop): boolean => isWithin(to, 'channel.lifecycle.closing');

/** Lists a region's path from top to bottom, with the numbers that the picture has. */
function Steps(props: {
  readonly chart: ChartData;
  readonly view: View;
  readonly course: Course;
  readonly active: ReadonlySet<string>;
  readonly label: string;
  readonly story: StoryLinks;
}) {
  const { chart, view, course, active, label, story } = props;
  const topics = story.sentences[story.chosen ?? -1]?.topics ?? [];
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
        // Another transaction than the expected one may confirm, so the last step into `closing` names the outcome.
        const outcome = steps.findLast(isClosing) === hop ? course.path?.findLast(isClosing) : undefined;
        return (
          <li key={at} class={describes(topics, hop) ? 'chosen' : undefined} aria-current={isNow ? 'step' : undefined}>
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

/** The regions that are always open for each subject. */
const MAIN_REGIONS = {
  lifecycle: ['lifecycle'],
  payments: ['remoteCommitment', 'localCommitment'],
  splice: ['funding'],
};

export type Subject = keyof typeof MAIN_REGIONS;

interface Props {
  readonly subject: Subject;
  readonly story: StoryLinks;
  /** Stands beside the regions of a payment. */
  readonly htlcChart: ComponentChildren;
  readonly value: StateValue;
  readonly course: Course;
  readonly label: string;
}

const phone = matchMedia('screen and (max-width: 700px)');
export const isPhone = signal(phone.matches);
phone.addEventListener('change', () => (isPhone.value = phone.matches));

/** Shows the regions of one subject. The other regions are chips until something happens in them. */
export function ChannelChart(props: Props) {
  return <WithChart name="channel">{(chart) => <Regions key={props.subject} chart={chart} {...props} />}</WithChart>;
}

function Regions({ chart, value, course, label, subject, story, htlcChart }: Props & { readonly chart: ChartData }) {
  const isWhole = useSignal(false);
  /** The reader has opened or closed these regions. */
  const chosen = useSignal<Readonly<Record<string, boolean>>>({});
  const active = activeStates(chart.nodes, value);
  const main = MAIN_REGIONS[subject];
  const eventful = eventfulRegions(active, course.taken);
  const regions = firstViews(chart).map((view) => {
    const name = view.region.slice('channel.'.length);
    // A phone has a list in place of the regions with a path, and shows the picture of another only on request.
    const isListed = isPhone.value && !isWhole.value && (name === 'lifecycle' || name === 'funding');
    const opensItself = main.includes(name) || (eventful.includes(name) && (isListed || !isPhone.value));
    return { view, name, isListed, isOpen: chosen.value[name] ?? (isWhole.value || opensItself) };
  });
  const drawn = regions.filter(({ isOpen, isListed }) => isOpen && !isListed).map(({ name }) => name);
  const titleOf = (id: string): string | undefined => chart.nodes.find((node) => node.id === id)?.title;
  const gap = course.path && gapWords(course.path, active);
  const others = drawn.filter((name) => !main.includes(name));
  const shared = { chart, value, course, label, story };
  return (
    <div class={`channel-chart shows-${isWhole.value ? 'all' : subject}`}>
      {regions
        .filter(({ name, isOpen }) => isOpen && (name === 'lifecycle' || name === 'funding'))
        .map(({ view, name, isListed }) => (
          // Beside a picture, the list is for screen readers.
          <div key={name} class={isListed ? undefined : 'hidden'}>
            {name === 'funding' && <p class="muted">The {fundingName(course.path)}</p>}
            <Steps
              {...{ chart, view, course, active, story }}
              label={name === 'funding' ? `Steps of the ${fundingName(course.path)}` : 'Steps of the channel'}
            />
          </div>
        ))}
      <div class="chart-chips" role="group" aria-label="Regions of the statechart">
        {regions
          .filter(({ name }) => !main.includes(name))
          .map(({ view: { region }, name, isOpen }) => (
            <button
              key={name}
              type="button"
              class={course.taken.some(({ to }) => isBelow(to, region)) ? 'has-moved' : undefined}
              aria-expanded={isOpen}
              onClick={() => (chosen.value = { ...chosen.value, [name]: !isOpen })}
            >
              <span>{titleOf(region)}</span>{' '}
              <strong>{chart.nodes.find(({ id, parent }) => parent === region && active.has(id))?.title}</strong>
            </button>
          ))}
        <button
          type="button"
          class="whole"
          aria-pressed={isWhole.value}
          onClick={() => ([isWhole.value, chosen.value] = [!isWhole.value, {}])}
        >
          Whole chart
        </button>
      </div>
      {subject === 'payments' && !isWhole.value ? (
        <Drawing key={subject} {...shared} regions={main} isFitted>
          {htlcChart}
          {others.length > 0 && (
            <Drawing {...shared} label="Other regions of the channel" regions={others} isFitted isQuiet compact />
          )}
        </Drawing>
      ) : (
        drawn.length > 0 && (
          <Drawing key={isWhole.value} {...shared} regions={drawn} isQuiet={!isWhole.value} isFitted={!isWhole.value} />
        )
      )}
      {subject === 'splice' && <p class="muted">The numbered steps are those of the latest splice attempt.</p>}
      {gap !== undefined && <p class="muted">{gap}</p>}
    </div>
  );
}
