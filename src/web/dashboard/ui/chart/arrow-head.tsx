/** Defines the head of an arrow. Its size does not grow with the width of the line. */
export function ArrowHead({
  id,
  kind,
  size = 8,
}: {
  readonly id: string;
  readonly kind: string;
  readonly size?: number;
}) {
  return (
    <marker
      id={id}
      viewBox="0 0 8 8"
      refX="7"
      refY="4"
      markerUnits="userSpaceOnUse"
      markerWidth={size}
      markerHeight={size}
      orient="auto-start-reverse"
    >
      <path class={`arrow ${kind}`} d="M0 0.5 8 4 0 7.5z" />
    </marker>
  );
}
