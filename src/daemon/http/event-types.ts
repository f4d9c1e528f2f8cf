import { ApiError } from '../../api/errors.ts';
import { eventTypes, heardBy, type EventType } from '../../api/events.ts';
import { isAllowed, requireRight } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';

/**
 * Returns the types that a client asks for. Without a choice it gets all that it may hear. Throws `ApiError` for a type
 * that does not exist or that the client may not hear.
 */
export function parseTypes(query: URLSearchParams, caller: Token | undefined): ReadonlySet<EventType> {
  const unknown = [...query.keys()].filter((key) => key !== 'types');
  const asked = query.has('types')
    ? query.getAll('types').join().split(',')
    : eventTypes.filter((type) => isAllowed(caller, heardBy[type]));
  const wrong = asked.filter((type) => !(eventTypes as readonly string[]).includes(type));
  if (unknown.length === 0 && wrong.length === 0) {
    const types = asked as readonly EventType[];
    for (const type of types) requireRight(caller, heardBy[type], `the event ${type}`);
    return new Set(types);
  }
  throw new ApiError(
    'invalid',
    'invalid_request',
    `types: expected some of ${eventTypes.join(', ')}, got ${[...unknown, ...wrong].join(', ')}`,
  );
}
