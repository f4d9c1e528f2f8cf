import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { sumOf } from '../../../../../../protocols/units.ts';
import { formatMsat } from '../../../../../common/amounts.ts';
import { msatOf } from '../../../../../common/short-amounts.ts';
import type { Aliases } from '../../../../../features/audit/notes.ts';
import { withAliases } from '../../../../../features/audit/story/aliases.ts';
import { Sat } from '../../../ui/amount.tsx';
import type { Shown } from '../shown.ts';
import { NARROW } from './flow-layout.ts';
import { AREA, plotLayoutOf, ROW, type Plot } from './plot-layout.ts';
import { useWidth } from './use-width.ts';

const SYMBOLS: Readonly<Record<Plot['marks'][number]['kind'], string>> = {
  splice: 'M0-5 5 0 0 5-5 0Z',
  failure: 'M-4-4 4 4M4-4-4 4',
  close: 'M-4-4H4V4H-4Z',
  output: 'M-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0',
};

/** Draws the balances over the journal as the track of its slider, which is the child. */
export function BalancePlot(props: {
  readonly plot: Plot | undefined;
  readonly first: number;
  readonly last: number;
  readonly shown: Shown | undefined;
  readonly aliases: Aliases | undefined;
  readonly children: ComponentChildren;
}) {
  const { plot, first, last, shown, aliases, children } = props;
  const [frame, width] = useWidth();
  const numRows = width < NARROW ? 3 : 2;
  const height = numRows * ROW + AREA;
  const layout = useMemo(() => {
    const marks = plot?.marks.map((mark) => ({ ...mark, label: withAliases(mark.label, aliases) })) ?? [];
    return plot && plotLayoutOf({ ...plot, marks }, first, last, width, numRows);
  }, [plot, aliases, first, last, width]);
  // The same elements are not drawn again while the slider moves.
  const picture = useMemo(() => {
    if (layout === undefined || width === 0) return null;
    const { areas, bounds, marks } = layout;
    const named = marks.flatMap(({ side, label, sequence }) => (side ? ` Entry ${sequence}: ${label}.` : []));
    return (
      <svg viewBox={`0 0 ${width} ${height}`} role="img" aria-label={`Balances over time.${named.join('')}`}>
        {areas.map(({ party, path }) => (
          <path key={party} d={path} class={`area ${party}`} />
        ))}
        {bounds.map(({ y }) => (
          <line key={y} class="bound" x2={width} y1={y} y2={y} />
        ))}
        {marks.map(({ x, y, kind, label, sequence }, place) => (
          <g key={place} class={`mark ${kind}`} transform={`translate(${x} ${y})`}>
            <title>{`Entry ${sequence}: ${label}`}</title>
            <line y2={height - y} />
            <path d={SYMBOLS[kind]} />
          </g>
        ))}
        {marks.map(
          ({ x, y, side, label }, place) =>
            side && (
              <text key={place} x={x + (side === 'start' ? 9 : -9)} y={y + 4} text-anchor={side}>
                {label}
              </text>
            ),
        )}
      </svg>
    );
  }, [layout]);
  return (
    <div class="slider">
      <div class="plot-bounds">
        <p class="muted">{aliases?.node === undefined ? 'Our balance' : `${aliases.node}'s balance`}</p>
        {layout?.bounds.map(({ amountMsat, y }) => (
          <span key={y} style={{ top: `${y}px` }}>
            {formatMsat(amountMsat)}
          </span>
        ))}
      </div>
      <div ref={frame} class="balance-plot" style={{ height: `${height}px` }}>
        {picture}
        {children}
      </div>
      <Legend shown={shown} aliases={aliases} />
    </div>
  );
}

/** Names the areas from the bottom up. Once the channel has ended, the flow has the amounts. */
function Legend({ shown, aliases }: { readonly shown: Shown | undefined; readonly aliases: Aliases | undefined }) {
  const hasBalances = shown !== undefined && !['closing', 'closed', 'abandoned', 'fallenBehind'].includes(shown.state);
  const items = [
    ['node', 'this node', msatOf(shown?.localMsat)],
    ['undecided', 'in flight', sumOf(shown?.htlcs.map(({ amountMsat }) => msatOf(amountMsat)) ?? [])],
    ['peer', 'the peer', msatOf(shown?.remoteMsat)],
  ] as const;
  return (
    <p class="plot-legend">
      {items.map(([party, name, amountMsat]) => (
        <span key={party} class={party}>
          {withAliases(name, aliases)} {hasBalances && <Sat msat={amountMsat} />}
        </span>
      ))}
    </p>
  );
}
