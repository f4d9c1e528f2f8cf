import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import type { Direction } from '../routing/graph/channel.ts';
import { grown } from '../routing/graph/typed-arrays.ts';

/**
 * Says why the node believes that a channel exists. Only a light node takes a peer's word for it. A `given` channel is
 * part of a test network's graph. It has no messages, and is never stored, passed on or pruned.
 */
export type Evidence = (typeof EVIDENCE)[number];
/** The indexes are stored. */
export const EVIDENCE = ['chain', 'trusted_peer', 'stranger', 'given'] as const;

/** Holds the chain's facts about a channel, from its acceptance on. */
export interface ChannelFacts {
  /** The default is `chain`. */
  readonly evidence?: Evidence;
  /** This is 0 for an unchecked channel, whose updates stand in for it. */
  readonly capacitySat: Sat;
  /** Hex, in display order. An unchecked channel has its `fundingKey` here. */
  readonly fundingTxid: DisplayTxid;
  /** Seconds since 1970. */
  readonly addedAt: number;
  /**
   * The height at which the funding output was spent, or vanished in a reorg. Undefined while the output is unspent.
   */
  readonly spentHeight: number | undefined;
}

/** Holds what the graph does not store about a channel, by the channel's index in the graph. */
export interface KnownColumns {
  /** 32 bytes for each channel, in display order. */
  readonly fundingTxid: Uint8Array;
  readonly addedAt: Uint32Array;
  /** The height of the spend, or `STANDS` while the funding output is unspent. */
  readonly spentHeight: Uint32Array;
  /** Bit 0 says that this node knows every feature that the channel requires. The others index `EVIDENCE`. */
  readonly featuresKnown: Uint8Array;
  /** The checksums of a channel's two updates, at `2c` and `2c + 1`. 0 means that there is no update. */
  readonly checksum: Uint32Array;
}

type GrowingColumns = { -readonly [Name in keyof KnownColumns]: KnownColumns[Name] };

const TXID_BYTES = 32;
export const STANDS = 0xffff_ffff;

export const flagsOf = (featuresKnown: boolean, evidence: Evidence): number =>
  (EVIDENCE.indexOf(evidence) << 1) | (featuresKnown ? 1 : 0);

/** Shows a channel in the store's memory. Use the view at once, since another channel may take its place. */
export class KnownChannel implements Omit<ChannelFacts, 'capacitySat'> {
  readonly #columns: KnownColumns;
  readonly #index: number;

  constructor(columns: KnownColumns, index: number) {
    this.#columns = columns;
    this.#index = index;
  }

  get fundingTxid(): DisplayTxid {
    return hexOf(this.#columns.fundingTxid.subarray(this.#index * TXID_BYTES, (this.#index + 1) * TXID_BYTES));
  }

  get addedAt(): number {
    return this.#columns.addedAt[this.#index] as number;
  }

  get spentHeight(): number | undefined {
    const height = this.#columns.spentHeight[this.#index];
    return height === STANDS ? undefined : height;
  }

  set spentHeight(height: number | undefined) {
    this.#columns.spentHeight[this.#index] = height ?? STANDS;
  }

  get featuresKnown(): boolean {
    return ((this.#columns.featuresKnown[this.#index] as number) & 1) === 1;
  }

  get evidence(): Evidence {
    return EVIDENCE[(this.#columns.featuresKnown[this.#index] as number) >> 1] as Evidence;
  }

  checksum(direction: Direction): number {
    return this.#columns.checksum[2 * this.#index + direction] as number;
  }

  setChecksum(direction: Direction, checksum: number): void {
    this.#columns.checksum[2 * this.#index + direction] = checksum;
  }
}

/**
 * Holds the channels that the store knows, in flat arrays like the graph's. A start uses the arrays as they were
 * written.
 */
export class KnownChannels {
  readonly #graph: ChannelGraph;
  readonly #columns: GrowingColumns = {
    fundingTxid: new Uint8Array(0),
    addedAt: new Uint32Array(0),
    spentHeight: new Uint32Array(0),
    featuresKnown: new Uint8Array(0),
    checksum: new Uint32Array(0),
  };
  /**
   * A hash table finds channels by their funding transaction. It has as many lists as there is room for channels. These
   * two arrays hold the first channel of each list and the next one after each channel, or -1.
   */
  #firstOf = new Int32Array(0);
  #nextOf = new Int32Array(0);
  /** The number of channels for each index of `EVIDENCE`. */
  readonly #counts = new Int32Array(EVIDENCE.length);

  constructor(graph: ChannelGraph) {
    this.#graph = graph;
  }

  /** The number of channels from gossip. */
  get size(): number {
    return this.#graph.channelCount - this.countOf('given');
  }

  countOf(evidence: Evidence): number {
    return this.#counts[EVIDENCE.indexOf(evidence)] as number;
  }

  setEvidence(scid: bigint, evidence: Evidence): void {
    const c = this.#graph.channelIndex(scid);
    if (c === undefined) return;
    const { featuresKnown } = this.#columns;
    this.#count(c, -1);
    featuresKnown[c] = flagsOf(((featuresKnown[c] as number) & 1) === 1, evidence);
    this.#count(c, 1);
  }

  get(scid: bigint): KnownChannel | undefined {
    const c = this.#graph.channelIndex(scid);
    return c === undefined ? undefined : new KnownChannel(this.#columns, c);
  }

  /** Yields the channels from gossip. */
  *entries(): IterableIterator<[scid: bigint, known: KnownChannel]> {
    for (const c of this.#graph.channelIndices()) {
      const known = new KnownChannel(this.#columns, c);
      if (known.evidence !== 'given') yield [this.#graph.arrays().shortChannelId[c] as bigint, known];
    }
  }

  /** Returns the spent channels. Each block asks for them, so this reads one array, and looks up no other channel. */
  spent(): [scid: bigint, spentHeight: number][] {
    const { spentHeight } = this.#columns;
    const { shortChannelId } = this.#graph.arrays();
    const found: [bigint, number][] = [];
    for (let c = 0, end = Math.min(this.#graph.channelSlots, spentHeight.length); c < end; c++) {
      if (spentHeight[c] === STANDS) continue;
      const scid = shortChannelId[c] as bigint;
      // The slot of a removed channel keeps its values.
      if (this.#graph.channelIndex(scid) === c) found.push([scid, spentHeight[c] as number]);
    }
    return found;
  }

  /** Returns the channel with this funding output, or undefined if there is none. */
  at(txid: DisplayTxid, outputIndex: number): bigint | undefined {
    const { shortChannelId } = this.#graph.arrays();
    let gone: bigint | undefined;
    for (
      let c = this.#firstOf[Number.parseInt(txid.slice(-8), 16) % this.#firstOf.length] ?? -1;
      c !== -1;
      c = this.#nextOf[c] as number
    ) {
      const scid = shortChannelId[c] as bigint;
      const known = new KnownChannel(this.#columns, c);
      if (scidToParts(scid).outputIndex !== outputIndex || known.fundingTxid !== txid) continue;
      // After a reorg, the store may have an output at two places in the chain. It is gone from one of them.
      if (known.spentHeight === undefined) return scid;
      gone = scid;
    }
    return gone;
  }

  /** Adds a channel that has just come into the graph. */
  add(scid: bigint, facts: Omit<ChannelFacts, 'capacitySat'>, featuresKnown: boolean): void {
    const c = this.#graph.channelIndex(scid);
    if (c === undefined) return;
    const columns = this.#columns;
    const isFull = c >= columns.addedAt.length;
    if (isFull) this.#grow();
    columns.fundingTxid.set(bytesOf(facts.fundingTxid), c * TXID_BYTES);
    columns.addedAt[c] = facts.addedAt;
    columns.spentHeight[c] = facts.spentHeight ?? STANDS;
    columns.featuresKnown[c] = flagsOf(featuresKnown, facts.evidence ?? 'chain');
    columns.checksum.fill(0, 2 * c, 2 * c + 2);
    if (isFull) this.#listAll();
    else this.#list(c);
  }

  /** Removes a channel that is about to leave the graph. */
  delete(scid: bigint): void {
    const c = this.#graph.channelIndex(scid);
    if (c === undefined) return;
    this.#count(c, -1);
    const list = this.#listOf(c);
    const next = this.#nextOf[c] as number;
    if (this.#firstOf[list] === c) {
      this.#firstOf[list] = next;
      return;
    }
    let before = this.#firstOf[list] as number;
    while (this.#nextOf[before] !== c) before = this.#nextOf[before] as number;
    this.#nextOf[before] = next;
  }

  /**
   * Returns all data, in arrays that end with the graph's last channel. The arrays are the live ones: copy them before
   * the next change.
   */
  columns(): KnownColumns {
    const { channelSlots: size } = this.#graph;
    const { fundingTxid, addedAt, spentHeight, featuresKnown, checksum } = this.#columns;
    return {
      fundingTxid: fundingTxid.subarray(0, TXID_BYTES * size),
      addedAt: addedAt.subarray(0, size),
      spentHeight: spentHeight.subarray(0, size),
      featuresKnown: featuresKnown.subarray(0, size),
      checksum: checksum.subarray(0, 2 * size),
    };
  }

  /** Takes over the arrays for a graph that has just been restored. The caller must not use them any more. */
  restore({ fundingTxid, addedAt, spentHeight, featuresKnown, checksum }: KnownColumns): void {
    Object.assign(this.#columns, { fundingTxid, addedAt, spentHeight, featuresKnown, checksum });
    this.#listAll();
  }

  #grow(): void {
    const { fundingTxid, addedAt, spentHeight, featuresKnown, checksum } = this.#columns;
    const size = Math.max(64, 2 * addedAt.length);
    Object.assign(this.#columns, {
      fundingTxid: grown(fundingTxid, TXID_BYTES * size),
      addedAt: grown(addedAt, size),
      spentHeight: grown(spentHeight, size),
      featuresKnown: grown(featuresKnown, size),
      checksum: grown(checksum, 2 * size),
    } satisfies KnownColumns);
  }

  #listAll(): void {
    const size = this.#columns.addedAt.length;
    this.#firstOf = new Int32Array(size).fill(-1);
    this.#nextOf = new Int32Array(size);
    this.#counts.fill(0);
    for (const c of this.#graph.channelIndices()) this.#list(c);
  }

  #list(c: number): void {
    const list = this.#listOf(c);
    this.#nextOf[c] = this.#firstOf[list] as number;
    this.#firstOf[list] = c;
    this.#count(c, 1);
  }

  #count(c: number, change: number): void {
    const index = (this.#columns.featuresKnown[c] as number) >> 1;
    this.#counts[index] = (this.#counts[index] as number) + change;
  }

  /** Chooses the list by the last four bytes of the txid, which hardly any two transactions share. */
  #listOf(c: number): number {
    const { fundingTxid } = this.#columns;
    let end = 0;
    for (let i = (c + 1) * TXID_BYTES - 4; i < (c + 1) * TXID_BYTES; i++) end = 256 * end + (fundingTxid[i] as number);
    return end % this.#firstOf.length;
  }
}
