/** Connects to peers, disconnects from them and lists them. */
import * as pb from 'lightning/generated/lightning_pb.js';
import { sumOf, toSatFloor } from '../../../../protocols/units.ts';
import { featureBits, hasFeature } from '../../../../protocols/wire/features.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { featuresOf } from '../feature-bits.ts';
import { stream, unary, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { addressOf, hostOf } from '../uris.ts';

/** A longer timeout than this changes nothing, since the node gives up sooner. */
const MAX_TIMEOUT_SECONDS = 3_600;

/** Runnel's own API also takes an alias or the start of an id, which must not select a node here. */
export function fullNodeId(text: string): string {
  if (/^0[23][0-9a-f]{64}$/i.test(text)) return text.toLowerCase();
  throw failure('unable to parse pubkey: expected a compressed public key of 33 bytes');
}

export const peerCalls: readonly Served[] = [
  unary(pb.Lightning.method.connectPeer, 'POST /v1/peers', 'peers:write', {
    fields: ['addr', 'perm', 'timeout'],
    async run({ addr, perm, timeout }, { node, ask }) {
      if (addr === undefined) throw failure('need: lnc pubkeyhash@hostname');
      const nodeId = fullNodeId(addr.pubkey);
      if (nodeId === node.nodeId) throw failure('cannot make connection to self');
      const peer = node.peers.info(nodeId);
      if (peer?.isConnected === true)
        throw failure(`already connected to peer: ${nodeId}@${hostOf(nodeId, peer.address ?? '')}`);
      const address = addr.host === '' ? undefined : addressOf(nodeId, addr.host);
      const patienceMs = Math.min(Number(timeout) || Infinity, MAX_TIMEOUT_SECONDS) * 1_000;
      const connecting = ask('connect', { nodeId, address, temporary: !perm });
      if ((await answerWithin(node.options.clock, patienceMs, connecting)) === undefined)
        throw failure(`dial tcp ${addr.host}: i/o timeout`);
      return { status: `connection to ${nodeId}@${addr.host} initiated` };
    },
  }),
  unary(pb.Lightning.method.disconnectPeer, 'DELETE /v1/peers/{pub_key}', 'peers:write', {
    fields: ['pubKey'],
    async run({ pubKey }, { node, ask }) {
      const nodeId = fullNodeId(pubKey);
      if (!node.peers.isUp(nodeId)) throw failure(`unable to disconnect peer: peer ${nodeId} is not connected`);
      await ask('disconnect', { nodeId, force: true });
      return { status: 'disconnect initiated' };
    },
  }),
  unary(pb.Lightning.method.listPeers, 'GET /v1/peers', 'peers:read', {
    // Runnel lists no errors of a peer, so there are never more than the latest.
    fields: ['latestError'],
    async run(_request, { node }) {
      const totals = node.channelStore.totals();
      const totalSat = (nodeId: string, way: 'sentMsat' | 'receivedMsat'): bigint =>
        toSatFloor(sumOf(node.channels.ofPeer(nodeId).map(({ index }) => totals.get(index)?.[way] ?? 0n)));
      const connected = node.peers.list().filter(({ isConnected }) => isConnected);
      const peers = connected.map(({ nodeId, address = '', inbound, features }) => ({
        pubKey: nodeId,
        address: hostOf(nodeId, address),
        satSent: totalSat(nodeId, 'sentMsat'),
        satRecv: totalSat(nodeId, 'receivedMsat'),
        inbound,
        syncType: hasFeature(features, 'gossip_queries') ? pb.Peer_SyncType.ACTIVE_SYNC : pb.Peer_SyncType.UNKNOWN_SYNC,
        features: featuresOf(featureBits(features)),
      }));
      return { peers };
    },
  }),
  stream(pb.Lightning.method.subscribePeerEvents, 'GET /v1/peers/subscribe', 'peers:read', {
    async *run(_request, call) {
      const { PEER_ONLINE, PEER_OFFLINE } = pb.PeerEvent_EventType;
      for await (const { nodeId, connected } of call.events(['peer']))
        yield { pubKey: nodeId, type: connected ? PEER_ONLINE : PEER_OFFLINE };
    },
  }),
];
