import { decodeGossip } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Flaws } from './flaws.ts';
import { badReply, updatedChannel } from './sync-messages.ts';
import type { GossipValidator } from './validator.ts';

/**
 * This many messages are judged at the same time. So batches of signatures are full, and the chain's answers are
 * awaited together.
 */
const CONCURRENCY = 128;
/** The answers to one query may lead to this many disputes. */
const MAX_DISPUTED = 4;
/**
 * A sync that finds more messages relays none: this node was offline then, and its peers have them. A peer of the mesh
 * lets 512 messages of one sender wait.
 */
const MAX_PASSED_ON = 500;

export interface JudgingQueueOptions {
  readonly validator: GossipValidator;
  readonly from: NodeId;
  /** Present for a Lightning peer, which may pass on the flaws of others. */
  readonly flaws: Flaws | undefined;
  /** Returns how many of the peer's channels may be unknown to the chain. */
  readonly maxFalseChannels: () => number;
  readonly onAccepted: () => void;
}

/** Judges a peer's answers in a sync, in the order in which they come, several at a time. */
export class JudgingQueue {
  readonly #options: JudgingQueueOptions;
  readonly #running: Promise<void>[] = [];
  /** The messages to pass on, or undefined once they are too many. */
  #found: Uint8Array[] | undefined = [];
  #disputed: bigint[] = [];
  #falseChannels = 0;
  #failure: unknown;

  constructor(options: JudgingQueueOptions) {
    this.#options = options;
  }

  /** The accepted messages and those that had waited for them, unless they are too many to pass on. */
  get found(): readonly Uint8Array[] {
    return this.#found ?? [];
  }

  /**
   * Takes a message, and resolves when there is room for another. Throws `GossipSyncError` after a message that no
   * honest peer passes on.
   */
  async push(raw: Uint8Array): Promise<void> {
    this.#running.push(this.#judge(raw));
    if (this.#running.length >= CONCURRENCY) await this.#running.shift();
    this.#check();
  }

  /**
   * Call this after the last answer to a query. Resolves when all answers are judged. Returns the channels with an
   * update that is not signed by the node we know (see `Disputes`).
   */
  async finish(): Promise<readonly bigint[]> {
    await Promise.all(this.#running.splice(0));
    this.#check();
    const disputed = this.#disputed;
    this.#disputed = [];
    return disputed;
  }

  async #judge(raw: Uint8Array): Promise<void> {
    const { validator, from, flaws, maxFalseChannels } = this.#options;
    try {
      const outcome = await validator.validate(raw, { from, solicited: true });
      const { verdict, reason, released } = outcome;
      if (verdict === 'accept') this.#accept(raw, released);
      // The peer may not have noticed that a few channels were spent. Each of them costs us a question to the chain.
      if ((reason === 'no_output' || reason === 'wrong_output') && ++this.#falseChannels > maxFalseChannels())
        throw badReply('the peer tells of too many channels that do not exist');
      if (flaws !== undefined) {
        if (flaws.excuses(from, raw, outcome, true)) return;
        throw badReply("too many of the peer's messages are malformed or have a bad signature");
      }
      const scid = verdict === 'reject' && reason === 'bad_signature' ? updatedChannel(raw) : undefined;
      if (scid !== undefined && this.#disputed.length < MAX_DISPUTED) this.#disputed.push(scid);
      else if (verdict === 'reject') throw badReply(`the peer passed on a message that is ${reason}`);
    } catch (error) {
      this.#failure ??= error;
    }
  }

  #accept(raw: Uint8Array, released: readonly Uint8Array[]): void {
    this.#options.onAccepted();
    // A message is passed on in the form in which it is kept, with the lower form of its signatures.
    this.#found?.push(decodeGossip(raw).raw, ...released);
    if (this.found.length > MAX_PASSED_ON) this.#found = undefined;
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
