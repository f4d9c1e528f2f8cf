/** Shows the nodes and channels of the network, as learned from gossip. */
import { z } from 'zod';
import { hex, nodeId, nodeRef, sat, shortChannelId, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, SCID } from './examples.ts';
import { skippedRows } from './lists.ts';
import { examplePolicy, policy } from './policies.ts';

const announcedPolicy = policy.extend(withIso({ updatedAt: unixSeconds })).meta({ id: 'AnnouncedPolicy' });

const graphNode = z
  .object({
    nodeId,
    alias: z.string().optional(),
    color: z.string().optional(),
    addresses: z.array(z.string()),
    features: hex.optional(),
    ...withIso({
      updatedAt: unixSeconds
        .optional()
        .meta({ description: 'Absent if no node_announcement was received for the node' }),
    }),
  })
  .meta({ id: 'GraphNode' });

const graphChannel = z
  .object({
    shortChannelId,
    node1: nodeId,
    node2: nodeId,
    capacitySat: sat.optional(),
    spent: z
      .literal(true)
      .optional()
      .meta({
        description:
          'Present if the funding output is spent. The spend may be a splice, so pathfinding still uses the channel, ' +
          'with a penalty',
      }),
    policy1: announcedPolicy.optional().meta({ description: 'Forwarding policy of node1' }),
    policy2: announcedPolicy.optional().meta({ description: 'Forwarding policy of node2' }),
  })
  .meta({ id: 'GraphChannel' });

const exampleAnnounced = { ...examplePolicy, updatedAt: 1_795_000_000 };

export const graphMethods = {
  graph: method({
    summary: 'List the public nodes and channels of the network',
    http: { method: 'GET', path: '/v1/graph' },
    needs: ['read'],
    input: z.strictObject({
      nodeId: nodeRef
        .optional()
        .meta({ description: 'Only this node, its channels and its neighbours (default: the whole network)' }),
    }),
    output: z.object({ nodes: z.array(graphNode), channels: z.array(graphChannel), ...skippedRows }),
    cli: { args: ['nodeId'], example: 'runnel graph' },
    example: {
      input: {},
      output: {
        nodes: [
          {
            nodeId: ALICE,
            alias: 'alice',
            color: '#3399ff',
            addresses: ['/ip4/127.0.0.1/tcp/9735'],
            updatedAt: 1_795_000_000,
          },
          { nodeId: BOB, addresses: [] },
        ],
        channels: [
          { shortChannelId: SCID, node1: ALICE, node2: BOB, capacitySat: '100000', policy1: exampleAnnounced },
        ],
      },
    },
  }),
};
