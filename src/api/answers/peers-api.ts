import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { aliasOf } from './channels/shown-channel.ts';
import { findNode, findPeer } from './refs/find-node.ts';

type PeerMethods = Pick<NodeApi, 'connect' | 'disconnect' | 'peers'>;

/** The API's methods for peers. */
export function peersApi(node: ApiNode): PeerMethods {
  const view = (nodeId: NodeId): Output<'peers'>['peers'][number] => {
    const peer = node.peers.info(nodeId);
    const alias = aliasOf(node, nodeId);
    return {
      nodeId,
      ...(alias !== undefined && { alias }),
      ...(peer?.address !== undefined && { address: peer.address }),
      connected: peer?.isConnected ?? false,
      ...(peer && { inbound: peer.inbound, features: hexOf(peer.features) }),
      ...(peer?.relay !== undefined && { relay: peer.relay }),
      numChannels: node.channels.ofPeer(nodeId).length,
      ...(peer?.isApart === true && { heldApart: true }),
    };
  };
  return {
    connect: async ({ nodeId: ref, address, temporary }) => {
      const nodeId = findPeer(node, ref);
      if (nodeId === node.nodeId) throw new ApiError('invalid', 'peer_is_self', 'this is the node itself');
      const wasConnected = view(nodeId).connected;
      node.peers.admit(nodeId);
      await node.peers.connect(nodeId, address);
      if (ref.trim().toLowerCase() === nodeId) {
        if (temporary !== true) node.peers.name(nodeId, address);
        node.chosenPeers.add(nodeId);
      }
      const peer = view(nodeId);
      const isUntried = wasConnected && address !== undefined && address !== peer.address;
      return { ...peer, ...(isUntried && { untriedAddress: address }) };
    },
    disconnect: async ({ nodeId: ref, force, stay }) => {
      const nodeId = findNode(node, ref);
      if (stay === true) {
        node.peers.unname(nodeId);
        await node.peers.keepApart(nodeId);
        return {};
      }
      const channels = node.channels.ofPeer(nodeId).length;
      if (channels > 0 && force !== true) {
        throw new ApiError(
          'conflict',
          'peer_has_channels',
          channels === 1 ? `there is a channel with ${nodeId}` : `there are ${channels} channels with ${nodeId}`,
          { hint: 'use --force to disconnect anyway, or --stay to also prevent reconnection' },
        );
      }
      node.peers.unname(nodeId);
      await node.peers.disconnect(nodeId, 'requested by the user');
      return {};
    },
    peers: async () => {
      const known = new Set([...node.peers.list(), ...node.channels.all()].map(({ nodeId }) => nodeId));
      return { peers: [...known].map(view) };
    },
  };
}
