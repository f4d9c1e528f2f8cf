import type { Signal } from '@preact/signals';
import type { ComponentChildren, RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Point, Size } from '../../../statechart/laid-out.ts';
import { FONT_SIZE } from '../../../statechart/text.ts';

export const zoomed = (scale: number, factor: number): number => Math.min(3, Math.max(0.2, scale * factor));

/** Shows a picture that scrolls and can be dragged. The wheel zooms only with Ctrl, so that the page still scrolls. */
export function Viewport(props: {
  readonly frame: RefObject<HTMLDivElement | null>;
  readonly size: Size;
  readonly scale: Signal<number>;
  /** All but the height of letters is drawn at this share of `scale`. */
  readonly tightness: number;
  readonly label: string;
  readonly children: ComponentChildren;
}) {
  const {
    frame,
    size: { width, height },
    scale,
    tightness,
    label,
    children,
  } = props;
  const before = useRef(scale.value);
  /** This point of the frame stays where it is during a zoom. */
  const pivot = useRef<Point | undefined>(undefined);
  const dragged = useRef(0);
  useLayoutEffect(() => {
    const box = frame.current;
    if (box === null) return;
    const { x, y } = pivot.current ?? { x: box.clientWidth / 2, y: box.clientHeight / 2 };
    const factor = scale.value / before.current;
    box.scrollTo((box.scrollLeft + x) * factor - x, (box.scrollTop + y) * factor - y);
    [before.current, pivot.current] = [scale.value, undefined];
  }, [scale.value]);
  const onWheel = (event: WheelEvent): void => {
    if (frame.current === null || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    const { left, top } = frame.current.getBoundingClientRect();
    pivot.current = { x: event.clientX - left, y: event.clientY - top };
    scale.value = zoomed(scale.value, 2 ** (-event.deltaY / 300));
  };
  const onPointerMove = ({
    buttons,
    pointerType,
    pointerId,
    movementX,
    movementY,
    currentTarget,
  }: PointerEvent): void => {
    dragged.current = buttons === 1 && pointerType === 'mouse' ? dragged.current + Math.hypot(movementX, movementY) : 0;
    if (dragged.current < 5) return;
    // The capture keeps the end of a drag from being a click on a state.
    (currentTarget as Element).setPointerCapture(pointerId);
    frame.current?.scrollBy(-movementX, -movementY);
  };
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- what scrolls must be reachable by keyboard
    <div class="chart-scroll" ref={frame} role="group" aria-label={label} tabIndex={0}>
      <svg
        width={width * scale.value * tightness}
        height={height * scale.value * tightness}
        style={{ '--letters': `${Math.ceil((100 * FONT_SIZE) / tightness) / 100}px` }}
        viewBox={`0 0 ${width} ${height}`}
        {...{ onWheel, onPointerMove, onKeyDown: moveFocus }}
      >
        {children}
      </svg>
    </div>
  );
}

/** Scrolls the picture, but nothing around it, so that these elements are in view, or else the topmost of them. */
export function reveal(frame: HTMLElement | null, selector: string): void {
  const boxes = [...(frame?.querySelectorAll(selector) ?? [])].map((each) => each.getBoundingClientRect());
  const [first] = boxes.toSorted((a, b) => a.top - b.top);
  if (!frame || !first) return;
  const outer = frame.getBoundingClientRect();
  const shift = (start: 'left' | 'top', end: 'right' | 'bottom'): number =>
    Math.min(first[start] - outer[start] - 40, Math.max(0, ...boxes.map((box) => box[end] - outer[end] + 40)));
  frame.scrollBy(shift('left', 'right'), shift('top', 'bottom'));
}

/** Moves the focus among a drawing's states, or among its arrows, so that the Tab key stops only once at each kind. */
function moveFocus(event: KeyboardEvent): void {
  const kind = (event.target as Element).matches('[data-arrow]') ? '[data-arrow]' : '[data-id]';
  const states = [...(event.currentTarget as Element).querySelectorAll<SVGGElement>(kind)];
  const at = states.indexOf(event.target as SVGGElement);
  const steps: Readonly<Record<string, number>> = {
    ArrowDown: at + 1,
    ArrowRight: at + 1,
    ArrowUp: at - 1,
    ArrowLeft: at - 1,
    Home: 0,
    End: states.length - 1,
  };
  const to = steps[event.key];
  if (at < 0 || to === undefined) return;
  event.preventDefault();
  states[Math.max(0, Math.min(states.length - 1, to))]?.focus();
}
