import { useSignal } from '@preact/signals';
import type { ComponentChild } from 'preact';
import { useEffect, useId } from 'preact/hooks';
import { causesOf } from '../../../statechart/labels.ts';
import type { LaidOutChart, LaidOutLink, View } from '../../../statechart/laid-out.ts';
import type { Marks } from '../../../statechart/picture.ts';
import { arrowsAbout, statesAbout, type StoryLinks } from './story-links.ts';
import type { Hop } from './told.ts';

const TOOLTIP_WIDTH = 280;

const keyOf = ({ from, to }: LaidOutLink): string => `${from} > ${to}`;

/** Lets the arrows of a picture list their causes on hover and focus, and choose the sentence that describes them. */
export function useArrows(
  chart: LaidOutChart,
  views: readonly View[],
  { arrows, isQuiet }: Marks,
  path: readonly Hop[],
  story: StoryLinks | undefined,
): [marks: Marks, tooltip: ComponentChild] {
  const pointed = useSignal<{ readonly key: string; readonly left: number; readonly top: number } | undefined>(
    undefined,
  );
  const tooltipId = useId();
  const hide = (): void => void (pointed.value = undefined);
  useEffect(() => {
    const onKey = ({ key }: KeyboardEvent): void => void (key === 'Escape' && hide());
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);

  const { sentences = [], chosen = -1 } = story ?? {};
  const described = sentences.map(({ topics }) => views.flatMap((view) => arrowsAbout(topics, view, path)));
  const chosenArrows = new Set(described[chosen]);
  const withCauses = views.flatMap(({ links }) => links).filter(({ reasons }) => reasons.length > 1);
  const focusable = [...described.flat(), ...withCauses.filter((link) => !isQuiet || arrows?.has(link))];
  const tabStop = described[chosen]?.[0] ?? focusable[0];
  const explained = withCauses.find((link) => keyOf(link) === pointed.value?.key);
  const titleOf = (id: string): string =>
    chart.nodes.find((node) => node.id === id)?.title ?? (id.startsWith('any ') ? 'Any state' : 'Group of states');
  const nameOf = (link: LaidOutLink): string => `${titleOf(link.from)} → ${titleOf(link.to)}`;

  function arrowControl(link: LaidOutLink): object | undefined {
    if (!focusable.includes(link)) return undefined;
    const key = keyOf(link);
    const sentence = chosenArrows.has(link) ? chosen : described.findIndex((links) => links.includes(link));
    const show = ({ currentTarget }: { readonly currentTarget: Element }): void => {
      const label = currentTarget.querySelector('.plate')?.getBoundingClientRect();
      const outer = currentTarget.closest('.chart')?.getBoundingClientRect();
      if (!label || !outer) return;
      const left = Math.max(0, Math.min(label.left - outer.left, outer.width - TOOLTIP_WIDTH));
      pointed.value = { key, left, top: label.bottom - outer.top + 4 };
    };
    return {
      key,
      'data-arrow': key,
      role: sentence === -1 ? 'img' : 'button',
      tabindex: link === tabStop ? 0 : -1,
      'aria-label': `Transition: ${nameOf(link)}`,
      'aria-describedby': link === explained ? tooltipId : undefined,
      onMouseEnter: show,
      onFocus: show,
      onMouseLeave: hide,
      onBlur: hide,
      ...(sentence !== -1 && {
        'aria-pressed': sentence === chosen,
        onClick: () => story?.onToggle(sentence),
        onKeyDown(event: KeyboardEvent): void {
          if (event.key !== 'Enter' && event.key !== ' ') return;
          event.preventDefault();
          story?.onToggle(sentence);
        },
      }),
    };
  }

  const states = views.flatMap((view) => statesAbout(sentences[chosen]?.topics ?? [], view, path));
  const { left, top } = pointed.value ?? {};
  return [
    { arrowControl, chosenArrows, chosen: new Set(states) },
    explained && (
      <div
        id={tooltipId}
        class="meaning causes"
        role="tooltip"
        style={{ left: `${left}px`, top: `${top}px`, maxWidth: `${TOOLTIP_WIDTH}px` }}
      >
        <strong>{nameOf(explained)}</strong>
        <p class="muted">Possible causes:</p>
        <ul>
          {causesOf(explained.reasons).map((cause) => (
            <li key={cause}>{cause}</li>
          ))}
        </ul>
      </div>
    ),
  ];
}
