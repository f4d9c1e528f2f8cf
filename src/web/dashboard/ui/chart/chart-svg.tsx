import { useId } from 'preact/hooks';
import type {
  LaidOutChart,
  LaidOutEdge,
  LaidOutReference,
  LaidOutState,
  Point,
  TextLine,
} from '../../../statechart/laid-out.ts';
import { runsWidth } from '../../../statechart/text.ts';
import { ArrowHead } from './arrow-head.tsx';
import { Groups } from './groups.tsx';
import { moveFocus } from './roving.ts';
import type { Hop } from './taken.ts';
import { isBelow, isWithin } from './tree.ts';

export interface ChartSvgProps {
  readonly chart: LaidOutChart;
  /** Only this state is drawn, with all that is inside it. */
  readonly region: LaidOutState;
  readonly active: ReadonlySet<string>;
  /** The ways out of these states stand out. */
  readonly focus: ReadonlySet<string>;
  readonly hops: readonly Hop[];
  readonly chosen: string | undefined;
  readonly scale: number;
  readonly label: string;
  readonly onChoose: (id: string) => void;
}

/** Draws a region of a chart as the build has laid it out. */
export function ChartSvg({ chart, region, active, focus, hops, chosen, scale, label, onChoose }: ChartSvgProps) {
  const arrow = useId();
  const { x, y, width, height } = region;
  const isInside = (point: Point | undefined): boolean =>
    point !== undefined && point.x >= x && point.x <= x + width && point.y >= y && point.y <= y + height;
  const states = chart.nodes.filter(({ id }) => isBelow(id, region.id));
  const first = chosen ?? states.findLast(({ id }) => active.has(id))?.id ?? states[0]?.id;
  const kindOf = ({ source, target, transitions, isInwards }: LaidOutEdge): string => {
    if (hops.some(({ transition, to }) => transitions.includes(transition.id) && isWithin(to, target))) return 'taken';
    return focus.has(source) && !isInwards ? 'next' : 'other';
  };
  return (
    <svg
      class="detailed"
      viewBox={`${x} ${y} ${width} ${height}`}
      width={Math.ceil(width * scale)}
      height={Math.ceil(height * scale)}
      role="group"
      aria-label={label}
      onKeyDown={moveFocus}
    >
      <defs>
        <ArrowHead id={`${arrow}other`} kind="other" />
        <ArrowHead id={`${arrow}next`} kind="next" />
        <ArrowHead id={`${arrow}taken`} kind="taken" size={12} />
      </defs>
      <Groups chart={chart} />
      {states.map((state) => (
        <State
          key={state.id}
          state={state}
          isActive={active.has(state.id)}
          isChosen={state.id === chosen}
          isFirst={state.id === first}
          onChoose={onChoose}
        />
      ))}
      <g aria-hidden="true">
        <Lines lines={region.text} />
        {chart.references.filter(isInside).map((reference) => (
          <Reference
            key={reference.id}
            reference={reference}
            isActive={active.has(reference.state)}
            onChoose={onChoose}
          />
        ))}
        {chart.initials
          .filter(({ points }) => isInside(points[0]))
          .map(({ target, points }) => (
            <g key={target} class="initial">
              <circle cx={points[0]?.x} cy={points[0]?.y} r="4" />
              <path d={lineThrough(points)} marker-end={`url(#${arrow}other)`} />
            </g>
          ))}
        {/* The lines of a group share their points, so those that stand out are drawn last. */}
        {['other', 'next', 'taken'].flatMap((kind) =>
          chart.edges
            .filter((edge) => isInside(edge.points[0]) && kindOf(edge) === kind)
            .map((edge) => <Edge key={edge.id} edge={edge} arrow={arrow} kind={kind} />),
        )}
        {chart.junctions.filter(isInside).map(({ x, y }, index) => (
          <circle key={index} class="junction" cx={x} cy={y} r="2.5" />
        ))}
      </g>
    </svg>
  );
}

function State(props: {
  readonly state: LaidOutState;
  readonly isActive: boolean;
  readonly isChosen: boolean;
  readonly isFirst: boolean;
  readonly onChoose: (id: string) => void;
}) {
  const { state, isActive, isChosen, isFirst, onChoose } = props;
  const { id, path, x, y, width, height, type, text, isRegion } = state;
  const isLeaf = type === 'atomic' || type === 'final';
  const classes = [
    'state',
    isLeaf ? 'leaf' : 'group',
    isActive && 'active',
    isChosen && 'chosen',
    isRegion && 'region',
    type === 'final' && 'final',
  ];
  return (
    <g
      class={classes.filter(Boolean).join(' ')}
      data-id={id}
      role="button"
      tabindex={isFirst ? 0 : -1}
      aria-label={`${path.join(' › ')}${isActive ? ', active' : ''}`}
      aria-pressed={isChosen}
      onFocus={() => onChoose(id)}
      onClick={() => onChoose(id)}
    >
      <rect x={x} y={y} width={width} height={height} rx="7" />
      <Lines lines={text} />
    </g>
  );
}

/**
 * Draws a box for a state that is drawn in full elsewhere in the chart. The box is highlighted with that state, and a
 * click selects the state.
 */
function Reference({
  reference,
  isActive,
  onChoose,
}: {
  readonly reference: LaidOutReference;
  readonly isActive: boolean;
  readonly onChoose: (id: string) => void;
}) {
  const { state, isClosed, x, y, width, height, text } = reference;
  return (
    <g
      class={`state leaf ${isClosed ? 'closed' : 'elsewhere'} ${isActive ? 'active' : ''}`}
      onClick={() => onChoose(state)}
    >
      <rect x={x} y={y} width={width} height={height} rx={isClosed ? 7 : 11} />
      <Lines lines={text} />
    </g>
  );
}

function Edge({ edge, arrow, kind }: { readonly edge: LaidOutEdge; readonly arrow: string; readonly kind: string }) {
  return (
    <g class={`edge ${kind} ${edge.isAlways ? 'always' : ''}`}>
      <path d={lineThrough(edge.points)} marker-end={`url(#${arrow}${kind})`} />
      {edge.isInwards && <circle class="ring" cx={edge.points[0]?.x} cy={edge.points[0]?.y} r="4" />}
      <Lines lines={edge.text} />
    </g>
  );
}

/** A line is held to the width that the layout has left for it, since a system without that font draws a wider one. */
function Lines({ lines }: { readonly lines: readonly TextLine[] }) {
  return (
    <>
      {lines.map(({ x, y, runs }, index) => (
        <text key={index} x={x} y={y} textLength={runsWidth(runs)} lengthAdjust="spacingAndGlyphs">
          {runs.map(({ kind, text }, place) => (
            <tspan key={place} class={`line-${kind}`}>
              {place === 0 ? text : ` ${text}`}
            </tspan>
          ))}
        </text>
      ))}
    </>
  );
}

const lineThrough = (points: readonly Point[]): string =>
  points.map(({ x, y }, index) => `${index === 0 ? 'M' : 'L'}${x} ${y}`).join('');
