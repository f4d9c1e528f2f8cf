/**
 * Exchanges `channel_attestation` with peers, outside the channel's statechart. A node sends its attestation if it lacks
 * the peer's, or if the peer asks for it. So nothing is sent once both have theirs, and a node that has lost its copy
 * gets it again on the next connection. On one connection, each channel sends and reads at most one such message.
 */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { WANTS_ATTESTATION } from '../../../../protocols/wire/attestation.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { encodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { StorageError } from '../../../common/storage/database.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { offersAttestation } from '../../../lightning/peers/offered-features.ts';
import type { Node } from '../../../node/node.ts';
import { termsOf } from '../make-header.ts';
import { attestedHash, type ChannelTerms } from './attestation.ts';
import type { AttestationStore } from './store.ts';

/** The progress of one channel on the present connection. */
interface Progress {
  hasTheirs: boolean;
  hasReceived: boolean;
  isAsked: boolean;
  hasSent: boolean;
}

/**
 * Returns the terms that this node may sign, once both sides have sent `channel_ready`. A backup lacks some of the
 * terms, and may name an RBF attempt that never confirmed.
 */
export function settledTerms(data: ChannelData): ChannelTerms | undefined {
  const { channelId, funding, remote } = data;
  const isReady = data.localReady && data.remoteNextPoint !== undefined;
  if (!isReady || data.isRecovered || isDualFundingPending(data)) return undefined;
  return channelId && funding && remote && termsOf({ ...data, channelId, funding, remote });
}

export class AttestationExchange {
  readonly #node: Node;
  readonly #store: AttestationStore;
  /** Has an entry for each connection that has negotiated the feature, with its channels by their indexes. */
  readonly #connections = new Map<NodeId, Map<number, Progress>>();

  constructor(node: Node, store: AttestationStore) {
    this.#node = node;
    this.#store = store;
  }

  peerChanged(nodeId: NodeId, isUp: boolean): void {
    const { options, peers } = this.#node;
    if (isUp && offersAttestation(options) && hasFeature(peers.features(nodeId), 'option_channel_attestation'))
      this.#connections.set(nodeId, new Map());
    else this.#connections.delete(nodeId);
  }

  /** A new connection changes each of the peer's channels too. */
  channelChanged(channel: LiveChannel): void {
    this.#withProgress(channel, (progress) => this.#sendIfDue(channel, progress));
  }

  receive(nodeId: NodeId, message: MessageOf<'channel_attestation'>): void {
    const channel = this.#node.channels.find(nodeId, message.channelId);
    if (channel === undefined) return;
    this.#withProgress(channel, (progress) => {
      if (progress.hasReceived) return;
      progress.hasReceived = true;
      progress.isAsked = (message.flags & WANTS_ATTESTATION) !== 0;
      const attestation = { node: message.nodeSignature, funding: message.fundingSignature };
      progress.hasTheirs ||= this.#store.add(channel.data, attestation);
      if (!progress.hasTheirs)
        this.#node.peerLog(nodeId)?.info({ peer: nodeId }, 'ignoring an invalid channel_attestation');
      this.#sendIfDue(channel, progress);
    });
  }

  #withProgress({ nodeId, index, data }: LiveChannel, use: (progress: Progress) => void): void {
    const connection = this.#connections.get(nodeId);
    // Anybody can open channels for free that never become ready, so those must cost nothing.
    if (connection === undefined || !data.localReady) return;
    try {
      let progress = connection.get(index);
      if (progress === undefined) {
        const hasTheirs = this.#store.get(data) !== undefined;
        connection.set(index, (progress = { hasTheirs, hasReceived: false, isAsked: false, hasSent: false }));
      }
      use(progress);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#node.peerLog(nodeId)?.warn({ peer: nodeId, err: error }, 'an attestation could not be read or stored');
    }
  }

  #sendIfDue({ nodeId, index, data }: LiveChannel, progress: Progress): void {
    if (progress.hasSent || (progress.hasTheirs && !progress.isAsked)) return;
    const terms = settledTerms(data);
    if (terms === undefined) return;
    const { peers, options } = this.#node;
    const hash = attestedHash(terms);
    const message = encodeMessage({
      type: 'channel_attestation',
      channelId: terms.channelId,
      nodeSignature: options.signer.node.signAudit(hash),
      fundingSignature: options.signer.channel(index).signAudit(hash),
      flags: progress.hasTheirs ? 0 : WANTS_ATTESTATION,
    });
    progress.hasSent = true;
    // The node's network waits for the gate.
    peers.send(nodeId, [message]);
  }
}
