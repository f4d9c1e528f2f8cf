import { circuitRelayTransport } from '@libp2p/circuit-relay-v2';

type Factory = ReturnType<typeof circuitRelayTransport>;

/**
 * Returns libp2p's transport for connections through relays. By itself it would reserve at, and announce, any peer that
 * brings it a circuit. `Reservations` chooses the relays instead, so the transport gets no means to listen.
 */
export function circuitTransport(maxCircuits: number): Factory {
  const transportManager = { listen: async (): Promise<void> => {} };
  return (components) =>
    circuitRelayTransport({ maxInboundStopStreams: maxCircuits })(
      Object.create(components, { transportManager: { value: transportManager } }) as typeof components,
    );
}
