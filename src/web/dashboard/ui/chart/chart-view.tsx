import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { StateValue } from '../../../../api/fields.ts';
import type { LaidOutState } from '../../../statechart/laid-out.ts';
import type { ChartName } from '../../../statechart/names.ts';
import { Loader } from '../../api/loader.ts';
import { Loaded } from '../states.tsx';
import { activeStates, activeWords } from './active.ts';
import { Details } from './details.tsx';
import { Legend } from './legend.tsx';
import { loadChart, type ChartData } from './load-chart.ts';
import { OutlineSvg } from './outline-svg.tsx';
import { outlineOf, type OutlineRequest } from './outline.ts';
import { Regions } from './regions.tsx';
import { StateText } from './state-text.tsx';
import { leadingRegion, takenHops, type Step } from './taken.ts';
import { childrenOf, isBelow, isWithin } from './tree.ts';
import './chart.css';

interface Props {
  /** The state that the machine is in. Undefined for a chart without a machine. */
  readonly value?: StateValue | undefined;
  /** The machine came to `value` by this step. Its transitions are lit, and their region is shown. */
  readonly step?: Step | undefined;
  readonly label: string;
}

/** Shows a statechart, one region at a time, with the active states of its machine lit and one state explained. */
export function ChartView({ name, ...props }: Props & { readonly name: ChartName }) {
  const loader = useMemo(() => new Loader(() => loadChart(name)), [name]);
  useEffect(() => () => loader.end(), [loader]);
  return (
    <Loaded from={loader}>
      {(chart) => chart.nodes[0] && <Drawing key={name} chart={chart} root={chart.nodes[0]} {...props} />}
    </Loaded>
  );
}

/** The details are never drawn smaller than they were laid out, since their smallest text has 11 pixels. */
const SCALES = [1, 1.3, 1.7, 2.2];
/** If a chart has several regions, this one is shown unless another has changed. */
const MAIN_REGION = 'lifecycle';

function Drawing(props: Props & { readonly chart: ChartData; readonly root: LaidOutState }) {
  const { chart, root, value, step, label } = props;
  const { nodes } = chart;
  const chosen = useSignal<string | undefined>(undefined);
  const pinned = useSignal<string | undefined>(undefined);
  /** The place in `SCALES`, or undefined for the outline. */
  const zoom = useSignal<number | undefined>(undefined);
  const active = useMemo(() => activeStates(nodes, value), [chart, value]);
  const hops = useMemo(() => (step && value ? takenHops(chart, step, value) : []), [chart, step, value]);

  const regions = root.type === 'parallel' ? childrenOf(nodes, root) : [root];
  const changed = regions.filter(({ id }) => hops.some(({ to }) => isWithin(to, id)));
  const main = regions.find((each) => each.label === MAIN_REGION) ?? regions[0] ?? root;
  const followed = useRef(main);
  // A live chart has no step while its newest entry is loaded, and must not flicker meanwhile.
  if (step !== undefined) followed.current = leadingRegion(changed, main, hops, step.event) ?? main;
  const region = regions.find(({ id }) => id === pinned.value) ?? followed.current;

  const present = nodes.findLast(({ id }) => active.has(id) && isWithin(id, region.id));
  useLayoutEffect(() => void (chosen.value = undefined), [present, region]);
  const picked = nodes.find(({ id }) => id === chosen.value && isBelow(id, region.id));
  const state = picked ?? present ?? region;
  const focus = picked ? new Set(nodes.map(({ id }) => id).filter((id) => isWithin(picked.id, id))) : active;
  const drawing = { active, chosen: picked?.id, label, onChoose: (id: string) => (chosen.value = id) };
  const scale = zoom.value === undefined ? undefined : SCALES[zoom.value];
  return (
    <div class="chart">
      <div class={`chart-parts ${regions.length > 1 ? 'with-regions' : ''}`}>
        <div class="chart-states">
          {regions.length > 1 ? (
            <Regions {...{ regions, value, changed }} shown={region} onChoose={(id) => (pinned.value = id)} />
          ) : (
            value !== undefined && (
              <ul class="active-states" aria-label="Active states">
                {activeWords(value).map((words) => (
                  <li key={words}>{words}</li>
                ))}
              </ul>
            )
          )}
          {pinned.value !== undefined && value !== undefined && (
            <button type="button" class="follow" onClick={() => (pinned.value = undefined)}>
              Follow the changes
            </button>
          )}
        </div>
        <div class="chart-drawing">
          {scale === undefined ? (
            <Fitted request={{ tree: chart, region, focus, hops }} {...drawing} />
          ) : (
            <Details {...{ chart, region, focus, hops, scale }} place={state} {...drawing} />
          )}
        </div>
        <div class="chart-side">
          <Zoom label={label} zoom={zoom.value} onZoom={(to) => (zoom.value = to)} />
          <StateText
            state={state}
            isActive={value === undefined ? undefined : active.has(state.id)}
            isChosen={picked !== undefined}
          />
          <Legend hasValue={value !== undefined} hasStep={step !== undefined} isDetailed={scale !== undefined} />
        </div>
      </div>
    </div>
  );
}

/** Lays the outline out anew for the width that it gets. */
function Fitted({
  request,
  ...drawing
}: Omit<Parameters<typeof OutlineSvg>[0], 'outline'> & { readonly request: Omit<OutlineRequest, 'width'> }) {
  const frame = useRef<HTMLDivElement>(null);
  const width = useSignal(0);
  useLayoutEffect(() => {
    const measure = (): void => void (width.value = frame.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    if (frame.current !== null) observer.observe(frame.current);
    measure();
    return () => observer.disconnect();
  }, []);
  return (
    <div class="chart-fit" ref={frame}>
      {width.value > 0 && <OutlineSvg outline={outlineOf({ width: width.value, ...request })} {...drawing} />}
    </div>
  );
}

function Zoom(props: {
  readonly label: string;
  readonly zoom: number | undefined;
  readonly onZoom: (zoom: number | undefined) => void;
}) {
  const { label, zoom, onZoom } = props;
  return (
    <div class="chart-zoom">
      <button type="button" aria-pressed={zoom === undefined} onClick={() => onZoom(undefined)}>
        Fit
      </button>
      <button type="button" aria-pressed={zoom !== undefined} onClick={() => onZoom(0)}>
        Details
      </button>
      {zoom !== undefined && (
        <>
          <button
            type="button"
            aria-label={`Zoom into ${label}`}
            onClick={() => onZoom(Math.min(SCALES.length - 1, zoom + 1))}
          >
            +
          </button>
          <button type="button" aria-label={`Zoom out of ${label}`} onClick={() => onZoom(Math.max(0, zoom - 1))}>
            −
          </button>
        </>
      )}
    </div>
  );
}
