/** Methods that list peers, connect to them and disconnect from them. */
import { z } from 'zod';
import { count, hex, nodeId, nodeRef, peerAddress, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';
import { skippedRows } from './lists.ts';

const peer = z
  .object({
    nodeId,
    alias: z.string().optional(),
    address: z
      .string()
      .optional()
      .meta({ description: 'Address of the current or last connection: host:port (Lightning) or a multiaddr (mesh)' }),
    connected: z.boolean(),
    inbound: z.boolean().optional().meta({ description: 'Whether the peer opened the connection' }),
    relay: nodeId.optional().meta({ description: 'Node that relays the connection; absent for a direct connection' }),
    ...withIso({ connectedAt: unixSeconds.optional() }),
    features: hex.optional().meta({ description: "The peer's feature bits, in hex, from its init message" }),
    numChannels: count,
    heldApart: z
      .boolean()
      .optional()
      .meta({ description: 'Whether `disconnect --stay` blocks connections with the peer; `connect` lifts the block' }),
  })
  .meta({ id: 'Peer' });

export const peersMethods = {
  connect: method({
    summary: 'Connect to a node',
    description:
      'If you give no address, the node looks one up in the mesh and in gossip. The command returns once the ' +
      'connection is ready. The node reconnects automatically to its channel peers. If you give the full node id, ' +
      'the connection is also persistent across restarts, until you run `runnel disconnect`.\n\n' +
      'An alias or id prefix is accepted only for existing peers and for nodes that have a channel with this node.',
    http: { method: 'POST', path: '/v1/peers', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      nodeId: nodeRef,
      address: peerAddress.optional(),
      temporary: z.boolean().optional().meta({ description: 'Do not make the connection persistent' }),
    }),
    output: peer.extend({
      untriedAddress: z
        .string()
        .optional()
        .meta({
          description:
            'The address that you gave; present if it was not tried because the peer was already connected at another ' +
            'address',
        }),
    }),
    cli: { args: ['nodeId', 'address'], example: `runnel connect ${BOB}@127.0.0.1:9735` },
    example: {
      input: { nodeId: BOB, address: '/ip4/127.0.0.1/tcp/9736' },
      output: {
        nodeId: BOB,
        alias: 'bob',
        address: '/ip4/127.0.0.1/tcp/9736',
        connected: true,
        inbound: false,
        numChannels: 0,
      },
    },
  }),
  disconnect: method({
    summary: 'Disconnect from a peer',
    description:
      'Also removes the peer from the persistent peers. Disconnecting a channel peer requires --force or --stay, ' +
      'since its channels are unusable while it is offline. With --force, the node soon reconnects. With --stay, the ' +
      "node neither reconnects nor accepts the peer's connections, until `runnel connect` or a restart.",
    http: { method: 'DELETE', path: '/v1/peers/{nodeId}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({
      nodeId: nodeRef,
      force: z
        .boolean()
        .optional()
        .meta({ description: 'Disconnect even if the peer has channels with this node; the node reconnects' }),
      stay: z
        .boolean()
        .optional()
        .meta({ description: 'Disconnect and stay disconnected until `runnel connect` or a restart' }),
    }),
    output: z.object({}),
    cli: { args: ['nodeId'], example: `runnel disconnect ${BOB}` },
    example: { input: { nodeId: BOB, force: true }, output: {} },
  }),
  peers: method({
    summary: 'List connected peers, and those that the node reconnects to',
    http: { method: 'GET', path: '/v1/peers' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ peers: z.array(peer), ...skippedRows }),
    cli: { args: [], example: 'runnel peers' },
    example: {
      input: {},
      output: {
        peers: [
          {
            nodeId: BOB,
            alias: 'bob',
            address: '/ip4/127.0.0.1/tcp/9736',
            connected: true,
            inbound: false,
            connectedAt: 1_795_000_000,
            features: '80000000002002',
            numChannels: 1,
          },
        ],
      },
    },
  }),
};
