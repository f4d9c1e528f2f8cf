import { buildFilter, filterHeaderOf } from '../../../../protocols/bitcoin/block-filter.ts';
import { NO_HASH } from '../../../../protocols/bitcoin/messages.ts';
import { hash256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, displayHash } from '../../../../protocols/hex.ts';
import type { BlockNode } from '../block-node.ts';
import type { ChainBlock } from '../consensus/block.ts';

/** `hash` and `header` are hex in display order. */
export interface IndexedFilter {
  readonly filter: Uint8Array;
  readonly hash: string;
  readonly header: string;
}

/** BIP 158, "Contents": the scripts that a block pays to. */
export const paidScripts = ({ block }: BlockNode): Uint8Array[] =>
  block.transactions.flatMap(({ transaction }) => transaction.outs.map(({ script }) => script));

/** BIP 158, "Contents": the scripts that a block spends from. */
export const spentScripts = ({ spent = [] }: BlockNode): Uint8Array[] => spent.flat().map(({ script }) => script);

/** Makes the compact filters of blocks when they are first asked for, and keeps them. */
export class FilterIndex {
  readonly #scriptsOf: (node: BlockNode) => readonly Uint8Array[];
  readonly #filters = new WeakMap<ChainBlock, IndexedFilter>();

  constructor(scriptsOf: (node: BlockNode) => readonly Uint8Array[]) {
    this.#scriptsOf = scriptsOf;
  }

  /** The block must have been on the active chain. */
  of(node: BlockNode): IndexedFilter {
    const missing: BlockNode[] = [];
    let below = node.previous;
    for (; below !== undefined && !this.#filters.has(below.block); below = below.previous) missing.push(below);
    let header = below === undefined ? NO_HASH : this.#indexed(below, NO_HASH).header;
    for (const each of missing.reverse()) ({ header } = this.#indexed(each, header));
    return this.#indexed(node, header);
  }

  #indexed(node: BlockNode, previousHeader: string): IndexedFilter {
    const known = this.#filters.get(node.block);
    if (known !== undefined) return known;
    const filter = buildFilter(node.hash, this.#scriptsOf(node));
    const hash = hash256(filter);
    const header = filterHeaderOf(hash, bytesOf(previousHeader).reverse());
    const indexed = { filter, hash: displayHash(hash), header: displayHash(header) };
    this.#filters.set(node.block, indexed);
    return indexed;
  }
}

/** All chains share this, since a block has the same filter in each, and simulations replay the same blocks. */
export const trueFilters = new FilterIndex((node) => [...paidScripts(node), ...spentScripts(node)]);
