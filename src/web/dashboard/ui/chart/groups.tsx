import type { LaidOutChart } from '../../../statechart/laid-out.ts';

/** Draws the tinted frames around states that share transitions, and the rings at which those transitions begin. */
export function Groups({ chart: { groups, edges } }: { readonly chart: LaidOutChart }) {
  return (
    <g aria-hidden="true">
      {groups.map((box, index) => (
        <rect
          key={index}
          {...box}
          rx="14"
          fill="currentColor"
          fill-opacity="0.05"
          stroke="currentColor"
          stroke-opacity="0.3"
        />
      ))}
      {edges
        .filter(({ isFromGroup }) => isFromGroup)
        .map(({ id, points: [start] }) => (
          <circle key={id} class="ring" cx={start?.x} cy={start?.y} r="4" />
        ))}
    </g>
  );
}
