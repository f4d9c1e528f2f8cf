/** Watches what a node sends to peers and to the chain, for faults that leave no trace in a mesh at rest. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import type { MeshChain } from './chain.ts';

/**
 * These messages of BOLT 2 and BOLT 7 begin with the id of a funded channel. `tx_complete` is left out, since it answers
 * each input and output of the peer.
 */
export const OF_CHANNEL =
  /^(update_|closing_|channel_re|(funding|commitment)_signed|revoke_and_ack|shutdown|stfu|splice_|start_batch|tx_(?!complete)|announcement_signatures)/;
/** A node that says the same of a channel so often in a row goes in circles with its peer. */
const MAX_REPEATS = 20;
/** bitcoind refuses so a replacement that pays more than the old transaction, but not enough more (BIP 125, rule 4). */
const UNDERPAID = /rejecting replacement (\w+), not enough additional fees[^"]*/;
/** BOLT 3, "Funding Transaction Output": a witness with this last item has the signatures of both peers. */
const FUNDING_SCRIPT = /^5221.{66}21.{66}52ae$/;

interface Watched {
  readonly name: string;
  readonly tipHash: string | undefined;
  readonly broadcasts: ReadonlySet<string>;
}

type WatchedChain = Pick<MeshChain, 'tipHash' | 'rivalsOf'>;

interface WatchedWorld {
  readonly chain: WatchedChain;
  readonly problem: (what: string) => void;
  readonly nameOf: (nodeId: NodeId) => string;
}

/** Watches one process of a node, from its start. */
export class Conduct {
  readonly #node: Watched;
  readonly #chain: WatchedChain;
  readonly #problem: (what: string) => void;
  readonly #nameOf: WatchedWorld['nameOf'];
  readonly #tipAtStart: string;
  /** The last message of each channel on the present link with each peer. */
  readonly #links = new Map<NodeId, Map<string, { readonly message: Uint8Array; readonly count: number }>>();
  /** The node still owes each of these peers so many messages of a batch. */
  readonly #batches = new Map<NodeId, number>();

  constructor(node: Watched, { chain, problem, nameOf }: WatchedWorld) {
    this.#nameOf = nameOf;
    this.#node = node;
    this.#chain = chain;
    this.#problem = (what) => problem(`${node.name} ${what}`);
    this.#tipAtStart = chain.tipHash;
  }

  /** Checks a message to a peer. Returns false if it must be dropped, since the mesh would else never be quiet. */
  admits(type: string, message: Uint8Array, to: NodeId): boolean {
    if (type === 'init') this.#linkBegins(to);
    this.#watchBatch(type, message, to);
    const link = this.#links.get(to);
    if (link === undefined || !OF_CHANNEL.test(type)) return true;
    const channelId = hexOf(message.subarray(2, 34));
    const last = link.get(channelId);
    const count = last !== undefined && equals(last.message, message) ? last.count + 1 : 1;
    link.set(channelId, { message, count });
    // BOLT 2, "Message Retransmission".
    if (type === 'channel_reestablish' && last !== undefined)
      this.#problem(`sends ${type} to ${this.#nameOf(to)}, after another message of that channel on the same link`);
    if (count === MAX_REPEATS) this.#problem(`repeats one ${type} to ${this.#nameOf(to)} without end`);
    return count < MAX_REPEATS;
  }

  /** Checks the chain's answer to a broadcast. A node cannot know what a rival pays, but it knows its own fees. */
  broadcast(transactions: readonly Transaction[], answer: string): void {
    const [reason, txid] = UNDERPAID.exec(answer) ?? [];
    const refused = transactions.find((each) => each.getId() === txid);
    if (refused === undefined || refused.ins.some(({ witness }) => isOfFunding(witness))) return;
    const rivals = this.#chain.rivalsOf(refused);
    if (rivals.length > 0 && rivals.every((rival) => this.#node.broadcasts.has(rival)))
      this.#problem(`pays too little to replace its own transaction: ${reason}`);
  }

  /** BOLT 2, "Batching channel messages". */
  #watchBatch(type: string, message: Uint8Array, to: NodeId): void {
    const owed = this.#batches.get(to) ?? 0;
    const isPart = type === 'commitment_signed';
    if (owed > 0 && !isPart) this.#problem(`sends ${type} to ${this.#nameOf(to)} in the middle of a batch`);
    const start = type === 'start_batch' ? decodeMessage(message) : undefined;
    this.#batches.set(to, start?.type === 'start_batch' ? start.batchSize : isPart ? Math.max(owed - 1, 0) : 0);
  }

  #linkBegins(peer: NodeId): void {
    this.#batches.delete(peer);
    this.#links.set(peer, new Map());
    // By its old height a node would take HTLCs that have expired, or use a channel that is closed.
    if (this.#chain.tipHash === this.#tipAtStart && this.#node.tipHash !== this.#tipAtStart)
      this.#problem(`talks to ${this.#nameOf(peer)} before it knows the blocks that came while it was down`);
  }
}

export const isOfFunding = (witness: readonly Uint8Array[]): boolean =>
  FUNDING_SCRIPT.test(hexOf(witness.at(-1) ?? new Uint8Array()));
