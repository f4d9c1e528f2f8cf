import type { Gate } from '../../common/runtime/gate.ts';

/** These parts of a request are the same in each attempt. */
export interface WebhookMessage {
  /** The value of the header `webhook-id`. */
  readonly messageId: string;
  readonly body: string;
}

export interface WebhookTarget {
  readonly url: string;
  readonly secret: Uint8Array;
}

export interface AttemptResult {
  /** The HTTP status, if the receiver answered. */
  readonly status?: number;
  /** Says why the attempt failed. It is absent if the receiver acknowledged the message. */
  readonly error?: string;
  /** The receiver asked for this pause by `Retry-After`. */
  readonly retryAfterMs?: number;
}

/** Signs a message and posts it once. It never rejects, and has a time limit of its own. */
export type WebhookSender = (
  target: WebhookTarget,
  message: WebhookMessage,
  signal: AbortSignal,
) => Promise<AttemptResult>;

/** Holds each request until the node's commits are acknowledged. */
export const gatedSender =
  (send: WebhookSender, gate: Gate): WebhookSender =>
  (target, message, signal) =>
    gate.through(() => send(target, message, signal)).catch((error: Error) => ({ error: error.message }));
