import { circuitRelayTransport } from '@libp2p/circuit-relay-v2';
import type { Connection, PeerId } from '@libp2p/interface';

type Factory = ReturnType<typeof circuitRelayTransport>;

/**
 * Returns libp2p's transport for connections through relays. By itself it would reserve at, and announce, any peer that
 * brings it a circuit. `Reservations` chooses the relays instead, so the transport gets no means to listen.
 * It also sees only direct connections, since it asks for a circuit on the first one that it has to the relay.
 */
export function circuitTransport(maxCircuits: number): Factory {
  const transportManager = { listen: async (): Promise<void> => {} };
  return (components) => {
    const all = components.connectionManager;
    const getConnections = (peer: PeerId): Connection[] => all.getConnections(peer).filter(({ direct }) => direct);
    const connectionManager: unknown = Object.create(all, { getConnections: { value: getConnections } });
    return circuitRelayTransport({ maxInboundStopStreams: maxCircuits })(
      Object.create(components, {
        transportManager: { value: transportManager },
        connectionManager: { value: connectionManager },
      }) as typeof components,
    );
  };
}
