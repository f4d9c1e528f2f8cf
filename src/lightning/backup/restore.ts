import { equals } from 'uint8arrays';
import type { StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelSigner } from '../../bitcoin/keys/signer-api.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import { memoized } from '../../common/memoized.ts';
import { isFundingVerified } from '../channels/twins.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';
import { channelIdIn, type KnownInBackup } from './backup-writer.ts';
import { BackupError } from './errors.ts';

/**
 * The number of channel indexes that a restore skips. A channel's keys are derived from its index, and the node may
 * have opened more channels after it made the backup. If a new channel reused the index of such a lost channel, the two
 * channels would have the same keys. A peer that knows the lost channel's revocation secrets could then steal the new
 * channel's funds.
 */
const PASSED_OVER_INDEXES = 100_000;
/** BIP 32: a hardened child index has 31 bits. */
const MAX_NEXT_INDEX = 0x7fff_ffff;

/**
 * Returns a channel index that is safe to use for the next new channel. We skip well past `nextIndex`, because channels
 * missing from our database may already have used `nextIndex` and the indexes after it.
 */
export const pastUnknownIndexes = (nextIndex: number): number =>
  Math.min(nextIndex + PASSED_OVER_INDEXES, MAX_NEXT_INDEX);

/** Describes what restoring a backup would do on this node. */
export interface RestorePlan {
  readonly restored: readonly BackupChannel[];
  /** The backed-up channels that are already in our database. The restore leaves them unchanged. */
  readonly refused: readonly BackupChannel[];
  readonly streams: readonly BackupStream[];
  readonly scanFromHeight: number;
  readonly nextChannelIndex: number;
}

/** The channels in the node's database, both open and closed. */
export type KnownChannels = readonly Pick<ChannelData, 'channelIndex' | 'funding'>[];

/** An outpoint that a peer has merely named must not keep the real channel with that outpoint from being restored. */
export const knownAs = (data: ChannelData): KnownChannels[number] => ({
  channelIndex: data.channelIndex,
  funding: isFundingVerified(data) ? data.funding : undefined,
});

/** The signer method needed to verify that a channel's keys derive from our seed. */
export interface PublicKeys {
  channel(channelIndex: number): Pick<ChannelSigner, 'publicKeys'>;
}

/** Plans a restore. Throws `BackupError` `backup_damaged` for channels whose keys do not derive from this seed. */
export function planRestore(content: BackupContent, known: KnownChannels, signer: PublicKeys | undefined): RestorePlan {
  if (signer !== undefined) for (const channel of content.channels) requireOwnKeys(channel, signer);
  const isKnown = isAmong(known);
  const isNew = (channel: KnownInBackup): boolean => !isKnown(channel);
  return {
    restored: content.channels.filter(isNew),
    refused: content.channels.filter(isKnown),
    streams: (content.streams ?? []).filter(isNew),
    scanFromHeight: content.scanFromHeight,
    // A validating signer tells the node which indexes are free.
    nextChannelIndex: signer === undefined ? 0 : pastUnknownIndexes(content.nextChannelIndex),
  };
}

/** A hub compares each backup that a peer returns with all its channels. */
const keyOf = memoized(outpointKey);

/** Returns a test for whether one of the `known` channels has the same keys or the same funding output as a channel. */
export function isAmong(known: KnownChannels): (channel: KnownInBackup) => boolean {
  const indexes = new Set(known.map(({ channelIndex }) => channelIndex));
  const outpoints = new Set(known.map(({ funding }) => funding && keyOf(funding)));
  return ({ channelIndex, funding }) => indexes.has(channelIndex) || outpoints.has(outpointKey(funding));
}

function requireOwnKeys(channel: BackupChannel, signer: PublicKeys): void {
  const { channelIndex, local } = channel;
  const { publicKeys } = signer.channel(channelIndex);
  const names = [
    'fundingPubkey',
    'revocationBasepoint',
    'paymentBasepoint',
    'delayedPaymentBasepoint',
    'htlcBasepoint',
  ] as const;
  if (names.every((name) => equals(publicKeys[name], local[name]))) return;
  throw new BackupError(
    'backup_damaged',
    `the channel backup is damaged: the keys of channel ${channelIdIn(channel)} do not derive from this seed at index ${channelIndex}`,
    { channelIndex },
  );
}

/**
 * Returns a backed-up channel without the peer's addresses. This keeps the addresses out of the channel's row and
 * journal.
 */
export const withoutAddresses = ({ addresses: _addresses, ...channel }: BackupChannel): StaticChannel => channel;
