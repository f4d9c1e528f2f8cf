/** Adds the control server's routes for the stand-ins of a cluster with a graph. Their commands check the input. */
import { z } from 'zod';
import { ApiError } from '../../../api/errors.ts';
import type { TestNetwork } from '../../stand-ins/test-network.ts';
import { asJson } from '../../topology/topology.ts';
import type { ClusterControl } from './control.ts';
import type { Routes } from './routes.ts';

const NUM_LISTED = 20;
const orUnset = z.unknown().transform((value) => (value === '' ? undefined : value));

export function addNetworkRoutes({ get, answer }: Routes, control: ClusterControl, given?: TestNetwork): void {
  const network = (): TestNetwork => {
    control.assertReady();
    if (given !== undefined) return given;
    throw new ApiError('refused', 'no_graph', 'this cluster has no stand-ins', {
      hint: 'start it with --graph mainnet',
    });
  };
  const post = (path: string, act: (ref: string, input: never) => unknown): void =>
    answer(
      `/cluster/network/${path}`,
      z.object({ ref: z.string().default('') }).catchall(orUnset),
      async ({ ref, ...input }) => asJson((await act(ref, input as never)) ?? {}),
    );
  get('/cluster/network', () =>
    asJson({ model: network().model, largest: network().nodes().slice(0, NUM_LISTED), held: network().held() }),
  );
  post('nodes/:ref/invoice', (ref, terms) => network().node(ref).invoice(terms));
  post('nodes/:ref/pay', (ref, terms) => network().node(ref).pay(terms));
  post('nodes/:ref/set', (ref, conditions) => network().node(ref).set(conditions));
  post('channels/:ref/set', (ref, { balanceOf, balanceMsat, ...conditions }: Record<string, string>) => {
    const channel = network().channel(ref);
    if ((balanceOf === undefined) !== (balanceMsat === undefined))
      throw new ApiError('invalid', 'invalid_request', 'expected both balanceOf and balanceMsat, or neither');
    channel.set(conditions);
    if (balanceOf !== undefined) channel.setBalance(balanceOf, balanceMsat ?? '');
    return { nodes: channel.nodes.map((node) => ({ ...node, balanceMsat: channel.balanceMsat(node) })) };
  });
  post('release', async () => ({ numHtlcs: await network().release() }));
  post('traffic', (_, demand) => network().traffic(demand));
}
