/** Limits what the clients of lnd's API can make the node hold. */

/** A request may have this many bytes, which is enough for a route query that excludes 2,000 pairs of nodes. */
export const MAX_REQUEST_BYTES = 262_144;

/** Each token may have this many calls and streams open, so that one client cannot lock out the others. */
export const MAX_CALLS = { fullAccess: 4_096, restricted: 1_024, withoutMacaroon: 64 } as const;

/**
 * A stream of `SendPayment` reads no further request while it has this many payments open, as in lnd. The streams of a
 * restricted token count together, but each may have one.
 */
export const MAX_PAYMENTS_OF_STREAM = 2_000;

export const MAX_CONNECTIONS = 1_024;

/** A gRPC connection may cancel calls faster than the node can start them. */
export const CANCELS = { burst: 100_000, perSecond: 20_000 } as const;

/** A gRPC connection is dropped if it makes calls faster than this before it has shown a macaroon. */
export const CALLS_WITHOUT_MACAROON = { burst: 1_000, perSecond: 33 } as const;

/** These are lnd's defaults. A client that sends nothing for `waitMs` after a ping is dropped. */
export const PINGS = {
  grpc: { intervalMs: 60_000, waitMs: 20_000 },
  webSocket: { intervalMs: 30_000, waitMs: 5_000 },
} as const;

/** A stream fails if this many events wait for its client. */
export const MAX_WAITING_EVENTS = 10_000;

/** A response is written in chunks of this size, each only when the client has room for it. */
export const CHUNK_BYTES = 65_536;

/** While this many bytes of responses wait for their clients, a further response of more than one chunk is refused. */
export const MAX_UNSENT_BYTES = 64 * 1_048_576;

/** A call is dropped if its client has taken nothing of a waiting response for this long. */
export const STALL_MS = 60_000;
