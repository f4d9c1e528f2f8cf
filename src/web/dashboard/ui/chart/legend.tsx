import type { ComponentChildren } from 'preact';

const box = (kind: string) => (
  <g class={`state leaf ${kind}`}>
    <rect x="2" y="2" width="30" height="12" rx="4" />
  </g>
);

const line = (kind: string, hasRing = false) => (
  <g class={`edge ${kind}`}>
    <path d="M2 8H26" />
    <polygon class={`arrow ${kind}`} points="25,3.5 34,8 25,12.5" />
    {hasRing && <circle class="ring" cx="6" cy="8" r="4" />}
  </g>
);

/** Says what the marks of a drawing mean. It leaves out those that the drawing cannot have. */
export function Legend(props: { readonly hasValue: boolean; readonly hasStep: boolean; readonly isDetailed: boolean }) {
  const { hasValue, hasStep, isDetailed } = props;
  const marks: readonly (readonly [isShown: boolean, mark: ComponentChildren, meaning: string])[] = [
    [hasValue, box('active'), 'the present state'],
    [true, box('final'), 'a state in which its part is done'],
    [hasStep, line('taken'), 'the transition just taken'],
    [true, line('next'), `a way out of the ${hasValue ? 'present or ' : ''}chosen state`],
    [true, line('other'), 'another transition'],
    [true, line('other', true), 'a transition from the states around'],
    [
      !isDetailed,
      <text x="10" y="10" font-size="16">
        …
      </text>,
      'has states inside: choose it to see them',
    ],
    [isDetailed, box('elsewhere'), 'a state that is drawn elsewhere'],
  ];
  return (
    <div class="chart-legend">
      <ul aria-label="Legend">
        {marks.map(
          ([isShown, mark, meaning]) =>
            isShown && (
              <li key={meaning}>
                <svg width="36" height="16" aria-hidden="true">
                  {mark}
                </svg>
                {meaning}
              </li>
            ),
        )}
      </ul>
      <p>
        {isDetailed
          ? 'A line reads: event [condition] / actions.'
          : 'Beside a state stands the event that leads to it.'}{' '}
        “always” needs no event, only its condition.
      </p>
    </div>
  );
}
