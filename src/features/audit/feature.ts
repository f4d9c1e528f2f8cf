import { hexOf } from '../../../protocols/hex.ts';
import type { NodeApi } from '../../api/contract.ts';
import { ApiError } from '../../api/errors.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { GossipStore } from '../../lightning/gossip/store.ts';
import { NO_GOSSIP, type AuditGossip } from './header.ts';
import { ExportError, makeHeader, type SignedHeader } from './make-header.ts';
import type { NodeOptions } from '../../node/node-options.ts';
import type { NodeNames, OwnChannels } from '../../api/answers/reads.ts';
import { findChannel } from '../../api/answers/refs/find-channel.ts';
import type { ShownChannel } from '../../api/answers/channels/shown-channel.ts';

/** The parts of a node that `audit` uses. */
export interface AuditApiParts extends OwnChannels, NodeNames {
  readonly channelStore: ChannelStore;
  readonly gossip: NodeNames['gossip'] & {
    readonly store: Pick<GossipStore, 'channel' | 'update' | 'announcement' | 'nodeAnnouncement'>;
  };
  readonly options: Pick<NodeOptions, 'clock' | 'signer' | 'version'>;
}

/** The API's method for the header of an audit file. The file's other lines come from `journal`. */
export function auditApi(node: AuditApiParts): Pick<NodeApi, 'audit'> {
  return {
    audit: async ({ channel: ref }) => {
      const { header, text, signatures } = await headerOf(node, findChannel(node, ref));
      return {
        channelId: hexOf(header.channelId),
        header: text,
        signatures: { funding: hexOf(signatures.funding), node: hexOf(signatures.node) },
        first: header.firstSequence,
        numEntries: header.numEntries,
        headHash: hexOf(header.headHash),
        numWithheld: header.withheld?.numEntries ?? 0,
      };
    },
  };
}

async function headerOf(node: AuditApiParts, { snapshot, htlcs }: ShownChannel): Promise<SignedHeader> {
  const {
    channelStore: store,
    options: { signer, clock },
  } = node;
  try {
    return await makeHeader({
      store,
      snapshot: { ...snapshot, htlcs: [...htlcs.rows()] },
      signer,
      gossip: gossipOf(node, snapshot.data.shortChannelId),
      now: clock.now(),
      software: node.options.version,
    });
  } catch (error) {
    if (!(error instanceof ExportError)) throw error;
    const hint =
      error.code === 'audit_withheld' ? 'export it once the peer is back, or the channel is closed' : undefined;
    throw new ApiError('conflict', error.code, error.message, { ...(hint !== undefined && { hint }) });
  }
}

/** The channel's gossip messages, as far as this node keeps them. */
function gossipOf({ gossip: { store } }: AuditApiParts, shortChannelId: bigint | undefined): AuditGossip {
  if (shortChannelId === undefined || store.channel(shortChannelId) === undefined) return NO_GOSSIP;
  const updates = ([0, 1] as const).flatMap((direction) => store.update(shortChannelId, direction) ?? []);
  return { announcement: store.announcement(shortChannelId), updates };
}
