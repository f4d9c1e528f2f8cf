/** Adds the control server's routes for the stand-ins of a cluster with a graph. Their commands check the input. */
import { z } from 'zod';
import { ApiError } from '../../../api/errors.ts';
import type { StandIn, TestNetwork } from '../../stand-ins/test-network.ts';
import { asJson } from '../../topology/topology.ts';
import type { ClusterControl } from './control.ts';
import type { Routes } from './routes.ts';

const NUM_LISTED = 20;
const ofNode = z.looseObject({ node: z.string() });

const nodeView = ({ nodeId, originalId, alias, offline, capacitySat }: StandIn) => ({
  nodeId,
  originalId,
  alias,
  offline,
  capacitySat,
});

export function addNetworkRoutes(
  { get, answer }: Routes,
  control: ClusterControl,
  given: TestNetwork | undefined,
): void {
  const network = (): TestNetwork => {
    control.assertReady();
    if (given !== undefined) return given;
    throw new ApiError('refused', 'no_graph', 'this cluster has no stand-in nodes', {
      hint: 'start it with --graph mainnet',
    });
  };
  const post = <Schema extends z.ZodType>(
    path: string,
    schema: Schema,
    act: (input: z.output<Schema>) => object,
  ): void => answer(`/cluster/network/${path}`, schema, async (input) => asJson(await act(input)));
  get('/cluster/network', () => {
    const nodes = network().nodes();
    const largest = nodes.slice(0, NUM_LISTED).map(nodeView);
    return asJson({ numNodes: nodes.length, model: network().model, largest, held: network().held() });
  });
  post('nodes/:node/invoice', ofNode, ({ node, ...terms }) => network().node(node).invoice(terms));
  post('nodes/:node/pay', ofNode, ({ node, ...terms }) =>
    network()
      .node(node)
      .pay({ invoice: undefined, ...terms }),
  );
  post('nodes/:node/set', ofNode, ({ node, ...conditions }) => {
    network().node(node).set(conditions);
    return nodeView(network().node(node));
  });
  const balance = { balanceOf: z.string().optional(), balanceMsat: z.union([z.string(), z.number()]).optional() };
  post(
    'channels/:id/set',
    z.looseObject({ id: z.string(), ...balance }),
    ({ id, balanceOf, balanceMsat, ...conditions }) => {
      const channel = network().channel(id);
      if ((balanceOf === undefined) !== (balanceMsat === undefined))
        throw new ApiError('invalid', 'invalid_request', 'expected both balanceOf and balanceMsat, or neither');
      channel.set(conditions);
      if (balanceOf !== undefined && balanceMsat !== undefined) channel.setBalance(balanceOf, balanceMsat);
      const nodes = channel.nodes.map((node) => ({ ...nodeView(node), balanceMsat: channel.balanceMsat(node) }));
      return { shortChannelId: channel.shortChannelId, capacitySat: channel.capacitySat, nodes };
    },
  );
  post('release', z.strictObject({}), async () => ({ numHtlcs: await network().release() }));
  post('traffic', z.looseObject({ payments: z.any() }), (demand) => network().traffic(demand));
}
