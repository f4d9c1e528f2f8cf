/** Moves the focus among the states of a drawing by the arrow keys, so that the Tab key stops at it only once. */
export function moveFocus(event: KeyboardEvent): void {
  const states = [...(event.currentTarget as Element).querySelectorAll<SVGGElement>('[data-id]')];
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
