import type { ChannelData } from '../../../machines/channel/data.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { aliasOf, shownAt, type ShownChannel } from '../../api/answers/channels/shown-channel.ts';
import { punisherOf } from '../../api/answers/closing/punisher.ts';
import { findChannel, findOnlyChannel } from '../../api/answers/refs/find-channel.ts';
import { ApiError } from '../../api/errors.ts';
import { feature } from '../../node/feature.ts';
import type { Node } from '../../node/node.ts';
import { AttestationExchange } from './attestation/exchange.ts';
import { attestationMigrations, AttestationStore } from './attestation/store.ts';
import * as contract from './contract.ts';
import { NO_GOSSIP, type AuditGossip } from './header.ts';
import { ExportError, makeHeader, type HeaderExtras, type SignedHeader } from './make-header.ts';
import type { NodeNotes } from './notes.ts';
import { answerAuditChain } from './on-chain/answer.ts';
import { OnChainRecorder } from './on-chain/recorder.ts';
import { JournalStories } from './story/stories.ts';

/** Gives the header of an audit file, whose other lines come from `journal`, and tells a channel's story. */
export const audit = feature({
  contract,
  migrations: { attestations: attestationMigrations },
  terms: ({ refusesAttestation }) => ({ attestsChannels: !refusesAttestation }),
  create(node) {
    const stories = new JournalStories(node.channelStore);
    const recorder = new OnChainRecorder(node);
    const attestations = new AttestationStore(node.options.database);
    const exchange = new AttestationExchange(node, attestations);
    return {
      attestations,
      peerChanged: (nodeId, isUp) => exchange.peerChanged(nodeId, isUp),
      attestationReceived: (nodeId, message) => exchange.receive(nodeId, message),
      channelChanged: (channel) => exchange.channelChanged(channel),
      api: {
        auditchain: (input) => answerAuditChain(node.options, input),
        journalstory: async ({ channel }) => {
          const { data } = findChannel(node, channel).snapshot;
          return stories.of(data.channelIndex, notesOf(node, data));
        },
        audit: async ({ channel: ref }) => {
          const before = findOnlyChannel(node, ref);
          const onChain = await recorder.recordOf(before);
          // The channel may have learned a preimage meanwhile, which its old state would not withhold.
          const channel = shownAt(node, before.snapshot.data.channelIndex) ?? before;
          const attestation = attestations.get(channel.snapshot.data);
          const { header, text, signatures } = await headerOf(node, channel, { onChain, attestation });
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
      },
    };
  },
});

async function headerOf(node: Node, { snapshot, htlcs }: ShownChannel, extras: HeaderExtras): Promise<SignedHeader> {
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
      notes: notesOf(node, snapshot.data),
      ...extras,
    });
  } catch (error) {
    if (!(error instanceof ExportError)) throw error;
    const hint =
      error.code === 'audit_withheld' ? 'export it once the peer has reconnected, or the channel is closed' : undefined;
    throw new ApiError('conflict', error.code, error.message, { ...(hint !== undefined && { hint }) });
  }
}

function notesOf(node: Node, { remoteNodeId, outputs }: ChannelData): NodeNotes | undefined {
  const localAlias = node.options.profile.alias || undefined;
  const remoteAlias = aliasOf(node, hexOf(remoteNodeId));
  const towerPenalties = outputs.flatMap((row) =>
    row.spend && punisherOf(row, node.wallet.history) === 'tower' ? [row.spend.txid] : [],
  );
  const isEmpty = (localAlias ?? remoteAlias) === undefined && towerPenalties.length === 0;
  return isEmpty ? undefined : { localAlias, remoteAlias, towerPenalties };
}

/** The channel's gossip messages, as far as this node keeps them. */
function gossipOf({ gossip: { store } }: Node, shortChannelId: bigint | undefined): AuditGossip {
  if (shortChannelId === undefined || store.channel(shortChannelId) === undefined) return NO_GOSSIP;
  const updates = ([0, 1] as const).flatMap((direction) => store.update(shortChannelId, direction) ?? []);
  return { announcement: store.announcement(shortChannelId), updates };
}
