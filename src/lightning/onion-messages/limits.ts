import type { Rate } from '../../common/runtime/rate-limiter.ts';

/**
 * Peers may make the node peel so many onions, counted in packets of 1,366 bytes: a large onion counts as 25. The rest
 * is dropped unread (BOLT 4, "The `onion_message` Message"). Node ids cost nothing, so peers without a channel share a
 * rate of their own, and cannot use up that of the others.
 */
export const INTAKE_RATES = {
  withChannel: { each: { burst: 500, perSecond: 50 }, all: { burst: 1_000, perSecond: 200 } },
  withoutChannel: { each: { burst: 100, perSecond: 10 }, all: { burst: 400, perSecond: 40 } },
} as const satisfies Record<string, Record<'each' | 'all', Rate>>;

/**
 * No onion message goes to a peer for which more bytes than this wait. So a slow peer holds little memory, the messages
 * of its channels wait behind little, and its queue never reaches the size that ends the connection.
 */
export const MAX_WAITING_BYTES = 256 * 1_024;

/** A path may lead from this node to itself so many times in a row. Such dummy hops hide where the path ends. */
export const MAX_DUMMY_HOPS = 4;

/** A way has at most so many nodes in between. */
export const MAX_HOPS = 16;

/**
 * The node works at this rate for answers with one type of content, since strangers choose their reply paths. The unit
 * is one hop of such a path, which takes about half a millisecond in a large onion.
 */
export const ANSWER_RATE: Rate = { burst: 1_000, perSecond: 200 };

/** The search for a way counts as so many hops. It takes some 20 ms in a graph of 50,000 channels. */
export const SEARCH_WORK = 50;

/** The node connects to others for the sake of a message at this rate. Strangers cause it too, by their reply paths. */
export const DIAL_RATE: Rate = { burst: 10, perSecond: 0.2 };

/** A connection that was made for a message ends so long after the last message that this node sent over it. */
export const LINGER_MS = 120_000;
