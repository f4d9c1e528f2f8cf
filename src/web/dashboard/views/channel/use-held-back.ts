import { useEffect, useRef, useState } from 'preact/hooks';

const LONGEST_MS = 1_000;

/** Returns the previous value until what belongs to the new one is ready, but for a second at most. */
export function useHeldBack<Value>(value: Value, isReady: boolean): Value {
  const shown = useRef(value);
  const [isOverdue, setOverdue] = useState(false);
  if (isReady || isOverdue) shown.current = value;
  useEffect(() => {
    if (isReady) return setOverdue(false);
    const timer = setTimeout(() => setOverdue(true), LONGEST_MS);
    return () => clearTimeout(timer);
  }, [isReady]);
  return shown.current;
}
