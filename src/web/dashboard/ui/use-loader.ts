import { useLayoutEffect, useMemo } from 'preact/hooks';
import { onEvent, onReconnected } from '../api/events.ts';
import { Loader } from '../api/loader.ts';
import type { NodeEvent } from '../api/types.ts';

/**
 * Returns a loader for the data of `load`. It loads again for another `key`, after each event that `concerns` it, and
 * after a lost connection. Data that changes without an event is also loaded every `everyMs`, while the page is
 * seen. The loader ends with the component.
 */
export function useLoader<Data>(
  key: string,
  load: (abort: AbortSignal) => Promise<Data>,
  concerns: (event: NodeEvent, node: string | undefined) => boolean,
  everyMs?: number,
): Loader<Data> {
  const loader = useMemo(() => new Loader(load), [key]);
  // An ordinary effect runs after the next frame. An event before that would be missed, and the data be out of date.
  useLayoutEffect(() => {
    const unsubscribe = onEvent((event, node) => {
      if (concerns(event, node)) loader.invalidate();
    });
    const forget = onReconnected(() => loader.invalidate());
    const timer =
      everyMs === undefined ? undefined : setInterval(() => document.hidden || loader.invalidate(), everyMs);
    return () => {
      clearInterval(timer);
      unsubscribe();
      forget();
      loader.end();
    };
  }, [loader]);
  return loader;
}
