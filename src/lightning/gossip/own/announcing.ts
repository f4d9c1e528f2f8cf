import { fromHostPort } from '../../../../protocols/gossip/node-address.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { LightningOptions } from '../../options.ts';
import { nodeFeatures, asChosen } from '../../peers/offered-features.ts';
import type { ChannelGraph } from '../../routing/graph/channel-graph.ts';
import { Announcer } from '../announcer.ts';
import type { GossipService } from '../gossip-service.ts';
import type { ChannelUpdates } from './channel-updates.ts';

export interface AnnouncingOptions extends Pick<
  LightningOptions,
  | 'chainHash'
  | 'clock'
  | 'signer'
  | 'profile'
  | 'network'
  | 'announcerTimes'
  | 'channelPolicy'
  | 'legacyClose'
  | 'isProvider'
  | 'chain'
  | 'relaysZeroFee'
> {
  readonly tor?: (() => { readonly mode: string; readonly onionAddresses: readonly string[] }) | undefined;
  readonly self: NodeId;
  readonly gossip: GossipService;
  readonly graph: ChannelGraph;
  readonly updates: ChannelUpdates;
  readonly sendToPeer: (peer: NodeId, message: Uint8Array) => void;
}

/** These hosts mean "all interfaces". A peer cannot dial them, so they are not announced. */
const ANY_HOST = new Set(['0.0.0.0', '::']);

/**
 * Makes the announcer of this node. Its messages go to gossip or to one peer, and the last ones are kept for failure
 * messages.
 */
export function createAnnouncer(options: AnnouncingOptions): Announcer {
  const { self, chainHash, clock, signer, profile, network, gossip, graph, updates, announcerTimes } = options;
  return new Announcer({
    self,
    chainHash,
    clock,
    sign: (hash) => signer.node.signGossip(hash),
    profile: () => {
      const { alias, rgbColor, announce, isUnlisted = false } = profile;
      // A `node_announcement` lists only addresses where the node speaks BOLT 8.
      const tor = options.tor?.();
      const own = announce.length > 0 || tor?.mode === 'strict' ? announce : network.listenAddresses();
      const addresses = [...new Set([...own, ...(tor?.onionAddresses ?? [])])].flatMap(
        (text) => fromHostPort(text) ?? [],
      );
      return {
        alias,
        rgbColor,
        features: asChosen(nodeFeatures, options),
        addresses: isUnlisted ? [] : addresses.filter(({ host }) => !ANY_HOST.has(host)),
      };
    },
    lastPolicy: (shortChannelId, direction) => graph.policy(shortChannelId, direction),
    lastNodeAnnouncement: () => gossip.store.nodeAnnouncement(self),
    lastNodeTimestamp: () => gossip.store.nodeTimestamp(self),
    publish: (message) => {
      updates.noteOurs(message);
      gossip.publish(message);
    },
    sendToPeer: (peer, message) => {
      updates.noteOurs(message);
      const forPeer = updates.forPeer(peer, message);
      if (forPeer !== undefined) options.sendToPeer(peer, forPeer);
    },
    ...(announcerTimes && { times: announcerTimes }),
  });
}
