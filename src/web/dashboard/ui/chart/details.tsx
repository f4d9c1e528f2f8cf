import { useEffect, useRef } from 'preact/hooks';
import type { Box, LaidOutState } from '../../../statechart/laid-out.ts';
import { ChartSvg, type ChartSvgProps } from './chart-svg.tsx';

/** Shows a region with all its guards and actions. It is too large for a screen, so it scrolls to the state `place`. */
export function Details({ place, ...drawing }: ChartSvgProps & { readonly place: LaidOutState }) {
  const { region, scale, label } = drawing;
  const scroller = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (scroller.current !== null && place !== region)
      reveal(scroller.current, { ...place, x: place.x - region.x, y: place.y - region.y }, scale);
  }, [place, region, scale]);
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- what scrolls must be reachable by keyboard
    <div class="chart-scroll" ref={scroller} role="group" aria-label={`${label}, drawn`} tabIndex={0}>
      <ChartSvg {...drawing} />
    </div>
  );
}

/** Scrolls the chart, but nothing around it, to a state that is not in view. */
function reveal(scroller: HTMLElement, { x, y, width, height }: Box, scale: number): void {
  const { scrollLeft, scrollTop, clientWidth, clientHeight } = scroller;
  const [left, top, right, bottom] = [x * scale, y * scale, (x + width) * scale, (y + height) * scale];
  const isSeen =
    left >= scrollLeft && right <= scrollLeft + clientWidth && top >= scrollTop && bottom <= scrollTop + clientHeight;
  if (!isSeen)
    scroller.scrollTo((left + right - clientWidth) / 2, Math.min(top - 16, (top + bottom - clientHeight) / 2));
}
