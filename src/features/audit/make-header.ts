import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { fundingOf, negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onFirstFunding } from '../../../machines/channel/splice/funding-views.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { ChannelTerms } from './attestation/attestation.ts';
import {
  AUDIT_FORMAT,
  headerHash,
  NO_GOSSIP,
  type AuditGossip,
  type AuditHeader,
  type HeaderSignatures,
  type Withheld,
} from './header.ts';
import { versionOfHeader, versionOfJournal } from './version.ts';
import { firstWithPreimage, lastTurnBefore, preimagesNotGiven } from './withheld.ts';

/** The parts of a header that do not come from the journal or from gossip. */
export type HeaderExtras = Pick<AuditHeader, 'notes' | 'attestation' | 'onChain'>;

export interface HeaderSources extends HeaderExtras {
  readonly store: ChannelStore;
  readonly snapshot: ChannelSnapshot;
  readonly signer: Pick<Signer, 'node' | 'channel'>;
  readonly gossip: AuditGossip;
  readonly now: number;
  readonly software: string;
}

/** Holds a header with its text, which is the part that is signed. */
export interface SignedHeader {
  readonly header: AuditHeader;
  readonly text: string;
  readonly signatures: HeaderSignatures;
}

/** Thrown when a channel has no journal that may be exported: `audit_unfunded`, `audit_withheld`. */
export class ExportError extends RunnelError {
  declare readonly code: 'audit_unfunded' | 'audit_withheld';
}

/** Returns the header of a channel's audit file for the present state. Throws `ExportError`. */
export async function makeHeader({
  store,
  snapshot,
  signer,
  gossip,
  now,
  software,
  ...extras
}: HeaderSources): Promise<SignedHeader> {
  const { data } = snapshot;
  const { channelId, funding, remote, channelIndex } = data;
  const journal = store.journalHead(channelIndex);
  if (channelId === undefined || funding === undefined || remote === undefined || journal === undefined) {
    throw new ExportError('audit_unfunded', 'the channel was never funded: there is nothing to audit');
  }
  const ids = preimagesNotGiven(snapshot);
  const firstSecret = ids.size === 0 ? undefined : await firstWithPreimage(store, channelIndex, ids);
  const end =
    firstSecret === undefined
      ? { sequence: journal.length - 1, hash: journal.hash }
      : lastTurnBefore(store, channelIndex, firstSecret);
  const version = Math.max(
    versionOfHeader(data, extras),
    await versionOfJournal(store, channelIndex, end?.sequence ?? -1),
  );
  const firstSequence = store.journalStart(channelIndex);
  if (end === undefined || firstSequence === undefined || end.sequence < firstSequence) {
    throw new ExportError(
      'audit_withheld',
      'all that is left of the journal follows a preimage that the peer does not have yet',
    );
  }
  const withheld =
    firstSecret === undefined
      ? undefined
      : { firstSequence: end.sequence + 1, numEntries: journal.length - end.sequence - 1 };
  // The gossip is about the present funding, whose lock may be among the entries that are left out.
  const mayBeAhead = withheld !== undefined && data.formerFundings !== undefined;
  return signedHeader(
    { ...data, channelId, funding, remote },
    { version, gossip: mayBeAhead ? NO_GOSSIP : gossip, now, software, firstSequence, end, withheld, ...extras },
    signer,
  );
}

/** Says which entries are exported, and what the header holds besides. */
export interface HeaderFacts extends Pick<HeaderSources, 'gossip' | 'now' | 'software'>, HeaderExtras {
  readonly version: number;
  readonly firstSequence: number;
  readonly end: { readonly sequence: number; readonly hash: Uint8Array };
  readonly withheld: Withheld | undefined;
}

type FundedChannel = ChannelData & Pick<AuditHeader, 'channelId' | 'funding' | 'remote'>;

export function termsOf(data: FundedChannel): ChannelTerms {
  const opened = negotiated(onFirstFunding(data));
  const { chainHash, channelId, isOpener, localNodeId, remoteNodeId } = data;
  const { fundingSatoshis, local, remote } = opened;
  return {
    chainHash,
    channelId,
    funding: fundingOf(opened),
    fundingSatoshis,
    isOpener,
    localNodeId,
    remoteNodeId,
    local,
    remote,
  };
}

/** Returns the signed header for these entries of a funded channel's journal. */
export function signedHeader(
  data: FundedChannel,
  { version, gossip, now, software, firstSequence, end, withheld, notes, attestation, onChain }: HeaderFacts,
  signer: HeaderSources['signer'],
): SignedHeader {
  const header: AuditHeader = {
    format: AUDIT_FORMAT,
    version,
    software,
    createdAt: now,
    ...termsOf(data),
    shortChannelId: data.shortChannelId,
    announce: data.announce,
    firstSequence,
    numEntries: end.sequence - firstSequence + 1,
    headHash: end.hash,
    gossip,
    withheld,
    ...(notes && { notes }),
    ...(attestation && { attestation }),
    ...(onChain && { onChain }),
  };
  const text = encodeJson(header);
  const hash = headerHash(text);
  return {
    header,
    text,
    signatures: { funding: signer.channel(data.channelIndex).signAudit(hash), node: signer.node.signAudit(hash) },
  };
}
