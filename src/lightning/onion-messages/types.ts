import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';

export type Destination = NodeId | BlindedPath;

/** A message has one record for its final node, with a type of 64 or more. */
export type Content = RawRecord;

/** A path id names the kind by its place in this list. Paths that were given out stay valid only if kinds are appended. */
export const PURPOSE_KINDS = ['answer', 'offer', 'refund', 'address', 'mail'] as const;

/** This node made a path to itself for this purpose. Each message that comes over the path brings the purpose back. */
export interface Purpose {
  readonly kind: (typeof PURPOSE_KINDS)[number];
  readonly data: Uint8Array;
}

export interface SendOptions {
  /** Whether the message takes a detour, so that there are nodes in between (default: the shortest way). */
  readonly hide?: boolean;
  /** Whether the message stays unsent if no node lies in between (default: no). */
  readonly mustHide?: boolean;
  /** Whether the node connects to the destination or introduction node if it finds no way there (default: yes). */
  readonly mayConnect?: boolean;
  /**
   * The message answers one that had this `hiddenBehind`. It then goes only where any other node could send it too:
   * whoever chose the reply path must not learn from its arrival who answers.
   */
  readonly hiddenBehind?: NodeId | undefined;
  /** The message answers one that had this `broughtBy`. */
  readonly broughtBy?: NodeId | undefined;
  /** Hears of work before it is done, in the unit of `ANSWER_RATE`, and throws `OnionMessageError` to refuse it. */
  readonly spend?: (work: number) => void;
}

/** A message left like this. Nothing says that it arrived. */
export interface Sent {
  /** These nodes lie between this node and the destination or introduction node. */
  readonly hops: readonly NodeId[];
  /** Whether this node connected to the destination or introduction node, which therefore sees who sends. */
  readonly connected: boolean;
}

export interface Received {
  readonly content: Content;
  /** The purpose of the path that the message came over. It is undefined for a message to the plain node id. */
  readonly purpose: Purpose | undefined;
  readonly replyPath: BlindedPath | undefined;
  /**
   * The peer that brought the message, if it came over a path that hides this node. Anybody may bring one over a path
   * that begins at this node, so the field then names this node.
   */
  readonly hiddenBehind?: NodeId | undefined;
  /** The peer that brought the message, if it came over no such path. That peer chose the connection, not this node. */
  readonly broughtBy?: NodeId | undefined;
}
