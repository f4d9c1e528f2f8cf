import { signal } from '@preact/signals';
import { localTime } from '../../../common/local-time.ts';
import { ago } from '../lib/time.ts';
import { virtualNowMs } from '../state/clock.ts';

const now = signal(Date.now());
setInterval(() => {
  if (!document.hidden) now.value = Date.now();
}, 10_000);

/** Shows how long ago a time was, with the exact time in the title. */
export function Ago({ timeMs }: { readonly timeMs: number }) {
  return (
    <time dateTime={new Date(timeMs).toISOString()} title={localTime(timeMs)}>
      {ago(timeMs, virtualNowMs.value ?? now.value)}
    </time>
  );
}
