import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { Chain } from '../../../src/bitcoin/chain/chain.ts';
import { BroadcastRejectedError, NeedsFullNodeError } from '../../../src/bitcoin/chain/errors.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';

/** A test sets and reads these for the light chain of one node. */
export interface Light {
  /** So many of the newest blocks come whole. */
  wholeBlocks: number;
  checkpoint: number;
  /** The peers say that they lack every transaction, although they relay it. */
  hides: boolean;
  /** The peers show these transactions, which no mempool has. */
  madeUp: Transaction[];
  /** The heights of the blocks that came whole. */
  readonly fetched: number[];
}

/** Restarts a node of a mesh on a chain that keeps the contract of a light backend, without the P2P protocol. */
export async function makeLight(mesh: Mesh, node: MeshNode): Promise<Light> {
  const light: Light = { wholeBlocks: 6, checkpoint: 0, hides: false, madeUp: [], fetched: [] };
  const program = node as unknown as { chainOf: (...given: unknown[]) => Chain };
  const full = program.chainOf.bind(node);
  program.chainOf = (...given) => asLight(full(...given), mesh, light);
  await mesh.outcome(node.stop());
  node.start();
  await mesh.until('the light node is up', () => node.isReady);
  return light;
}

function asLight(full: Chain, mesh: Mesh, light: Light): Chain {
  const { state, mempool } = mesh.chain.embedded;
  const cannot = (what: string) => Promise.reject(new NeedsFullNodeError(what));
  const unrefused = (error: unknown): void => {
    if (!(error instanceof BroadcastRejectedError)) throw error;
  };
  const spentScript = ({ hash, index }: Transaction['ins'][number]): Uint8Array[] => {
    const place = state.locate(displayTxid(hash));
    const output = place?.node.block.transactions[place.index]?.transaction.outs[index];
    return output === undefined ? [] : [output.script];
  };
  const matches = (transactions: readonly Transaction[], scripts: readonly Uint8Array[]): boolean => {
    const watched = new Set(scripts.map((script) => hexOf(script)));
    return transactions
      .flatMap(({ ins, outs }) => [...ins.flatMap(spentScript), ...outs.map(({ script }) => script)])
      .some((script) => watched.has(hexOf(script)));
  };
  return {
    light: {
      peers: () => ['10.0.0.1:18444', '10.0.0.2:18444'].map((address) => ({ address, hasFilters: true })),
      async fateOf(txid) {
        await new Promise<void>((resolve) => void mesh.clock.setTimer(500, resolve));
        const isWaiting = [...mempool.entries()].some(({ transaction }) => transaction.txid === txid);
        return (isWaiting && !light.hides) || state.locate(txid) !== undefined ? 'relayed' : 'unknown';
      },
    },
    network: () => full.network(),
    tip: () => full.tip(),
    blockAt: (height) => (height < light.checkpoint ? cannot('read so old a block') : full.blockAt(height)),
    blockTime: (height) => (height < light.checkpoint ? cannot('read so old a block') : full.blockTime(height)),
    fetchBlock: (ref) => full.fetchBlock(ref),
    follow: (from, onEvent, onError, onCaughtUp, watchedScripts) =>
      full.follow(
        from,
        (event) => {
          if (event.type !== 'blockConnected') return onEvent(event);
          const { block } = event;
          const scripts = mesh.chain.height - block.height < light.wholeBlocks ? undefined : watchedScripts?.();
          if (scripts !== undefined && !matches(block.transactions, scripts))
            return onEvent({ ...event, block: { ...block, transactions: [] } });
          light.fetched.push(block.height);
          return onEvent(event);
        },
        onError,
        onCaughtUp,
      ),
    broadcast: (transaction) => full.broadcast(transaction).catch(unrefused),
    submitPackage: (transactions) => full.submitPackage(transactions).catch(unrefused),
    outputAt: () => cannot('look up an output'),
    unspentOutput: () => cannot('look up an output'),
    mempoolSpends: async (outputs, likely = []) => {
      // Only a spend whose txid is known is sure to be found.
      const real = (await full.mempoolSpends(outputs, likely)).filter((spend) => likely.includes(spend.getId()));
      return [...light.madeUp, ...real];
    },
    feeratePerKw: (targetBlocks) => full.feeratePerKw(targetBlocks),
    floorFeeratePerKw: () => full.floorFeeratePerKw(),
  };
}
