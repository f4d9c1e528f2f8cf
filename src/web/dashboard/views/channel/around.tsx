import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { useEffect } from 'preact/hooks';
import { entryTitle } from '../../../../common/entry-title.ts';
import { Loader } from '../../api/loader.ts';
import type { Output } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { words } from '../../ui/badge.tsx';
import type { JournalReader } from './moments.ts';

type JournalEntry = Output<'journal'>['entries'][number];

/** The entries around the shown one are in pages of this size, so that the list does not move with every step. */
const PAGE = 12;

export function Around(props: {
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
  const regions = Object.keys(transitions).map((region) => words(region));
  const changed = Object.keys(htlcs).map((htlc) => `HTLC ${htlc}`);
  return [...regions, ...changed].join(', ');
}
