import { concat, fromString } from 'uint8arrays';
import { z } from 'zod';
import type { Funding, SideParameters } from '../../../machines/channel/data.ts';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import type { Sat } from '../../../protocols/units.ts';
import { sideParameters } from './data-schema.ts';
import { checked } from './entry-schema.ts';
import { AuditError } from './errors.ts';
import { amount, bytes, count, funding, message, object, text, timeMs, transaction } from './field-schema.ts';
import type { NodeNotes } from './notes.ts';

export const AUDIT_FORMAT = 'runnel-audit';
/** `versionFor` says which of these a file gets. */
const READ_VERSIONS: readonly unknown[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11];

/**
 * This text is signed with each header, so that the signature can never be valid for a message of the Lightning
 * protocol.
 */
const DOMAIN = new TextEncoder().encode('runnel audit header\n');

/**
 * Holds the first line of an audit file: the channel, and where its journal begins and ends. The funding, its amount and
 * both sides' parameters are those of the opening, which no splice changes. While a dual funding may still be
 * replaced, they are those of the attempt that the channel's row describes. The short channel id is the present one.
 */
export interface AuditHeader {
  readonly format: typeof AUDIT_FORMAT;
  readonly version: number;
  /** The version of Runnel that made the file. */
  readonly software: string;
  /** Milliseconds since 1970. */
  readonly createdAt: number;
  readonly chainHash: Uint8Array;
  readonly channelId: Uint8Array;
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly shortChannelId: bigint | undefined;
  readonly announce: boolean;
  readonly isOpener: boolean;
  readonly localNodeId: Uint8Array;
  readonly remoteNodeId: Uint8Array;
  readonly local: SideParameters;
  readonly remote: SideParameters;
  readonly firstSequence: number;
  readonly numEntries: number;
  /** The hash of the last entry. */
  readonly headHash: Uint8Array;
  readonly gossip: AuditGossip;
  readonly withheld: Withheld | undefined;
  readonly notes?: NodeNotes | undefined;
  /** The peer's signatures of `attestedHash`. */
  readonly attestation?: HeaderSignatures | undefined;
  readonly onChain?: OnChainRecord | undefined;
}

/** Holds what the journal lacks of the channel's confirmed transactions. The node's backend may not have had all of it. */
export interface OnChainRecord {
  /** The funding transaction and the splices, with their witnesses. */
  readonly fundingTransactions: readonly Uint8Array[];
  /** The blocks that confirm these and the transactions of the close. A hash is in the usual display order. */
  readonly blocks: readonly { readonly height: number; readonly hash: Uint8Array }[];
}

/** The channel's gossip, as it was signed. */
export interface AuditGossip {
  readonly announcement: Uint8Array | undefined;
  readonly updates: readonly Uint8Array[];
}

export const NO_GOSSIP: AuditGossip = { announcement: undefined, updates: [] };

/**
 * Describes entries that were left out at the journal's end, because they hold a preimage that the peer does not have
 * yet. Anyone who knew it could take the payment.
 */
export interface Withheld {
  readonly firstSequence: number;
  readonly numEntries: number;
}

/** A file may name at most this many entries. No channel makes more in its life. */
const MAX_ENTRIES = 1_000_000_000;

/** A `node_announcement` has 32 bytes for the alias. */
const alias = z.string().max(32).optional();

const headerSignatures = object<HeaderSignatures>({ funding: bytes(64), node: bytes(64) });

const auditHeader = object<AuditHeader>({
  format: z.literal(AUDIT_FORMAT),
  version: count,
  software: text,
  createdAt: timeMs,
  chainHash: bytes(32),
  channelId: bytes(32),
  funding,
  fundingSatoshis: amount,
  shortChannelId: amount.optional(),
  announce: z.boolean(),
  isOpener: z.boolean(),
  localNodeId: bytes(33),
  remoteNodeId: bytes(33),
  local: sideParameters,
  remote: sideParameters,
  firstSequence: count,
  numEntries: z.int().min(1).max(MAX_ENTRIES),
  headHash: bytes(32),
  gossip: object<AuditGossip>({ announcement: message.optional(), updates: z.array(message).max(2) }),
  withheld: object<Withheld>({ firstSequence: count, numEntries: z.int().min(1).max(MAX_ENTRIES) }).optional(),
  notes: object<NodeNotes>({ localAlias: alias, remoteAlias: alias, towerPenalties: z.array(bytes(32)) }).optional(),
  attestation: headerSignatures.optional(),
  onChain: object<OnChainRecord>({
    fundingTransactions: z.array(transaction),
    blocks: z.array(z.strictObject({ height: count, hash: bytes(32) })),
  }).optional(),
});

/** Returns the hash that both keys sign: BOLT 7's double SHA-256, over the header's text. */
export const headerHash = (text: string): Uint8Array => hash256(concat([DOMAIN, fromString(text)]));

/** The signatures of one node, by its node key and by its funding key of this channel. */
export interface HeaderSignatures {
  readonly funding: Uint8Array;
  readonly node: Uint8Array;
}

/** Returns the first line of a file, without its line break. */
export const headerLine = (text: string, { funding, node }: HeaderSignatures): string =>
  `{"header":${text},"signatures":${encodeJson({ funding, node })}}`;

/**
 * A header has at most this many bytes, enough for two sets of keys and gossip. The limit is needed since nothing
 * proves who made the header before it is read.
 */
const MAX_HEADER_BYTES = 1_000_000;

/** Reads the first line, which must be signed with both keys of the node. Throws `AuditError`. */
export const readHeader = (line: string): AuditHeader => readSignedHeader(line).header;

export function readSignedHeader(line: string): { header: AuditHeader; signatures: HeaderSignatures } {
  if (line.length > MAX_HEADER_BYTES) throw notOne(`its first line is longer than ${MAX_HEADER_BYTES} bytes`);
  const { header, signatures } = parts(line);
  if (!READ_VERSIONS.includes(header.version)) {
    throw new AuditError(
      'audit_newer',
      `expected an audit of version ${READ_VERSIONS.join(' or ')}, got ${String(header.version)}: verify it with a later version of Runnel`,
    );
  }
  const written = encodeJson(header);
  const { funding, node } = checked(headerSignatures, signatures, 'signatures');
  if (headerLine(written, { funding, node }) !== line)
    throw new AuditError('audit_not_canonical', 'the header is not written as Runnel writes it');
  const read = checked(auditHeader, header, 'header');
  const { firstSequence, numEntries, withheld } = read;
  if (withheld !== undefined && withheld.firstSequence !== firstSequence + numEntries) {
    throw new AuditError(
      'audit_parameters',
      `expected the withheld entries to begin at entry ${firstSequence + numEntries}, got ${withheld.firstSequence}`,
    );
  }
  const hash = headerHash(written);
  if (!secp256k1.verify(node, hash, read.localNodeId))
    throw new AuditError('audit_signature', 'the header is not signed by the node that it names');
  if (!secp256k1.verify(funding, hash, read.local.fundingPubkey))
    throw new AuditError('audit_signature', 'the header is not signed by the funding key that it names');
  return { header: read, signatures: { funding, node } };
}

function parts(line: string): { readonly header: Readonly<Record<string, unknown>>; readonly signatures: unknown } {
  let value: unknown;
  try {
    value = decodeJson(line);
  } catch (error) {
    throw notOne(error instanceof Error ? error.message : String(error));
  }
  if (!isObject(value) || !isObject(value.header) || value.header.format !== AUDIT_FORMAT)
    throw notOne('its first line is not an audit header');
  return { header: value.header, signatures: value.signatures };
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

const notOne = (reason: string): AuditError =>
  new AuditError('audit_not_one', `this is not a file of runnel audit export: ${reason}`);
