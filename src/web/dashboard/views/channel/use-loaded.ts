import { useEffect, useMemo, useRef } from 'preact/hooks';
import { Loader } from '../../api/loader.ts';

/** Loads again when `key` changes, one load at a time. The old data stays meanwhile, so that nothing jumps. */
export function useLoaded<Data>(load: (abort: AbortSignal) => Promise<Data>, key = ''): Loader<Data> {
  const latest = useRef(load);
  latest.current = load;
  const asked = useRef(key);
  const loader = useMemo(() => new Loader((abort) => latest.current(abort)), []);
  useEffect(() => () => loader.end(), [loader]);
  useEffect(() => {
    if (asked.current !== key) loader.invalidate();
    asked.current = key;
  }, [key]);
  return loader;
}
