import { equals } from 'uint8arrays';
import type { StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelSigner } from '../../bitcoin/keys/signer-api.ts';
import type { BackupChannel, BackupContent } from './backup-content.ts';
import type { BackupStream } from './backup-stream.ts';
import { channelIdIn, type KnownInBackup } from './backup-writer.ts';
import { BackupError } from './errors.ts';

/**
 * A restore leaves this many indexes above those of the backup unused. Channels that the backup did not know of may
 * have had them, and keys must never be used twice: a peer that learnt the revocation secrets of the old channel could
 * punish the new one.
 */
const PASSED_OVER_INDEXES = 100_000;
/** BIP 32: a hardened step has 31 bits. */
const MAX_NEXT_INDEX = 0x7fff_ffff;

/** Returns the next index of a node that may have forgotten channels from `nextIndex` on. */
export const pastUnknownIndexes = (nextIndex: number): number =>
  Math.min(nextIndex + PASSED_OVER_INDEXES, MAX_NEXT_INDEX);

/** Says what a restore would do on this node. */
export interface RestorePlan {
  readonly restored: readonly BackupChannel[];
  /** Channels of the backup that the node already knows. They stay as they are. */
  readonly refused: readonly BackupChannel[];
  readonly streams: readonly BackupStream[];
  readonly scanFromHeight: number;
  readonly nextChannelIndex: number;
}

/** Lists the channels that the node has on disk, live or ended. */
export type KnownChannels = readonly Pick<ChannelData, 'channelIndex' | 'funding'>[];

/** The part of a signer that tells whose a channel is. */
export interface PublicKeys {
  channel(channelIndex: number): Pick<ChannelSigner, 'publicKeys'>;
}

/** Plans a restore. Throws `BackupError` `backup_damaged` for channels whose keys do not derive from this seed. */
export function planRestore(content: BackupContent, known: KnownChannels, signer: PublicKeys): RestorePlan {
  for (const channel of content.channels) requireOwnKeys(channel, signer);
  const isNew = (channel: KnownInBackup): boolean => !known.some((other) => isSame(channel, other));
  return {
    restored: content.channels.filter(isNew),
    refused: content.channels.filter((channel) => !isNew(channel)),
    streams: (content.streams ?? []).filter(isNew),
    scanFromHeight: content.scanFromHeight,
    nextChannelIndex: pastUnknownIndexes(content.nextChannelIndex),
  };
}

/** Tells whether two channels have the same keys or the same funding output. */
export function isSame(channel: KnownInBackup, { channelIndex, funding }: KnownChannels[number]): boolean {
  if (channel.channelIndex === channelIndex) return true;
  return (
    funding !== undefined &&
    funding.outputIndex === channel.funding.outputIndex &&
    equals(funding.txid, channel.funding.txid)
  );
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
    `the channel backup is damaged: channel ${channelIdIn(channel)} has other keys than this seed makes at index ${channelIndex}`,
    { channelIndex },
  );
}

/** Returns a channel of a backup without its peer's addresses, which belong in no channel's row or journal. */
export const withoutAddresses = ({ addresses: _addresses, ...channel }: BackupChannel): StaticChannel => channel;
