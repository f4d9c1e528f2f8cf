import type { Sat } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { ClosingParameters } from '../../commitment/closing-transaction.ts';
import type { CommitmentParameters } from '../../commitment/commitment-transaction.ts';
import { deriveCommitmentKeys, type Basepoints, type CommitmentKeys } from '../../commitment/keys.ts';
import type { CommitmentSpec } from '../../commitment/spec.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import { fundingOf, type PerCommitmentPoint } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { ChannelViolation } from '../violation.ts';
import { commitmentSpec, type Version } from './balances.ts';

/**
 * The plain data needed to build one commitment transaction. The state machine builds the transaction to verify the
 * peer's signatures, and the signer builds it to create our signatures.
 */
export interface CommitmentRequest {
  readonly parameters: CommitmentParameters;
  readonly commitmentNumber: number;
  /** The per-commitment point of the side that owns the commitment. The HTLC keys are derived from this point. */
  readonly perCommitmentPoint: Uint8Array;
  readonly keys: CommitmentKeys;
  readonly spec: CommitmentSpec;
}

export interface ClosingRequest {
  readonly parameters: ClosingParameters;
  readonly feeSatoshis: Sat;
}

/** Returns the peer's latest commitment. We have either signed this commitment already, or are about to sign it. */
export function remoteCommitment(channel: NegotiatedChannel, htlcs: HtlcRows): CommitmentRequest {
  const awaiting = channel.remoteCommitmentNumber > channel.remoteRevocations;
  const point = awaiting ? channel.remoteNextPoint : channel.remoteCurrentPoint;
  if (point === undefined)
    throw new ChannelViolation('point_unknown', peerText`expected the peer's next per-commitment point to be known`);
  return request(channel, htlcs, 'remote', channel.remoteCommitmentNumber, point, 'latest');
}

/** Returns the second most recent commitment that we signed for the peer. It is valid until the peer revokes it. */
export function previousRemoteCommitment(channel: NegotiatedChannel, htlcs: HtlcRows): CommitmentRequest {
  const { remoteRevocations, remoteCurrentPoint: point } = channel;
  if (point === undefined)
    throw new ChannelViolation('point_unknown', peerText`expected the peer's current per-commitment point to be known`);
  return request(channel, htlcs, 'remote', remoteRevocations, point, 'previous');
}

/**
 * Returns our latest commitment. If `version` is `next`, returns our next commitment, which the peer has yet to sign.
 */
export function localCommitment(
  channel: NegotiatedChannel,
  htlcs: HtlcRows,
  localPoint: PerCommitmentPoint,
  version: 'latest' | 'next',
): CommitmentRequest {
  const number = channel.localCommitmentNumber + (version === 'next' ? 1 : 0);
  return request(channel, htlcs, 'local', number, localPoint(number), version);
}

/** Precomputes the keys of both sides' next commitments, so that signing and verifying them later is faster. */
export function prepareKeys(channel: ChannelData, localPoint: PerCommitmentPoint): void {
  const { local, remote } = channel;
  if (remote === undefined) return;
  keysAt(channel, localPoint(channel.localCommitmentNumber + 1), local, remote);
  // Also precompute the point that our next `revoke_and_ack` will carry.
  localPoint(channel.localCommitmentNumber + 2);
  if (channel.remoteNextPoint !== undefined) keysAt(channel, channel.remoteNextPoint, remote, local);
}

/**
 * Caches each commitment's derived keys by per-commitment point. An entry lasts until its point is garbage collected.
 */
const derived = new WeakMap<Uint8Array, { owner: Basepoints; counterparty: Basepoints; keys: CommitmentKeys }>();

function keysAt(channel: ChannelData, point: Uint8Array, owner: Basepoints, counterparty: Basepoints): CommitmentKeys {
  const known = derived.get(point);
  // Check that the cached keys were derived from the same basepoints. We compare the HTLC basepoints, rather than the
  // `owner` and `counterparty` objects that contain them. Each pending splice has its own copies of those two objects,
  // so comparing the objects by identity would cause needless cache misses.
  if (
    known?.owner.htlcBasepoint === owner.htlcBasepoint &&
    known.counterparty.htlcBasepoint === counterparty.htlcBasepoint
  )
    return known.keys;
  const keys = deriveCommitmentKeys(formatOf(channel), point, owner, counterparty);
  derived.set(point, { owner, counterparty, keys });
  return keys;
}

function request(
  channel: NegotiatedChannel,
  htlcs: HtlcRows,
  owner: Side,
  commitmentNumber: number,
  perCommitmentPoint: Uint8Array,
  version: Version,
): CommitmentRequest {
  const mine = channel[owner];
  const theirs = channel[owner === 'local' ? 'remote' : 'local'];
  const ownerIsOpener = (owner === 'local') === channel.isOpener;
  const funding = fundingOf(channel);
  return {
    parameters: {
      format: formatOf(channel),
      fundingTxid: funding.txid,
      fundingOutputIndex: funding.outputIndex,
      fundingSatoshis: channel.fundingSatoshis,
      localFundingPubkey: mine.fundingPubkey,
      remoteFundingPubkey: theirs.fundingPubkey,
      localIsOpener: ownerIsOpener,
      dustLimitSatoshis: mine.dustLimitSatoshis,
      // Each side's `to_self_delay` applies to the other side's commitment (BOLT 2, "The open_channel Message").
      toSelfDelay: theirs.toSelfDelay,
      openerPaymentBasepoint: (ownerIsOpener ? mine : theirs).paymentBasepoint,
      accepterPaymentBasepoint: (ownerIsOpener ? theirs : mine).paymentBasepoint,
    },
    commitmentNumber,
    perCommitmentPoint,
    keys: keysAt(channel, perCommitmentPoint, mine, theirs),
    spec: commitmentSpec(channel, htlcs, owner, version),
  };
}
