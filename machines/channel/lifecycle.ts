/**
 * Classifies a channel's lifecycle state. The functions take plain data, so they also work on stored channels and
 * replayed journals.
 */
import type { ChannelSnapshot, ChannelStateValue } from './channel.ts';
import type { ChannelData } from './data.ts';
import { formatRulesOf } from './opening/channel-type.ts';
import { isImmature } from './opening/maturity.ts';

type UnionToIntersection<U> = (U extends unknown ? (value: U) => void : never) extends (value: infer I) => void
  ? I
  : never;

/** The top-level states of the statechart's `lifecycle` region, without their substates. */
export type Lifecycle =
  | keyof UnionToIntersection<Exclude<ChannelStateValue['lifecycle'], string>>
  | Extract<ChannelStateValue['lifecycle'], string>;

/** Returns the top-level lifecycle state, such as `opening` or `normal`. */
export const lifecycleOf = ({ lifecycle }: Pick<ChannelStateValue, 'lifecycle'>): Lifecycle =>
  (typeof lifecycle === 'string' ? lifecycle : Object.keys(lifecycle)[0]) as Lifecycle;

/**
 * Maps each lifecycle state to the groups that it belongs to. Each group has a documented predicate below: for example,
 * `isPendingOpen` tests for the group `pendingOpen`. The table is keyed by state so that the compiler requires an entry
 * for any new state.
 */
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

/** The channel is opening or open. Every other state satisfies `isPendingClose` or `hasEnded`. */
export const isBeforeClose = group('beforeClose');
/** The channel is closing or must be closed, cooperatively or by force, and is not fully resolved yet. */
export const isPendingClose = group('ending');
/** The channel is fully closed or abandoned. */
export const hasEnded = group('ended');
/** The channel is being opened and is not usable yet. */
export const isPendingOpen = group('pendingOpen');
/** The first commitment is signed, and no close has begun. The funding transaction may still be unconfirmed. */
export const isOpen = group('open');
/** HTLCs can still be fulfilled or failed off chain. Matches the same states as the statechart guard `takesUpdates`. */
export const takesUpdates = group('updates');
/** A cooperative close has begun, and its transaction is not signed yet. */
export const isClosingCooperatively = group('cooperative');
/** The channel is in a state that allows both a force close and a cooperative close. */
export const isForceable = group('forceable');
/**
 * The channel is being resolved on chain: the closing transaction is either unconfirmed or still has unresolved
 * outputs.
 */
export const isResolvingOnChain = group('onChain');
/** The funding output is spent, or both sides have signed a cooperative close that spends it. */
export const hasClosingTransaction = group('closingTransaction');
/** The peer has a signed commitment, and the channel is not fully closed. */
export const hasCommitments = group('commitments');

/**
 * Returns whether we can rely on the funding output. We can in either of these cases:
 * - The output is confirmed, and is not an immature coinbase output.
 * - The channel is zero-conf, and its unconfirmed funding transaction has not been reported missing from the mempool.
 */
export const isFunded = ({ data: { confirmation }, value }: Pick<ChannelSnapshot, 'data' | 'value'>): boolean =>
  confirmation === undefined ? value.announcement === 'trusted' : !isImmature(confirmation);

/**
 * Returns whether we cannot force close, and must wait for the peer to close the channel. This happens when a reorg
 * replaces the funding transaction with a different RBF attempt, and we have no valid commitment for that attempt.
 */
export const dependsOnPeer = ({ otherOpenings, localSignatures, fundingSpend }: ChannelData): boolean =>
  otherOpenings !== undefined && localSignatures === undefined && fundingSpend === undefined;

type ClosingState = UnionToIntersection<Exclude<ChannelStateValue['lifecycle'], string>>['closing'];

/** Returns the substate of `closing`. The substate tells what kind of transaction closes the channel. */
export const closingStateOf = ({ lifecycle }: ChannelStateValue): ClosingState =>
  typeof lifecycle === 'object' && 'closing' in lifecycle ? lifecycle.closing : undefined;

/**
 * Returns whether we are trying to get our own commitment confirmed. We do so in these cases:
 * - We force closed the channel.
 * - A reorg removed the peer's commitment. We cannot rely on that commitment to confirm again before its HTLCs expire.
 * - A reorg removed a revoked zero-fee commitment. That commitment pays no fee, so it will never confirm again by
 *   itself.
 * - A reorg removed any other revoked commitment, and HTLCs are in flight. Its fee may be too low for their deadlines.
 *
 * The result is false while the funding transaction is unconfirmed. An unconfirmed funding transaction might not even
 * exist, and then fee-bumping our commitment would be pointless.
 */
export function awaitsCommitment({ data, value }: Pick<ChannelSnapshot, 'data' | 'value'>, hasHtlcs: boolean): boolean {
  const ending = closingStateOf(value);
  const mayBeOurs =
    value.lifecycle === 'failed' ||
    ending === 'local' ||
    (typeof ending === 'object' && 'remote' in ending) ||
    (ending === 'revoked' && (hasHtlcs || !formatRulesOf(data).hasFeerate));
  const isUnspent = data.fundingSpend === undefined && data.foundSplices === undefined;
  return mayBeOurs && data.confirmation !== undefined && isUnspent && data.localSignatures !== undefined;
}

/** If a channel fails with one of these codes, we do not broadcast our commitment. */
const PASSIVE_FAILURES: ReadonlySet<string> = new Set(['funding_spent', 'fallen_behind', 'data_lost']);

/**
 * Returns whether the channel has failed and we have broadcast our commitment. The result stays true even if a
 * different commitment confirms.
 */
export const hasForceClosed = ({ failure, localSignatures }: ChannelData): boolean =>
  failure !== undefined && localSignatures !== undefined && !PASSIVE_FAILURES.has(failure.code);

/**
 * Returns whether the confirmed commitment is one of our own revoked commitments. The statechart does not record this
 * case, because it treats every revoked commitment as the peer's. However, if the commitment is actually ours, the
 * statechart finds no output to claim, except perhaps an anchor. We therefore conclude that a revoked commitment is
 * ours if it has no claimable outputs apart from anchors.
 */
export const isOwnRevoked = ({ ending, outputs }: ChannelData): boolean =>
  ending?.perCommitmentSecret !== undefined && outputs.every(({ kind }) => kind === 'anchor' || kind === 'no_output');

/**
 * Returns whether we decided to force close, but one of the peer's unrevoked commitments confirmed instead of our
 * commitment.
 */
export const hasLostRace = (data: ChannelData): boolean =>
  hasForceClosed(data) &&
  data.failure?.by === 'local' &&
  data.fundingSpend !== undefined &&
  data.ending?.owner === 'remote' &&
  data.ending.perCommitmentSecret === undefined;
