/** Methods that list peers, connect to them and disconnect from them. */
import { z } from 'zod';
import { count, hex, nodeId, nodeRef, peerAddress, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';

const peer = z
  .object({
    nodeId,
    alias: z.string().optional(),
    address: z
      .string()
      .optional()
      .meta({ description: 'Address of the present or last connection: host:port (Lightning) or a multiaddr (mesh)' }),
    connected: z.boolean(),
    inbound: z.boolean().optional().meta({ description: 'Whether the peer opened the connection' }),
    relay: nodeId
      .optional()
      .meta({ description: 'The node through which the connection goes; absent if it is direct' }),
    ...withIso({ connectedAt: unixSeconds.optional() }),
    features: hex.optional().meta({ description: "The peer's feature bits, in hex, from its init message" }),
    numChannels: count,
    heldApart: z
      .boolean()
      .optional()
      .meta({ description: 'Whether `disconnect --stay` keeps the peer away; `connect` ends that' }),
  })
  .meta({ id: 'Peer' });

export const peersMethods = {
  connect: method({
    summary: 'Connect to a node',
    description:
      'Without an address, the node looks for one in the mesh and in gossip. Returns once the connection is ready ' +
      'for use. The node reconnects by itself to peers that it has channels with. It also reconnects to a peer that ' +
      'you name here by its full id, even after a restart, until `runnel disconnect`.\n\n' +
      'Alias and first digits of an id are enough for peers and nodes with channels only.',
    http: { method: 'POST', path: '/v1/peers', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ nodeId: nodeRef, address: peerAddress.optional() }),
    output: peer.extend({
      untriedAddress: z.string().optional().meta({
        description: 'The given address, if the peer was connected already at another one: it was not tried',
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
      'The node forgets that you have connected to the peer. ' +
      'A peer that has channels with this node needs --force or --stay, since its channels cannot be used ' +
      'meanwhile. With --force the node soon reconnects to such a peer. With --stay it keeps away from the peer, ' +
      'and refuses its connections, until `runnel connect` or a restart.',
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
    output: z.object({ peers: z.array(peer) }),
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
