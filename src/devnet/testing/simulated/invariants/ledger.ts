/** Follows coins through the blocks of a mesh. It asks the nodes only which scripts are theirs. */
import type { Transaction } from 'bitcoinjs-lib';
import { displayHash, hexOf } from '../../../../../protocols/hex.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';

export interface Coin {
  readonly amountSat: bigint;
  /** This node's wallet has the script. */
  readonly owner: MeshNode | undefined;
  /** The owner's cold wallet has the script, so the node's balance does not count it. */
  readonly isCold: boolean;
  readonly madeBy: Transfer;
  spentBy?: Transfer;
}

/** A transfer is a transaction in a block. */
export interface Transfer {
  readonly txid: string;
  readonly inputs: Coin[];
  readonly outputs: Coin[];
}

export class Ledger {
  readonly #transfers = new Map<string, Transfer>();

  constructor({ chain, nodes }: Mesh) {
    const owners = new Map<string, MeshNode | undefined>();
    const ownerOf = (script: Uint8Array): MeshNode | undefined => {
      const key = hexOf(script);
      if (!owners.has(key))
        owners.set(
          key,
          nodes.find(({ node }) => node.wallet.owns(script) || node.wallet.cold.owns(script)),
        );
      return owners.get(key);
    };
    for (const { txid, transaction } of chain.confirmed) this.#add(txid, transaction, ownerOf);
  }

  get coins(): Coin[] {
    return [...this.#transfers.values()].flatMap(({ outputs }) => outputs);
  }

  /** Returns an output of a confirmed transaction, whose id is given as on the wire. */
  coin(txid: Uint8Array, outputIndex: number): Coin | undefined {
    return this.#transfers.get(displayHash(txid))?.outputs[outputIndex];
  }

  #add(txid: string, { ins, outs }: Transaction, ownerOf: (script: Uint8Array) => MeshNode | undefined): void {
    const inputs = ins.flatMap(({ hash, index }) => this.coin(hash, index) ?? []);
    const transfer: Transfer = { txid, inputs, outputs: [] };
    for (const coin of inputs) coin.spentBy = transfer;
    for (const { script, value } of outs) {
      const owner = ownerOf(script);
      const isCold = owner?.node.wallet.owns(script) === false;
      transfer.outputs.push({ amountSat: value, owner, isCold, madeBy: transfer });
    }
    this.#transfers.set(txid, transfer);
  }
}

/** Returns the node whose wallet a coin of a channel came to, at once or through an HTLC transaction and a sweep. */
export function takerOf(coin: Coin): MeshNode | undefined {
  if (coin.owner !== undefined) return coin.owner;
  return coin.spentBy?.outputs.map(takerOf).find((node) => node !== undefined);
}
