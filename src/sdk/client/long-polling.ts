/** What the loops that poll a node for events or for a hook's requests have in common. */
import { ApiError } from '../../api/errors.ts';

/** Proxies often end a request that is silent for 30 or 60 seconds. */
export const WAIT_SECONDS = 25;
export const RETRY_MS = 1_000;

/** A proxy before a node that restarts answers with a page of its own, which counts as `bad_answer`. */
export const isPassingError = (error: unknown): boolean =>
  error instanceof ApiError && error.kind === 'unavailable' && error.code !== 'untrusted';
