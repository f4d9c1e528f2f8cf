/** Provides coins for the nodes' wallets. */
import type { Sat } from '../../../protocols/units.ts';
import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import { COINBASE_MATURITY, payFromFaucet } from './chain/faucet.ts';
import type { Cluster } from './cluster.ts';
import { implementationsOf } from './foreign/mixed.ts';
import { FIRST_USABLE_HEIGHT } from './foreign/shared-chain.ts';
import type { NodeProcess } from './node-process.ts';
import { range } from './topology.ts';
import { patienceMs, waitUntil } from './wait.ts';

/** A coin from the faucet is as large as a reward at `FIRST_USABLE_HEIGHT`, and funds the largest channel. */
const FAUCET_COIN_SAT = 1_250_000_000n;
/** This amount is for the fees of a channel's transactions. */
const FEES_SAT = 100_000n;

/** Describes a channel that a node is about to fund. */
export interface Need {
  readonly node: NodeProcess;
  readonly amountSat: Sat;
}

/**
 * Gives each node the coins for the channels that it will open. Each channel gets a coin of its own, so
 * that no channel has to wait for the change of another. One more coin pays the fees when channels end, and
 * another lets its user open a channel without touching that one. Resolves once the wallets hold the coins.
 * The nodes named in `empty` get none unless they have a need.
 */
export async function fundWallets(
  { chain, nodes }: Cluster,
  needs: readonly Need[],
  empty: readonly string[] = [],
): Promise<void> {
  const addresses: string[] = [];
  const spares: string[] = [];
  for (const node of nodes) {
    const own = needs.filter((need) => need.node === node);
    if (own.length === 0 && empty.includes(node.name)) continue;
    const { onchain } = await node.client.balance();
    if (onchain.confirmedSat > total(own)) continue;
    for (const _ of range(0, own.length + 1)) addresses.push((await node.client.newaddress()).address);
    spares.push((await node.client.newaddress()).address);
  }
  // The spare coins come last, since the reward halves every 150 blocks.
  await giveCoins(chain, [...addresses, ...spares], implementationsOf(nodes).length > 0);
  // eclair takes note of a block only after two seconds. It need not be waited for, since its wallet is bitcoind's.
  await waitForChain({ chain, nodes: nodes.filter(({ implementation }) => implementation !== 'eclair') });
  await waitUntil('every wallet is funded', patienceMs(nodes), async () => {
    for (const node of nodes) {
      const wanted = total(needs.filter((need) => need.node === node));
      const { onchain } = await node.client.balance();
      if (onchain.confirmedSat < wanted) return `${node.name} has ${onchain.confirmedSat} of ${wanted} sat`;
    }
    return undefined;
  });
}

/**
 * Gives each address a coin that can be spent at once. Other implementations need seconds for the blocks in which a
 * reward matures. So in a mixed cluster the faucet pays, from the blocks that were mined before the nodes started.
 */
export async function giveCoins(
  chain: Pick<Cluster['chain'], 'mine'> & { readonly rpc: ChainRpc },
  addresses: readonly string[],
  isMixed: boolean,
): Promise<void> {
  if (addresses.length === 0) return;
  if (isMixed && addresses.length <= FIRST_USABLE_HEIGHT - COINBASE_MATURITY) {
    await payFromFaucet(
      chain.rpc,
      addresses.map((address) => ({ address, amountSat: FAUCET_COIN_SAT })),
    );
    return chain.mine(1);
  }
  for (const address of addresses) await chain.mine(1, address);
  await chain.mine(COINBASE_MATURITY);
}

/** Waits until every node has handled the chain's tip. */
export async function waitForChain({ chain, nodes }: Pick<Cluster, 'chain' | 'nodes'>): Promise<void> {
  const height = await chain.height();
  await waitUntil(`every node has seen block ${height}`, patienceMs(nodes), async () => {
    for (const node of nodes) {
      const { blockHeight } = await node.client.getinfo();
      if (blockHeight < height) return `${node.name} is at block ${blockHeight}`;
    }
    return undefined;
  });
}

function total(needs: readonly Need[]): Sat {
  return needs.reduce((sum, { amountSat }) => sum + amountSat + FEES_SAT, 0n);
}
