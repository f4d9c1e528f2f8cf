import { useMemo } from 'preact/hooks';
import { formatWholeSat, msatOf } from '../../../../../common/short-amounts.ts';
import { layoutOf, NARROW, OWNERS, type Flow } from './flow-layout.ts';
import { useWidth } from './use-width.ts';

/** Draws a channel's money from its funding to its owners. The widths of the bands are amounts. */
export function FlowPicture({ flow }: { readonly flow: Flow }) {
  const [frame, width] = useWidth();
  const { height, shapes, labels } = useMemo(() => layoutOf(flow, width), [flow, width]);
  const owners = flow.shares.map(
    ({ party, amountMsat }) => `${OWNERS[party]}: ${formatWholeSat(msatOf(amountMsat))} sat`,
  );
  return (
    <div ref={frame} class={`money-flow ${width < NARROW ? 'narrow' : ''}`}>
      {width > 0 && (
        <svg viewBox={`0 0 ${width} ${height}`} role="img" aria-label={`Where the money went. ${owners.join('. ')}.`}>
          {shapes.map((shape, place) => (
            <path key={place} d={shape.path} class={shape.class} />
          ))}
          {labels.map(({ text, ...label }, place) => (
            <text key={place} {...label}>
              {text}
            </text>
          ))}
        </svg>
      )}
    </div>
  );
}
