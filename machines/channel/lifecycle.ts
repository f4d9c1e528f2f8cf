/** Reads from a channel's state where it stands in its life. Stored channels and moments of a journal need that too. */
import type { ChannelSnapshot, ChannelStateValue } from './channel.ts';
import type { ChannelData } from './data.ts';
import { formatRulesOf } from './opening/channel-type.ts';
import { isImmature } from './opening/maturity.ts';

type UnionToIntersection<U> = (U extends unknown ? (value: U) => void : never) extends (value: infer I) => void
  ? I
  : never;

/** The top states of the chart's lifecycle, without the states inside them. */
export type Lifecycle =
  | keyof UnionToIntersection<Exclude<ChannelStateValue['lifecycle'], string>>
  | Extract<ChannelStateValue['lifecycle'], string>;

/** Returns the top state of the lifecycle, such as `opening` or `normal`. */
export const lifecycleOf = ({ lifecycle }: Pick<ChannelStateValue, 'lifecycle'>): Lifecycle =>
  (typeof lifecycle === 'string' ? lifecycle : Object.keys(lifecycle)[0]) as Lifecycle;

/** Each state lists its groups, so the compiler asks where a new state belongs. The functions below define the groups. */
const GROUPS = {
  opening: ['pendingOpen', 'beforeClose'],
  confirming: ['pendingOpen', 'beforeClose', 'open', 'forceable', 'commitments'],
  normal: ['beforeClose', 'open', 'updates', 'forceable', 'commitments'],
  shuttingDown: ['ending', 'cooperative', 'updates', 'forceable', 'commitments'],
  negotiatingClose: ['ending', 'cooperative', 'forceable', 'commitments'],
  signingClose: ['ending', 'cooperative', 'forceable', 'commitments'],
  failed: ['ending', 'onChain', 'commitments'],
  fallenBehind: ['ending', 'commitments'],
  closing: ['ending', 'onChain', 'closingTransaction', 'commitments'],
  closed: ['ended', 'closingTransaction'],
  abandoned: ['ended'],
} as const satisfies Record<Lifecycle, readonly string[]>;

function group(name: (typeof GROUPS)[Lifecycle][number]): (state: Lifecycle) => boolean {
  const members = Object.entries<readonly string[]>(GROUPS).filter(([, groups]) => groups.includes(name));
  const states = new Set(members.map(([state]) => state));
  return (state) => states.has(state);
}

/** The channel is in use, or on its way there. Every other state is in `isEnding` or in `hasEnded`. */
export const isBeforeClose = group('beforeClose');
/** The channel is being closed or must be closed, by whatever means, and that is not final yet. */
export const isEnding = group('ending');
/** Nothing more happens to the channel. */
export const hasEnded = group('ended');
/** The channel is on its way to its first use. */
export const isPendingOpen = group('pendingOpen');
/** The funding is signed, and no close has begun. The funding may still wait for its confirmations. */
export const isOpen = group('open');
/** HTLCs can still be removed by messages. The chart's guard of this name has the same states. */
export const takesUpdates = group('updates');
/** A cooperative close has begun, and its transaction is not signed yet. */
export const isClosingCooperatively = group('cooperative');
/** The channel can still be ended by our commitment, and also by a cooperative close. */
export const isForceable = group('forceable');
/** A transaction that ends the channel waits for a block, or its outputs wait to be resolved. */
export const isEndingOnChain = group('onChain');
/** The funding is spent, or both sides have signed a cooperative close that spends it. */
export const hasClosingTransaction = group('closingTransaction');
/** The peer has a signed commitment, and the channel has not ended. */
export const hasCommitments = group('commitments');

/**
 * Tells whether this node counts on the funding: a block holds it and a commitment can spend it, or the channel is
 * zero-conf and nothing speaks against it.
 */
export const isFunded = ({ data: { confirmation }, value }: Pick<ChannelSnapshot, 'data' | 'value'>): boolean =>
  confirmation === undefined ? value.announcement === 'trusted' : !isImmature(confirmation);

/**
 * Tells whether a reorg has confirmed a funding on which this node has no valid commitment, and the peer has not closed
 * the channel yet.
 */
export const dependsOnPeer = ({ otherOpenings, localSignatures, fundingSpend }: ChannelData): boolean =>
  otherOpenings !== undefined && localSignatures === undefined && fundingSpend === undefined;

type ClosingState = UnionToIntersection<Exclude<ChannelStateValue['lifecycle'], string>>['closing'];

/** Returns the state inside `closing`, which says what kind of transaction closes the channel. */
export const closingStateOf = ({ lifecycle }: ChannelStateValue): ClosingState =>
  typeof lifecycle === 'object' && 'closing' in lifecycle ? lifecycle.closing : undefined;

/**
 * Tells whether our commitment waits for a block. It also waits where a reorg took out the peer's commitment, which may
 * not come back before the deadlines of its HTLCs. A revoked one without a fee does not come back by itself at all.
 *
 * This is false until the funding transaction is confirmed. That may not exist, so a commitment that spends it is worth
 * no fee.
 */
export function awaitsCommitment({ data, value }: Pick<ChannelSnapshot, 'data' | 'value'>): boolean {
  const ending = closingStateOf(value);
  const mayBeOurs =
    value.lifecycle === 'failed' ||
    ending === 'local' ||
    (typeof ending === 'object' && 'remote' in ending) ||
    (ending === 'revoked' && !formatRulesOf(data).hasFeerate);
  const isUnspent = data.fundingSpend === undefined && data.foundSplices === undefined;
  return mayBeOurs && data.confirmation !== undefined && isUnspent && data.localSignatures !== undefined;
}

/** A channel that fails with one of these codes broadcasts no commitment. */
const PASSIVE_FAILURES: ReadonlySet<string> = new Set(['funding_spent', 'fallen_behind', 'data_lost']);

/** Tells whether the channel has failed so that this node broadcast its commitment. Another may have confirmed. */
export const hasForceClosed = ({ failure, localSignatures }: ChannelData): boolean =>
  failure !== undefined && localSignatures !== undefined && !PASSIVE_FAILURES.has(failure.code);

/**
 * The chart takes any old commitment in a block for the peer's. If none of its outputs but an anchor is there for this
 * node to take, it is one that this node had revoked itself.
 */
export const isOwnRevoked = ({ ending, outputs }: ChannelData): boolean =>
  ending?.perCommitmentSecret !== undefined && outputs.every(({ kind }) => kind === 'anchor' || kind === 'no_output');

/** Tells whether this node decided to force close, and a block holds a valid commitment of the peer in place of ours. */
export const hasLostRace = (data: ChannelData): boolean =>
  hasForceClosed(data) &&
  data.failure?.by === 'local' &&
  data.fundingSpend !== undefined &&
  data.ending?.owner === 'remote' &&
  data.ending.perCommitmentSecret === undefined;
