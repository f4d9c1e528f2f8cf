import { signal, useSignal } from '@preact/signals';
import type { StateValue } from '../../../../api/fields.ts';
import { firstViews } from '../../../statechart/regions.ts';
import { activeStates } from './active.ts';
import { Drawing, WithChart } from './chart-view.tsx';
import { gapWords, type Course } from './lit.ts';
import type { ChartData } from './load-chart.ts';
import { eventfulRegions } from './opened.ts';
import { Steps } from './steps.tsx';
import { isBelow } from './tree.ts';
import './channel-chart.css';

interface Props {
  readonly value: StateValue;
  readonly course: Course;
  readonly label: string;
}

const phone = matchMedia('screen and (max-width: 700px)');
const isPhone = signal(phone.matches);
phone.addEventListener('change', () => (isPhone.value = phone.matches));

/** Shows a channel's own path through its lifecycle. The other regions are chips until something happens in them. */
export function ChannelChart(props: Props) {
  return <WithChart name="channel">{(chart) => <Regions chart={chart} {...props} />}</WithChart>;
}

function Regions({ chart, value, course, label }: Props & { readonly chart: ChartData }) {
  const isWhole = useSignal(false);
  /** The reader has opened or closed these regions. */
  const chosen = useSignal<Readonly<Record<string, boolean>>>({});
  const active = activeStates(chart.nodes, value);
  const eventful = eventfulRegions(active, course.taken);
  const regions = firstViews(chart).map((view) => {
    const name = view.region.slice('channel.'.length);
    // A phone has a list in place of the regions with a path, and shows the picture of another only on request.
    const isListed = isPhone.value && !isWhole.value && (name === 'lifecycle' || name === 'funding');
    const opensItself = name === 'lifecycle' || (eventful.includes(name) && (isListed || !isPhone.value));
    return { view, name, isListed, isOpen: chosen.value[name] ?? (isWhole.value || opensItself) };
  });
  const drawn = regions.filter(({ isOpen, isListed }) => isOpen && !isListed).map(({ name }) => name);
  const titleOf = (id: string): string | undefined => chart.nodes.find((node) => node.id === id)?.title;
  const gap = course.path && gapWords(course.path, active);
  return (
    <div class="channel-chart">
      {regions
        .filter(({ name, isOpen }) => isOpen && (name === 'lifecycle' || name === 'funding'))
        .map(({ view, name, isListed }) => (
          // Beside a picture, the list is for screen readers.
          <div key={name} class={isListed ? undefined : 'hidden'}>
            {name === 'funding' && <p class="muted">The latest splice</p>}
            <Steps
              {...{ chart, view, course, active }}
              label={name === 'funding' ? 'Steps of the latest splice' : 'Steps of the channel'}
            />
          </div>
        ))}
      <div class="chart-chips" role="group" aria-label="Regions of the statechart">
        {regions.slice(1).map(({ view: { region }, name, isOpen }) => (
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
      {drawn.length > 0 && (
        <Drawing key={isWhole.value} {...{ chart, value, course, label }} regions={drawn} isQuiet={!isWhole.value} />
      )}
      {gap !== undefined && <p class="muted">{gap}</p>}
    </div>
  );
}
