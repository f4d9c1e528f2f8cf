import { keepTerms } from '../../../api/contract/keep-htlcs.ts';
/** Adds the control server's routes by which a node keeps HTLCs and gives them back. */
import type { Input } from '../../../features/all/contract.ts';
import { nodeInput } from './contract.ts';
import type { ClusterControl } from './control.ts';
import { assertUp } from './controlled-node.ts';
import type { Routes } from './routes.ts';

export function addHoldRoutes({ answer }: Routes, control: ClusterControl): void {
  const keep = async (name: string, terms: Input<'keephtlcs'>) => {
    const node = control.node(name);
    control.assertReady();
    assertUp(node);
    const { numHtlcs, amountMsat } = await node.client.keephtlcs(terms);
    return { numHtlcs, amountMsat: String(amountMsat) };
  };
  answer('/cluster/nodes/:name/hold', nodeInput.extend(keepTerms), ({ name, ...terms }) => keep(name, terms));
  answer('/cluster/nodes/:name/release', nodeInput, ({ name }) => keep(name, { share: 0 }));
}
