import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo } from 'preact/hooks';
import { entryTitle } from '../../../../common/entry-title.ts';
import { localTime } from '../../../../common/local-time.ts';
import type { Aliases } from '../../../../features/audit/notes.ts';
import { stateTitle } from '../../../statechart/titles.ts';
import { Loader } from '../../api/loader.ts';
import type { Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { words } from '../../ui/badge.tsx';
import { Panel } from '../../ui/panel.tsx';
import type { JournalReader, Moments } from './moments.ts';
import { extentText, type Shown } from './shown.ts';
import type { Plot } from './summary/plot-layout.ts';
import { BalancePlot } from './summary/plot.tsx';

/** A playing journal shows each entry for this long, which is enough to skim its sentence. */
const PLAY_MS = 2_500;
/** These parts of a page use the arrow keys themselves. */
const USES_ARROWS = 'input, select, textarea, dialog, svg, .table, .chart-scroll';

/** Brings the slider and the picture below it into view, for a reader who chose an entry further down. */
export function focusSlider(): void {
  document.querySelector<HTMLElement>('.slider input')?.focus({ preventScroll: true });
  revealChart();
}

/** Scrolls to the chart's panel, unless the panel already begins in the top quarter of the window. */
export function revealChart(): void {
  const timeline = document.querySelector('.timeline');
  const { top = 0 } = timeline?.getBoundingClientRect() ?? {};
  if (top < 0 || top > innerHeight / 4) timeline?.scrollIntoView();
}

export interface TimelineProps {
  readonly moments: Moments;
  readonly shown: Shown | undefined;
  /** The slider works without its plot, which may come later. */
  readonly plot: Plot | undefined;
  /** The numbers of the first and the last entry. */
  readonly first: number;
  readonly last: number;
  /** The entry that was asked for. Undefined for the present. */
  readonly at: number | undefined;
  /** The text of the button that leaves the past. */
  readonly endName: string;
  readonly onMove: (sequence: number | undefined) => void;
}

/**
 * Shows the journal as a plot of the balances. Its slider and the arrow keys go back to any entry, and a button returns to the end. The
 * children stand between the picture and the list of entries.
 */
export function Timeline(
  props: TimelineProps & { readonly aliases: Aliases | undefined } & Readonly<
      Record<'summary' | 'views' | 'picture' | 'children', ComponentChildren>
    >,
) {
  const { moments, shown, plot, first, last, at, endName, onMove, aliases, summary, views, picture, children } = props;
  const { sequence: shownAt, timeMs } = moments.shown.value ?? {};
  const isPlaying = useSignal(false);
  const place = Math.min(at ?? last, last);
  // The next step must wait until the last one is shown.
  const isReady = at === undefined || shownAt === at;
  useEffect(() => {
    if (!isPlaying.value || !isReady) return undefined;
    const timer = setTimeout(() => {
      if (place >= last) isPlaying.value = false;
      else onMove(place + 1);
    }, PLAY_MS);
    return () => clearTimeout(timer);
  }, [isPlaying.value, place, last, isReady]);
  const play = (): void => {
    if (!isPlaying.value && (at === undefined || place >= last)) onMove(first);
    isPlaying.value = !isPlaying.value;
  };
  const stepTo = (sequence: number): void => {
    isPlaying.value = false;
    onMove(Math.max(first, Math.min(last, sequence)));
  };
  const back = (): void => stepTo(at === undefined ? last : place - 1);
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      const { key, altKey, ctrlKey, metaKey, shiftKey, target } = event;
      if (altKey || ctrlKey || metaKey || shiftKey || (target instanceof Element && target.closest(USES_ARROWS)))
        return;
      if (key === 'ArrowLeft') back();
      if (key === 'ArrowRight' && at !== undefined) stepTo(place + 1);
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  });
  const told = at === undefined ? 'now' : `entry ${place} of ${last}`;
  return (
    <>
      <div class="story-and-chart">
        {summary}
        <section class="panel statechart" aria-label="Statechart">
          <h2 class="hidden">Statechart</h2>
          <div class="timeline">
            {views}
            <div class="journal-steps">
              <button type="button" onClick={play} aria-label={isPlaying.value ? 'Pause' : 'Play the journal'}>
                {isPlaying.value ? '❚❚' : '▶'}
              </button>
              <button
                type="button"
                aria-label="One entry back"
                disabled={place === first}
                title="One entry back (←)"
                onClick={back}
              >
                ‹
              </button>
              <button
                type="button"
                aria-label="One entry on"
                title="One entry on (→)"
                disabled={at === undefined || place >= last}
                onClick={() => stepTo(place + 1)}
              >
                ›
              </button>
              <button
                type="button"
                class={at === undefined ? 'primary' : undefined}
                aria-pressed={at === undefined}
                onClick={() => {
                  isPlaying.value = false;
                  onMove(undefined);
                }}
              >
                {endName}
              </button>
            </div>
            <span class="muted">
              {at === undefined
                ? extentText(first, last)
                : `${told}${timeMs === undefined ? '' : `, ${localTime(timeMs)}`}`}
            </span>
            <BalancePlot {...{ plot, first, last, shown, aliases }}>
              <input
                type="range"
                min={first}
                max={last}
                step={1}
                value={place}
                aria-label="Entry of the journal"
                aria-valuetext={told}
                onInput={({ currentTarget }) => stepTo(Number(currentTarget.value))}
              />
            </BalancePlot>
          </div>
          {picture}
        </section>
      </div>
      {children}
      <Panel title="Journal" class="entries">
        <Around reader={moments.reader} first={first} last={last} at={at} onMove={stepTo} />
      </Panel>
    </>
  );
}

type JournalEntry = Output<'journal'>['entries'][number];

/** The entries around the shown one are in pages of this size, so that the list does not move with every step. */
const PAGE = 12;

function Around(props: {
  readonly reader: JournalReader;
  readonly first: number;
  readonly last: number;
  readonly at: number | undefined;
  readonly onMove: (sequence: number) => void;
}) {
  const { reader, first, last, at, onMove } = props;
  const from = Math.max(first, at === undefined ? last - PAGE + 1 : Math.floor(at / PAGE) * PAGE);
  const earlier = useSignal<readonly JournalEntry[]>([]);
  const loader = useMemo(() => new Loader((abort) => reader.journal(from, PAGE, abort)), [reader, from]);
  useEffect(() => () => loader.end(), [loader]);
  const entries = loader.data.value?.entries ?? earlier.value;
  useEffect(() => {
    earlier.value = entries;
  }, [entries]);
  return (
    <ol class="around" aria-label="Entries of the journal">
      {entries
        .filter(({ sequence }) => sequence <= last)
        .map((entry) => (
          <li key={entry.sequence}>
            <button
              type="button"
              class="quiet"
              aria-current={entry.sequence === at ? 'step' : undefined}
              onClick={() => onMove(entry.sequence)}
            >
              <span class="muted">{entry.sequence}</span> <strong>{harmless(words(entryTitle(entry)), 100)}</strong>{' '}
              <span class="muted">{changesOf(entry)}</span>
            </button>
          </li>
        ))}
    </ol>
  );
}

function changesOf({ transitions, htlcs }: JournalEntry): string {
  const regions = Object.keys(transitions).map((region) => stateTitle(`channel.${region}`));
  const changed = Object.keys(htlcs).map((htlc) => `HTLC ${htlc}`);
  return [...regions, ...changed].join(', ');
}
