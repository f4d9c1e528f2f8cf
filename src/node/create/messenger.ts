import type { ChannelParts, CoreParts, NetworkParts, NodeOptions } from '../../api/core-parts.ts';
import { Dialler } from '../../lightning/onion-messages/dialler.ts';
import { Messenger } from '../../lightning/onion-messages/messenger.ts';
import { Surroundings } from '../../lightning/onion-messages/surroundings.ts';

export function createMessenger(
  { network, signer, clock, randomBytes, logger }: NodeOptions,
  { nodeId: self, waking, channels, peers, isNeeded, gossip }: ChannelParts & NetworkParts & Pick<CoreParts, 'nodeId'>,
): Messenger {
  const around = new Surroundings({
    self,
    peers,
    network,
    gossip: gossip.store,
    hasChannel: (nodeId) => channels.ofPeer(nodeId).some(({ isFunded }) => isFunded),
    // The real id of an unannounced channel names no peer here: a sender could find out by it who has that channel.
    peerOfChannel: (scid) =>
      [...channels.all()].find(
        ({ data }) => data.localAlias === scid || (data.announce && data.shortChannelId === scid),
      )?.nodeId,
  });
  const dialler = new Dialler({ peers, clock, isNeeded });
  const awaitsPeers = (): boolean => waking.awaitsPeers;
  return new Messenger({ awaitsPeers, around, dialler, signer: signer.node, clock, randomBytes, logger });
}
