/** Holds what the nodes of a mesh believe to own against the blocks of their chain. */
import type { Transaction } from 'bitcoinjs-lib';
import { ANCHOR_SAT } from '../../../../machines/commitment/fees.ts';
import { displayHash } from '../../../../protocols/hex.ts';
import type { Sat } from '../../../../protocols/units.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { heightOf, transactionsAt } from '../../cluster/chain/blocks.ts';
import { range } from '../../cluster/topology.ts';
import type { Holdings } from './holdings.ts';

interface Coin {
  readonly amountSat: Sat;
  /** True if the coin comes from a forced close between two nodes of the mesh, and no wallet has spent it since. */
  readonly isOwed: boolean;
  /** True if a script locks the coin, as it does an output of a commitment. A wallet's coin has only a key. */
  readonly isScript: boolean;
}

/** BOLT 3, "Commitment Transaction": the upper 8 bits of its locktime are 0x20. */
const isCommitment = ({ locktime }: Transaction): boolean => locktime >>> 24 === 0x20;
const P2WSH_LENGTH = 34;

/**
 * Checks that each coin of a wallet and each open channel is unspent, with its amount, and that a wallet has all that
 * came out of a forced close.
 */
export async function chainFaults(rpc: ChainRpc, nodes: readonly Holdings[]): Promise<string[]> {
  const known = nodes.filter(({ own }) => own !== undefined);
  const fundings = known.flatMap(({ channels }) =>
    channels.flatMap(({ nodeId, fundingOutpoint = [] }) =>
      known.some(({ id }) => id === nodeId) ? fundingOutpoint : [],
    ),
  );
  const unspent = await unspentCoins(rpc, new Set(fundings));
  const faults: string[] = [];
  const inWallets = new Set<string>();
  const check = (what: string, outpoint: string, amountSat: Sat): void => {
    const onChain = unspent.get(outpoint)?.amountSat;
    if (onChain === amountSat) return;
    faults.push(`${what} ${outpoint} of ${amountSat} sat, but the chain has ${onChain ?? 'no such unspent output'}`);
  };
  for (const { name, channels, own } of known) {
    for (const { outpoint, amountSat } of own?.utxos ?? []) {
      check(`${name}'s wallet counts`, outpoint, amountSat);
      inWallets.add(outpoint);
    }
    for (const { state, fundingOutpoint = '', capacitySat, splice } of channels) {
      // A splice spends the funding before the channel leaves it.
      if (state === 'normal' && splice === undefined) check(`${name} has a channel on`, fundingOutpoint, capacitySat);
    }
  }
  for (const [outpoint, { amountSat, isOwed, isScript }] of unspent) {
    // An anchor is not worth the fee that would spend it.
    if (!isOwed || inWallets.has(outpoint) || (isScript && amountSat === ANCHOR_SAT)) continue;
    faults.push(`no wallet has ${outpoint}, ${amountSat} sat of a channel that was force closed`);
  }
  return faults;
}

async function unspentCoins(rpc: ChainRpc, fundings: ReadonlySet<string>): Promise<Map<string, Coin>> {
  const coins = new Map<string, Coin>();
  for (const before of range(0, await heightOf(rpc))) {
    for (const transaction of await transactionsAt(rpc, before + 1)) {
      const spent = transaction.ins.map(({ hash, index }) => `${displayHash(hash)}:${index}`);
      const isOwed = spent.some((outpoint) => {
        const coin = coins.get(outpoint);
        return fundings.has(outpoint) ? isCommitment(transaction) : coin?.isOwed === true && coin.isScript;
      });
      for (const outpoint of spent) coins.delete(outpoint);
      const txid = transaction.getId();
      for (const [index, { value, script }] of transaction.outs.entries()) {
        if (value > 0n)
          coins.set(`${txid}:${index}`, { amountSat: value, isOwed, isScript: script.length === P2WSH_LENGTH });
      }
    }
  }
  return coins;
}
