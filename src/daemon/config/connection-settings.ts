/** Declares the tables `[connections]` and `[relay]` of the configuration. */
import { z } from 'zod';
import { nodeId } from '../../api/fields.ts';
import { integer, list, MESH_EXAMPLE, peer, toggle } from '../../api/setting-values.ts';
import { DEFAULT_RELAY_COUNT, defaultNetworkLimits, type NetworkLimits } from '../../lightning/network/limits.ts';

const { inboundPerHost, inboundPerNeighbour } = defaultNetworkLimits;

export const connectionSettings = z
  .strictObject({
    maxUnknown: integer(1, 100_000)
      .default(defaultNetworkLimits.maxConnections)
      .describe('Maximum inbound connections of peers without a channel, per transport; channel peers have no limit'),
    maxHandshakes: integer(1, 10_000)
      .default(defaultNetworkLimits.maxHandshakes)
      .describe('Maximum inbound handshakes in progress, per transport, beside those reserved for channel peers'),
    maxPerPeer: integer(2, 64)
      .default(defaultNetworkLimits.maxConnectionsPerPeer)
      .describe('Maximum mesh connections of one peer'),
    hostRate: integer(1, 10_000)
      .default(inboundPerHost.perSecond)
      .describe('New connections per second from one public host'),
    privateHostRate: integer(1, 10_000)
      .default(inboundPerNeighbour.perSecond)
      .describe('New connections per second from one host in a private network, such as a proxy'),
    localhostRate: integer(1, 10_000)
      .default(defaultNetworkLimits.maxInboundPerSecond)
      .describe('New connections per second from this machine, including those through its onion service'),
  })
  .describe('Limits on inbound connections');

export const relaySettings = z
  .strictObject({
    disabled: toggle.describe(
      'Do not relay connections (default: relay on request for peers that have a confirmed channel)',
    ),
    for: list(nodeId, defaultNetworkLimits.maxReservations, '<node id>')
      .default([])
      .describe('Node ids of additional peers that may use this node as a relay without a channel'),
    maxReservations: integer(1, 100_000)
      .default(defaultNetworkLimits.maxReservations)
      .describe('Maximum number of peers for which this node relays'),
    maxCircuitsPerPeer: integer(1, 128)
      .default(defaultNetworkLimits.maxCircuitsPerPeer)
      .describe('Maximum relayed connections to one peer, and to this node through one relay'),
    bytesPerSecond: integer(100_000, 10_000_000_000)
      .default(defaultNetworkLimits.relayBytesPerSecond)
      .describe('Maximum bytes per second that this node relays; a single peer may use half of this'),
    count: integer(0, 4)
      .default(DEFAULT_RELAY_COUNT)
      .describe('Number of relays to use while this node has no public address; 0 uses none'),
    via: list(peer, 4, `<node id>@${MESH_EXAMPLE}`)
      .default([])
      .describe(
        'Relays to use even if they are in a private network or this node seems publicly reachable: <node ' +
          'id>@<multiaddr>',
      ),
  })
  .describe('Relays for nodes behind a NAT');

/** Returns the limits that the settings give to both transports. */
export function networkLimitsOf(config: {
  readonly connections: z.output<typeof connectionSettings>;
  readonly relay: z.output<typeof relaySettings>;
}): Partial<NetworkLimits> {
  const { connections, relay } = config;
  const { hostRate, privateHostRate } = connections;
  return {
    maxConnections: connections.maxUnknown,
    maxHandshakes: connections.maxHandshakes,
    maxConnectionsPerPeer: connections.maxPerPeer,
    inboundPerHost: { burst: Math.max(inboundPerHost.burst, hostRate), perSecond: hostRate },
    inboundPerNeighbour: { burst: Math.max(inboundPerNeighbour.burst, privateHostRate), perSecond: privateHostRate },
    maxInboundPerSecond: connections.localhostRate,
    maxReservations: relay.maxReservations,
    maxCircuitsPerPeer: relay.maxCircuitsPerPeer,
    relayBytesPerSecond: relay.bytesPerSecond,
  };
}
