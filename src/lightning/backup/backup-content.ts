import { z } from 'zod';
import type { StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import type { SideParameters } from '../../../machines/channel/data.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { isPeerAddress } from '../../common/input/peer-address.ts';
import type { BackupStream } from './backup-stream.ts';

/** One channel in a backup: its static parameters, and the addresses of its peer. */
export interface BackupChannel extends StaticChannel {
  /** The peer's multiaddrs, starting with the address that is most likely to work. */
  readonly addresses: readonly string[];
}

/**
 * The content of a backup. It contains no secrets, since each channel's keys are derived from the seed and the channel
 * index.
 */
export interface BackupContent {
  readonly createdAtMs: number;
  readonly nodeId: Uint8Array;
  /**
   * The height at which a restore starts scanning. Earlier blocks contain nothing relevant to the wallet or to the
   * channels in this backup.
   */
  readonly scanFromHeight: number;
  /** The index for the next new channel. No channel has used this index or a higher one. */
  readonly nextChannelIndex: number;
  readonly channels: readonly BackupChannel[];
  /** Omitted if empty, since earlier versions of Runnel reject unknown fields. */
  readonly streams?: readonly BackupStream[];
}

/** A backup keeps at most this many addresses per peer. */
export const MAX_ADDRESSES = 8;
const MAX_CHANNELS = 100_000;
const MAX_SAT = 2_100_000_000_000_000n;
const MAX_U64 = 0xffff_ffff_ffff_ffffn;
/** The consensus limit on script size. An output with a longer script cannot be spent. */
const MAX_SCRIPT_BYTES = 10_000;

const bytes = (min: number, max = min) =>
  z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length >= min && value.length <= max, {
    error: `expected ${min === max ? min : `${min} to ${max}`} bytes`,
  });
const point = z.custom<Uint8Array>((value) => value instanceof Uint8Array && secp256k1.isPublicKey(value), {
  error: 'expected a public key',
});
const amount = (max: bigint) => z.bigint().min(0n).max(max);
const integer = (max: number) => z.int().min(0).max(max);
const height = integer(499_999_999);
/** A channel index is used as a hardened BIP 32 child index, so it must fit in 31 bits. */
const channelIndex = integer(0x7fff_fffe);

const address = z.string().refine(isPeerAddress, { error: 'expected a multiaddr' });

const side: z.ZodType<SideParameters> = z.strictObject({
  dustLimitSatoshis: amount(MAX_U64),
  maxHtlcValueInFlightMsat: amount(MAX_U64),
  channelReserveSatoshis: amount(MAX_U64),
  htlcMinimumMsat: amount(MAX_U64),
  toSelfDelay: integer(0xffff),
  maxAcceptedHtlcs: integer(0xffff),
  fundingPubkey: point,
  revocationBasepoint: point,
  paymentBasepoint: point,
  delayedPaymentBasepoint: point,
  htlcBasepoint: point,
  upfrontShutdownScript: bytes(0, MAX_SCRIPT_BYTES),
});

export const backupChannel = z.strictObject({
  channelIndex,
  isOpener: z.boolean(),
  openedAtHeight: height,
  remoteNodeId: point,
  addresses: z.array(address).max(MAX_ADDRESSES),
  announce: z.boolean(),
  // Omitted for an anchor channel.
  channelType: bytes(1, 8).optional(),
  // These two fields are set only for a dual-funded channel.
  dualFunding: z.strictObject({ localContributionSat: amount(MAX_SAT), localFeeSat: amount(MAX_SAT) }).optional(),
  seeksFunding: z.literal(true).optional(),
  fundingSatoshis: amount(MAX_SAT),
  funding: z.strictObject({ txid: bytes(32), outputIndex: integer(0xffff) }),
  // Omitted while the funding transaction is unconfirmed.
  shortChannelId: amount(MAX_U64).optional(),
  local: side,
  remote: side,
  localShutdownScript: bytes(0, MAX_SCRIPT_BYTES),
});

const stream: z.ZodType<BackupStream> = z.strictObject({
  channelIndex,
  funding: z.strictObject({ txid: bytes(32), outputIndex: integer(0xffff) }),
  capacitySat: amount(MAX_SAT),
  expiryHeight: height,
  payee: z.string().max(2_000),
  payeeKey: point,
  payeeSalt: bytes(16),
  openedAtHeight: height,
  createdAtMs: z.int().min(0),
});

type Indexed = { readonly channelIndex: number };
interface Indexes {
  readonly nextChannelIndex: number;
  readonly channels: readonly Indexed[];
  readonly streams?: readonly Indexed[] | undefined;
}

/** Returns what is wrong with a backup's channel indexes, or undefined. */
export function indexFault({ nextChannelIndex, channels, streams = [] }: Indexes): string | undefined {
  const indexes = [...channels, ...streams].map((each) => each.channelIndex);
  if (new Set(indexes).size < indexes.length) return 'expected no channel index twice';
  return indexes.some((index) => index >= nextChannelIndex)
    ? 'expected no channel index above the next one'
    : undefined;
}

const contentWith = (channel: z.ZodType<BackupChannel>): z.ZodType<BackupContent> =>
  z
    .strictObject({
      createdAtMs: z.int().min(0),
      nodeId: point,
      scanFromHeight: height,
      nextChannelIndex: integer(0x7fff_ffff),
      channels: z.array(channel).max(MAX_CHANNELS),
      streams: z.array(stream).min(1).max(MAX_CHANNELS).optional(),
    })
    .superRefine((content, context) => {
      const fault = indexFault(content);
      if (fault !== undefined) context.addIssue(fault);
    }) as z.ZodType<BackupContent>;

/** The schema that validates a backup's content, which is untrusted input. */
export const backupContent: z.ZodType<BackupContent> = contentWith(backupChannel as z.ZodType<BackupChannel>);

/** Like `backupContent`, if `backupChannel` has validated each channel. */
export const contentOfValidChannels: z.ZodType<BackupContent> = contentWith(z.custom<BackupChannel>());
