import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { StreamStore } from '../../../lightning/streams/stream-store.ts';
import type { Stream } from '../../../lightning/streams/stream.ts';
import { ApiError } from '../../errors.ts';
import { onlyCandidate } from '../refs/candidates.ts';

export interface StreamRows {
  readonly streamStore: Pick<StreamStore, 'live' | 'ended' | 'search'>;
}

const MAX_MATCHES = 20;

/**
 * Finds the channel that a person means by the first digits of its outpoint. Throws `ApiError`, which names no channel
 * that `isVisible` rejects.
 */
export function findStream<Role extends Stream['role']>(
  { streamStore }: StreamRows,
  roles: Role | readonly Role[],
  beginning: string,
  isVisible: (stream: Stream) => boolean = () => true,
): Extract<Stream, { role: Role }> {
  const matches = [roles].flat().flatMap((role) => streamStore.search(role as Role, beginning, MAX_MATCHES));
  const visible = matches.filter(isVisible);
  const found = onlyCandidate(
    'stream',
    beginning,
    (visible.length > 0 ? visible : matches.slice(0, 1)).map((stream) => ({
      id: outpointKey(stream.terms.outpoint),
      label: stream.role === 'payer' ? stream.payee : stream.shop,
      value: stream as Extract<Stream, { role: Role }>,
    })),
  );
  if (found !== undefined) return found;
  throw new ApiError(
    'notFound',
    'stream_not_found',
    `no stream channel as ${[roles].flat().join(' or ')} begins with ${beginning}`,
    {
      hint: 'see `runnel streams`',
    },
  );
}
