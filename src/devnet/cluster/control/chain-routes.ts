/** Adds the control server's routes for chain and time. */
import * as inputs from '../chain/inputs.ts';
import type { ClusterControl } from './control.ts';
import type { Routes } from './routes.ts';

export function addChainRoutes({ get, post, answer }: Routes, control: ClusterControl): void {
  get('/cluster/chain', () => control.chain.status());
  post('/cluster/mine', inputs.mineInput, ({ blocks }) => control.mine(blocks));
  post('/cluster/automine', inputs.autoMineInput, (how) => control.onChain(async (chain) => chain.autoMine(how)));
  post('/cluster/reorg', inputs.reorgInput, ({ depth }) => control.onChain((chain) => chain.reorg(depth)));
  post('/cluster/fees', inputs.feesInput, (fees) => control.onChain((chain) => chain.fees(fees)));
  post('/cluster/warp', inputs.warpInput, ({ by }) => control.onChain((chain) => chain.warp(by)));
  post('/cluster/withhold', inputs.withholdInput, ({ txid, blocks }) =>
    control.onChain((chain) => chain.withhold(txid, blocks)),
  );
  answer('/cluster/faucet', inputs.faucetInput, async (payment) => ({
    txid: await control.onChain((chain) => chain.faucet(payment)),
  }));
}
