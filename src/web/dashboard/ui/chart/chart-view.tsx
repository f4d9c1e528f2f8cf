import { useSignal } from '@preact/signals';
import { h, type ComponentChild, type ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { StateValue } from '../../../../api/fields.ts';
import { fitted } from '../../../statechart/fitted.ts';
import { labelLines, MORE } from '../../../statechart/labels.ts';
import type { TitledState } from '../../../statechart/laid-out.ts';
import { legendOf, liveLegend, pathLegend } from '../../../statechart/legend.ts';
import type { ChartName } from '../../../statechart/names.ts';
import { picture, type Drawn, type Marks } from '../../../statechart/picture.ts';
import { arrange, firstViews, fullViews, toggled } from '../../../statechart/regions.ts';
import { pictureCss } from '../../../statechart/svg-style.ts';
import { Loader } from '../../api/loader.ts';
import { Loaded } from '../states.tsx';
import { activeStates } from './active.ts';
import { Explained } from './explained.tsx';
import { boxIn, litArrows, visitedStates, type Course } from './lit.ts';
import { loadChart, type ChartData } from './load-chart.ts';
import { litAsNext, nextTransitions } from './next.ts';
import { channelRoutes, idsOn, type Route } from './routes.ts';
import { StateText, titlePath } from './state-text.tsx';
import type { StoryLinks } from './story-links.ts';
import { isLeaf, isWithin } from './tree.ts';
import { useArrows } from './use-arrows.tsx';
import { reveal, Viewport, zoomed } from './viewport.tsx';
import './chart.css';

interface Props {
  /** The state that the machine is in. Undefined for a chart without a machine. */
  readonly value?: StateValue | undefined;
  /** A replay has told this of the machine. Without it, no arrow is lit as taken. */
  readonly course?: Course | undefined;
  /** Shows only the machine's path and what is near its active states, and no buttons. */
  readonly isQuiet?: boolean | undefined;
  readonly label: string;
  /** Several machines of this chart, each drawn as a token on its state. */
  readonly tokens?: readonly { readonly key: string; readonly label: string; readonly value: StateValue }[] | undefined;
  /** Shows the picture alone, without buttons, legend and explanation. */
  readonly compact?: boolean | undefined;
  /** Shows only the regions of these names, such as `lifecycle`. The text explains the state of the first one. */
  readonly regions?: readonly string[] | undefined;
  /** Uses the small layouts that fit beside a story, and shows no buttons. */
  readonly isFitted?: boolean | undefined;
  readonly story?: StoryLinks | undefined;
  /** The heading of a chart without regions. */
  readonly title?: string | undefined;
  /** Further pictures, which share the legend of this one. */
  readonly children?: ComponentChildren;
}

/** A picture shrinks to this share of its size to fit a laptop. Its letters get narrower, but keep their height. */
const TIGHTEST = 0.89;

// Pages share this style sheet with the exported files, so it is text and no CSS file.
const sheet = new CSSStyleSheet();
sheet.replaceSync(pictureCss((light, dark) => `light-dark(${light},${dark})`));
document.adoptedStyleSheets.push(sheet);

const rendered = (drawn: Drawn | string): ComponentChild =>
  typeof drawn === 'string' ? drawn : h(drawn.tag, drawn.attributes, ...drawn.children.map(rendered));

/** Shows a statechart with the active states of its machine. Only the reader changes the layout, never the machine. */
export function ChartView({ name, ...props }: Props & { readonly name: ChartName }) {
  return <WithChart name={name}>{(chart) => <Drawing key={chart.name} chart={chart} {...props} />}</WithChart>;
}

export function WithChart(props: {
  readonly name: ChartName;
  readonly children: (chart: ChartData) => ComponentChildren;
}) {
  const { name, children } = props;
  const loader = useMemo(() => new Loader(() => loadChart(name)), [name]);
  useEffect(() => () => loader.end(), [loader]);
  return <Loaded from={loader}>{children}</Loaded>;
}

export function Drawing(props: Props & { readonly chart: ChartData }) {
  const { chart, value, course, isQuiet = false, label, tokens = [], compact, regions, isFitted, story, title } = props;
  const { nodes } = chart;
  const frame = useRef<HTMLDivElement>(null);
  const views = useSignal(firstViews(chart));
  const chosen = useSignal<TitledState | undefined>(undefined);
  const route = useSignal<Route | undefined>(undefined);
  const scale = useSignal(1);
  const room = useSignal(chart.width);
  useLayoutEffect(() => {
    const measure = (): void => void (room.value = frame.current?.offsetWidth || chart.width);
    measure();
    // The page's scroll bar takes room without a resize of the window. Drawing within the observer would call it again.
    const observer = new ResizeObserver(() => requestAnimationFrame(measure));
    if (frame.current) observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => void (chosen.value = undefined), [JSON.stringify(value)]);
  const revealLit = (): void => reveal(frame.current, route.value ? '.edge.route' : '.node.active');
  useLayoutEffect(revealLit, [route.value]);
  useLayoutEffect(() => {
    const id = chosen.value?.id;
    if (id) reveal(frame.current, `[data-frame="${id}"], [data-id="${id}"]`);
    else revealLit();
  }, [views.value]);

  const laidOut = useMemo(() => (isFitted ? views.value.map(fitted) : views.value), [views.value, isFitted]);
  const shown = laidOut.filter(({ region }) => regions?.some((name) => region.endsWith(`.${name}`)) ?? true);
  const arranged = arrange(
    shown,
    isFitted
      ? Math.max(...shown.map(({ width }) => width))
      : regions && compact
        ? Math.floor(room.value / TIGHTEST)
        : Math.max(room.value, chart.width),
  );
  const tightness = room.value / arranged.width >= TIGHTEST ? Math.min(1, room.value / arranged.width) : 1;
  const placed = tokens.map((token) => ({ label: token.label, states: activeStates(nodes, token.value) }));
  const tokensIn = (id: string): string[] => placed.filter(({ states }) => states.has(id)).map((token) => token.label);
  const active = new Set([...activeStates(nodes, value), ...placed.flatMap(({ states }) => [...states])]);
  const leaves = shown.flatMap(({ region }) =>
    nodes.filter((node) => isLeaf(node) && active.has(node.id) && isWithin(node.id, region)),
  );
  const hops = course?.taken ?? [];
  const entered = leaves.filter(({ id }) => hops.some(({ to }) => isWithin(id, to)));
  const leading = regions && leaves.find(({ id }) => isWithin(id, `${chart.name}.${regions[0]}`));
  const explained = chosen.value ?? entered[0] ?? leading ?? leaves[0] ?? nodes[0];
  const boxes = shown.flatMap(({ shapes }) => shapes).filter(({ kind }) => kind !== 'any' && kind !== 'group');
  const boxOf = (state: string): string | undefined => boxIn(boxes, state);
  const tabStop = boxOf(explained?.id ?? '') ?? boxes[0]?.id;

  function control(state: TitledState): object {
    const { id } = state;
    const folds = chart.views.some(({ unfolded }) => unfolded.includes(id));
    const onClick = (): void => {
      chosen.value = state;
      if (folds) views.value = views.value.map((view) => (isWithin(id, view.region) ? toggled(chart, view, id) : view));
    };
    return {
      key: id,
      role: 'button',
      tabindex: id === tabStop ? 0 : -1,
      'data-id': id,
      'aria-label': [titlePath(nodes, state), ...(active.has(id) ? ['active'] : []), ...tokensIn(id)].join(', '),
      'aria-current': state === chosen.value,
      'aria-expanded': folds ? shown.some(({ unfolded }) => unfolded.includes(id)) : undefined,
      onClick,
      onFocus: () => (chosen.value = state),
      onKeyDown(event: KeyboardEvent): void {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        onClick();
      },
    };
  }

  const origins =
    active.size === 0 && chosen.value ? [chosen.value] : nodes.filter((node) => isLeaf(node) && active.has(node.id));
  const next = nextTransitions(chart, origins);
  const hasTools = !compact && !isQuiet && !isFitted;
  const hasRoutes = hasTools && shown.some(({ region }) => region === 'channel.lifecycle');
  const possible = new Set([...next].filter((id) => !course?.ruledOut?.includes(id)));
  const routeIds = route.value && hasRoutes ? idsOn(chart, route.value) : undefined;
  const coming = { ids: active.size === 0 ? next : litAsNext(chart, next, course?.ruledOut), origins };
  const arrows = litArrows(chart, shown, { course, coming, route: routeIds });
  const lit: Marks = routeIds
    ? { route: routeIds, arrows }
    : {
        arrows,
        isQuiet,
        taken: new Set(entered.flatMap(({ id }) => boxOf(id) ?? [])),
        ...(course && visitedStates(chart, course, active, isQuiet)),
      };
  const [arrowMarks, tooltip] = useArrows(chart, shown, lit, course?.path ?? [], story);
  function fit(): void {
    scale.value = Math.min(1.5, (frame.current?.clientWidth ?? room.value) / arranged.width / tightness);
    requestAnimationFrame(revealLit);
  }
  const full = fullViews(chart);
  const legend = [
    ...(course ? pathLegend.slice(isFitted && !isQuiet ? 1 : 0) : []),
    ...(active.size > 0 ? liveLegend : []),
    ...(isQuiet ? [] : legendOf(shown, course === undefined)),
  ];
  const isFull = full.every((view) => views.value.includes(view));
  return (
    <div class={isQuiet ? 'chart is-quiet' : 'chart'}>
      {hasTools && (
        <div class="chart-tools">
          {hasRoutes && (
            <div class="chart-routes" role="group" aria-label="Light a path">
              <span class="muted">Light a path</span>
              {channelRoutes.map((each) => (
                <button
                  key={each.title}
                  type="button"
                  aria-label={`Path: ${each.title}`}
                  aria-pressed={each === route.value}
                  onClick={() => (route.value = each === route.value ? undefined : each)}
                >
                  {each.title}
                </button>
              ))}
            </div>
          )}
          {firstViews(chart).some((view) => !full.includes(view)) && (
            <button type="button" onClick={() => (views.value = isFull ? firstViews(chart) : full)}>
              {isFull ? 'Fold' : 'Unfold all'}
            </button>
          )}
          <button
            type="button"
            aria-label={`Zoom out of ${label}`}
            onClick={() => (scale.value = zoomed(scale.value, 0.8))}
          >
            −
          </button>
          <button type="button" title="Back to 100%" onClick={() => (scale.value = 1)}>
            {Math.round(scale.value * 100)}%
          </button>
          <button
            type="button"
            aria-label={`Zoom into ${label}`}
            onClick={() => (scale.value = zoomed(scale.value, 1.25))}
          >
            +
          </button>
          <button type="button" onClick={fit}>
            Fit
          </button>
        </div>
      )}
      <Viewport {...{ frame, scale, tightness, label }} size={arranged}>
        {rendered(picture(chart, arranged, { active, control, tokens: tokensIn, title, ...lit, ...arrowMarks }))}
      </Viewport>
      {tooltip}
      {props.children}
      {!compact && (
        <>
          <ul class="chart-legend" aria-label="Legend">
            {legend.map(([sample, meaning]) => (
              <li key={meaning}>
                <svg class="sc" width="30" height="18" aria-hidden="true">
                  {rendered(sample)}
                </svg>
                {meaning}
              </li>
            ))}
            {shown.some(({ links }) => links.some(({ reasons }) => labelLines(reasons).at(-1)?.endsWith(MORE))) && (
              <li>“{MORE}” more causes on hover</li>
            )}
          </ul>
          {leaves.length > 0 && course === undefined && (
            <ul class="active-states" aria-label="Active states">
              {leaves.map((leaf) => (
                <li key={leaf.id}>{titlePath(nodes, leaf)}</li>
              ))}
            </ul>
          )}
          <div class="state-text" aria-live={chosen.value || route.value ? 'polite' : 'off'}>
            {route.value && <Explained text={route.value.text} />}
            {explained && (chosen.value || !route.value) && (
              <StateText
                chart={chart}
                state={explained}
                hops={hops}
                next={active.has(explained.id) ? possible : nextTransitions(chart, [explained])}
              />
            )}
          </div>
        </>
      )}
    </div>
  );
}
