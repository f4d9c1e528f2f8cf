import type { NodeId } from '../../../protocols/units.ts';
import type { Gate } from '../../common/runtime/gate.ts';
import type { Network, NetworkHandlers } from '../../lightning/network/network.ts';
import { overriding } from './overriding.ts';

/**
 * We stop reading from a peer once the gate is holding back this many bytes of our messages to that peer. Without this
 * limit, the peer could keep sending pings until the queued pongs exhausted our memory.
 */
const MAX_HELD_BYTES = 1_024 * 1_024;

const ignore = (): void => {};

/** Wraps the network so that everything it sends passes through the gate. */
export function gatedNetwork(network: Network, gate: Gate): Network {
  const links = new Map<NodeId, { heldBytes: number }>();

  /**
   * Runs the callback `output` once earlier database commits are durable. If the peer has disconnected in the meantime,
   * `output` is dropped, even if the peer has reconnected. Messages left over from an old connection must not be sent
   * on a new connection, which has to begin with `init` and `channel_reestablish`.
   */
  const onLink = (nodeId: NodeId, bytes: number, output: () => void): void => {
    const link = links.get(nodeId);
    if (link === undefined) return;
    link.heldBytes += bytes;
    gate.after(() => {
      link.heldBytes -= bytes;
      if (links.get(nodeId) === link) output();
    });
  };

  async function* later(messages: () => AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    await gate.passed();
    yield* messages();
  }

  async function* eachLater(messages: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const message of messages) {
      if (!gate.isOpen) await gate.passed();
      yield message;
    }
  }

  const watching = (handlers: NetworkHandlers): NetworkHandlers => ({
    ...handlers,
    onPeerConnected(nodeId, info) {
      links.set(nodeId, { heldBytes: 0 });
      handlers.onPeerConnected(nodeId, info);
    },
    onPeerDisconnected(nodeId, reason) {
      links.delete(nodeId);
      handlers.onPeerDisconnected(nodeId, reason);
    },
    onMessage(nodeId, message) {
      const busy = handlers.onMessage(nodeId, message);
      if ((links.get(nodeId)?.heldBytes ?? 0) < MAX_HELD_BYTES) return busy;
      return gate.passed().then(() => busy, ignore);
    },
    onSyncRequest: (from, request) => eachLater(handlers.onSyncRequest(from, request)),
  });

  return overriding(network, {
    start: (handlers) => network.start(watching(handlers)),
    connect: (nodeId, address) => gate.through(() => network.connect(nodeId, address)),
    canDial: (nodeId) => gate.through(() => network.canDial(nodeId)),
    disconnect(nodeId, reason) {
      const link = links.get(nodeId);
      return gate.through(() => (links.get(nodeId) === link ? network.disconnect(nodeId, reason) : Promise.resolve()));
    },
    send(nodeId, messages) {
      if (gate.isOpen) return network.send(nodeId, messages);
      const bytes = messages.reduce((sum, { length }) => sum + length, 0);
      onLink(nodeId, bytes, () => network.send(nodeId, messages));
    },
    queuedBytes: (nodeId) => network.queuedBytes(nodeId) + (links.get(nodeId)?.heldBytes ?? 0),
    startGossip: (nodeId, sinceSeconds) => onLink(nodeId, 0, () => network.startGossip(nodeId, sinceSeconds)),
    followGossip: (nodeId, sinceSeconds) => onLink(nodeId, 0, () => network.followGossip?.(nodeId, sinceSeconds)),
    publishGossip: (message) => gate.through(() => network.publishGossip(message)),
    tellGossip: (news) => gate.after(() => network.tellGossip(news)),
    requestSync: (...query) =>
      gate.isOpen ? network.requestSync(...query) : later(() => network.requestSync(...query)),
  });
}
