import type { Signal } from '@preact/signals';

/** Goes through a long list, page by page. By default the newest entries come first. */
export function Pager(props: {
  readonly offset: Signal<number>;
  readonly size: number;
  readonly total: number;
  /** The texts of the buttons. */
  readonly back?: string;
  readonly on?: string;
}) {
  const { offset, size, total, back = 'Newer', on = 'Older' } = props;
  if (total <= size) return null;
  const from = offset.value + 1;
  return (
    <nav class="pager" aria-label="Pages">
      <button
        type="button"
        disabled={offset.value === 0}
        onClick={() => (offset.value = Math.max(0, offset.value - size))}
      >
        {back}
      </button>
      <span class="muted">
        {from}–{Math.min(total, offset.value + size)} of {total}
      </span>
      <button type="button" disabled={offset.value + size >= total} onClick={() => (offset.value += size)}>
        {on}
      </button>
    </nav>
  );
}
