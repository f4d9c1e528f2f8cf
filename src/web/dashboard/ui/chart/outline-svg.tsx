import { useId } from 'preact/hooks';
import { textWidth, styles } from '../../../statechart/text.ts';
import { ArrowHead } from './arrow-head.tsx';
import { RING_DISTANCE, type Outline, type OutlineRow } from './outline.ts';
import { moveFocus } from './roving.ts';

const LABEL_SIZE = 13;

/** Draws the outline of a region at its true size, so that no text shrinks. */
export function OutlineSvg(props: {
  readonly outline: Outline;
  readonly active: ReadonlySet<string>;
  readonly chosen: string | undefined;
  readonly label: string;
  readonly onChoose: (id: string) => void;
}) {
  const { outline, active, chosen, label, onChoose } = props;
  const { width, height, fontSize, rows, lines } = outline;
  const arrow = useId();
  const first =
    rows.find(({ state }) => state.id === chosen) ?? rows.findLast(({ state }) => active.has(state.id)) ?? rows[0];
  return (
    <svg class="outline" width={width} height={height} role="group" aria-label={label} onKeyDown={moveFocus}>
      <defs>
        <ArrowHead id={`${arrow}other`} kind="other" />
        <ArrowHead id={`${arrow}next`} kind="next" size={9} />
        <ArrowHead id={`${arrow}taken`} kind="taken" size={13} />
      </defs>
      {rows.map((row) => {
        const { state, kind, x, y, width, height, middle } = row;
        const isActive = active.has(state.id);
        const classes = [kind === 'open' ? 'group' : 'leaf', isActive && 'active', state.id === chosen && 'chosen'];
        return (
          <g
            key={state.id}
            class={['state', ...classes, state.type === 'final' && 'final'].filter(Boolean).join(' ')}
            data-id={state.id}
            role="button"
            tabindex={row === first ? 0 : -1}
            aria-label={`${state.path.join(' › ')}${isActive ? ', active' : ''}`}
            aria-pressed={state.id === chosen}
            onFocus={() => onChoose(state.id)}
            onClick={() => onChoose(state.id)}
          >
            <rect x={x} y={y} width={width} height={height} rx="7" />
            <text class="name" x={x + width / 2} y={middle} font-size={fontSize}>
              {kind === 'closed' ? `${state.label} …` : state.label}
            </text>
          </g>
        );
      })}
      <g aria-hidden="true">
        {lines.map(({ from, to, kind, path }) => (
          <g key={`${from?.state.id} ${to.state.id}`} class={`edge ${kind}`}>
            <path d={path} marker-end={`url(#${arrow}${kind})`} />
            {from === undefined && <circle class="ring" cx={to.x - RING_DISTANCE} cy={to.middle} r="4" />}
          </g>
        ))}
        {rows.map((row) => (
          <Events key={row.state.id} outline={outline} row={row} />
        ))}
      </g>
    </svg>
  );
}

/** Writes beside a state the events that just led to it or can lead to it next, as many as there is room for. */
function Events({ outline: { lines, labelX, width }, row }: { readonly outline: Outline; readonly row: OutlineRow }) {
  const arriving = lines.filter(({ to, kind }) => to === row && kind !== 'other');
  const kind = arriving.at(-1)?.kind;
  const events = [...new Set(arriving.flatMap((line) => (line.kind === kind ? line.events : [])))];
  const text = events
    .map((_, dropped) => `${events.slice(0, events.length - dropped).join(', ')}${dropped > 0 ? ', …' : ''}`)
    .find((each) => (textWidth(each, 'event') * LABEL_SIZE) / styles.event.size <= width - labelX);
  if (text === undefined) return null;
  return (
    <text class={`events ${kind}`} x={labelX} y={row.middle} font-size={LABEL_SIZE}>
      {text}
    </text>
  );
}
