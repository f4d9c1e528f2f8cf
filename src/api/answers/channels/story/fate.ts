import { lifecycleOf } from '../../../../lightning/channels/lifecycle.ts';
import type { Scene } from './scene.ts';

/** The event's own words already give the reason for these failures. */
const TOLD_FAILURES: ReadonlySet<string> = new Set(['peer_error', 'force_close', 'funding_double_spent']);

/** Says how the entry changed the channel's fate, if it did. */
export function fateOf({ before, after }: Scene): string | undefined {
  const lifecycle = lifecycleOf(after.value);
  if (lifecycle === lifecycleOf(before.value)) return undefined;
  const { failure } = after.data;
  const isNews = failure !== undefined && failure.code !== before.data.failure?.code;
  const why = isNews && !TOLD_FAILURES.has(failure.code) ? ` (${failure.reason})` : '';
  switch (lifecycle) {
    case 'normal':
      return 'the channel is open';
    case 'failed':
      return failure?.code === 'force_close' ? 'the force close began' : `the channel failed${why}`;
    case 'fallenBehind':
      return 'this node has lost state';
    case 'closed':
      return 'the channel is closed';
    case 'abandoned':
      return `the channel is given up${why}`;
    default:
      return undefined;
  }
}
