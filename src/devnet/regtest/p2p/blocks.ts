/** Answers a peer's questions about headers, blocks and filters as Bitcoin Core does. */
import { concat } from 'uint8arrays';
import { compactSize } from '../../../../protocols/bitcoin/fields.ts';
import {
  BASIC_FILTER,
  INVENTORY,
  MAX_FILTER_HASHES,
  MAX_FILTERS,
  MAX_HEADERS,
  NO_HASH,
  type BitcoinMessage,
  type InventoryItem,
  type MessageOf,
} from '../../../../protocols/bitcoin/messages.ts';
import { Writer } from '../../../../protocols/wire/writer.ts';
import type { BlockNode } from '../block-node.ts';
import type { ChainState } from '../chain-state.ts';
import type { ChainBlock } from '../consensus/block.ts';
import type { FilterIndex } from './filter-index.ts';
import { withoutWitness } from './relay.ts';

const HEADER_BYTES = 80;
/** More new blocks than these are announced by an `inv` of the tip. */
const MAX_ANNOUNCED_HEADERS = 8;

/** Thrown for a message after which Bitcoin Core disconnects. */
export class Misbehaviour extends Error {}

/** Serves the blocks of a chain to one peer. */
export class BlockService {
  /** BIP 130 */
  prefersHeaders = false;
  readonly #chain: ChainState;
  readonly #filters: FilterIndex | undefined;
  /** The peer has been sent the headers up to this block. */
  #sent: BlockNode | undefined;
  #announced: BlockNode;

  constructor(chain: ChainState, filters: FilterIndex | undefined) {
    this.#chain = chain;
    this.#filters = filters;
    this.#announced = chain.tip;
  }

  /** Announces the tip if it is new. A tip that has only moved down is not announced. */
  news(): BitcoinMessage[] {
    const { tip } = this.#chain;
    const isNew = this.#forkOf(this.#announced) !== tip;
    this.#announced = tip;
    if (!isNew) return [];
    const known = this.#sent && this.#forkOf(this.#sent);
    if (known === tip) return [];
    if (!this.prefersHeaders || known === undefined || tip.height - known.height > MAX_ANNOUNCED_HEADERS)
      return [{ command: 'inv', items: [{ type: INVENTORY.block, hash: tip.hash }] }];
    this.#sent = tip;
    return [headersOf(ancestry(tip, known.height + 1))];
  }

  headers({ locator, stopHash }: MessageOf<'getheaders'>): BitcoinMessage[] {
    const chain = this.#chain;
    const stop = this.#served(stopHash);
    if (locator.length === 0) return stop === undefined ? [] : [headersOf([stop])];
    const known = locator.map((hash) => chain.find(hash)).find((node) => node !== undefined && chain.isActive(node));
    const from = (known?.height ?? 0) + 1;
    const stops = stop !== undefined && stop.height >= from && chain.isActive(stop);
    const last = chain.at(Math.min(from + MAX_HEADERS - 1, stops ? stop.height : Infinity)) ?? chain.tip;
    this.#sent = last;
    return [headersOf(ancestry(last, from))];
  }

  /** A request for an unknown block gets no answer, not even `notfound`. */
  block({ type, hash }: InventoryItem): BitcoinMessage[] {
    const block = this.#served(hash)?.block;
    if (block === undefined) return [];
    return [{ command: 'block', bytes: type === INVENTORY.witnessBlock ? block.raw : stripped(block) }];
  }

  /** BIP 157, "getcfilters". Throws `Misbehaviour`. */
  filters(request: MessageOf<'getcfilters'>): BitcoinMessage[] {
    const { index, nodes } = this.#range(request, MAX_FILTERS);
    return nodes.map((node) => ({
      command: 'cfilter',
      filterType: BASIC_FILTER,
      blockHash: node.hash,
      filter: index.of(node).filter,
    }));
  }

  /** BIP 157, "getcfheaders". Throws `Misbehaviour`. */
  filterHeaders(request: MessageOf<'getcfheaders'>): BitcoinMessage[] {
    const { index, nodes } = this.#range(request, MAX_FILTER_HASHES);
    const below = nodes[0]?.previous;
    const previousHeader = below === undefined ? NO_HASH : index.of(below).header;
    const filterHashes = nodes.map((node) => index.of(node).hash);
    const { stopHash } = request;
    return [{ command: 'cfheaders', filterType: BASIC_FILTER, stopHash, previousHeader, filterHashes }];
  }

  #range(
    { filterType, startHeight, stopHash }: MessageOf<'getcfilters' | 'getcfheaders'>,
    most: number,
  ): { index: FilterIndex; nodes: BlockNode[] } {
    if (filterType !== BASIC_FILTER || this.#filters === undefined)
      throw new Misbehaviour(`it asked for filters of type ${filterType}, which this node does not serve`);
    const stop = this.#served(stopHash);
    if (stop === undefined) throw new Misbehaviour(`it asked for the filter of the unknown block ${stopHash}`);
    if (startHeight > stop.height || stop.height - startHeight >= most)
      throw new Misbehaviour(`it asked for the filters from height ${startHeight} to ${stop.height}`);
    return { index: this.#filters, nodes: ancestry(stop, startHeight) };
  }

  /** Of other branches, only blocks are served that were once connected and have not been found invalid since. */
  #served(hash: string): BlockNode | undefined {
    const node = this.#chain.find(hash);
    if (node === undefined || this.#chain.isActive(node)) return node;
    return node.spent !== undefined && node.failure === undefined ? node : undefined;
  }

  /** Returns the highest block of the active chain that is this block or one of its ancestors. */
  #forkOf(node: BlockNode): BlockNode {
    let fork = node;
    while (!this.#chain.isActive(fork) && fork.previous !== undefined) fork = fork.previous;
    return fork;
  }
}

/** Returns the blocks from a height up to `last`, the lowest first. */
function ancestry(last: BlockNode, fromHeight: number): BlockNode[] {
  const nodes: BlockNode[] = [];
  for (let node: BlockNode | undefined = last; node !== undefined && node.height >= fromHeight; node = node.previous)
    nodes.push(node);
  return nodes.reverse();
}

const headersOf = (nodes: readonly BlockNode[]): BitcoinMessage => ({
  command: 'headers',
  headers: nodes.map(({ block }) => block.raw.subarray(0, HEADER_BYTES)),
});

function stripped({ raw, transactions }: ChainBlock): Uint8Array {
  const count = new Writer();
  compactSize.write(count, BigInt(transactions.length));
  return concat([raw.subarray(0, HEADER_BYTES), count.finish(), ...transactions.map(withoutWitness)]);
}
