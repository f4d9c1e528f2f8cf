import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasFallenBehind, reestablishViolation } from '../../../machines/channel/reestablish.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { pastUnknownIndexes } from '../../lightning/backup/restore.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import { DoubtStore } from '../../lightning/channels/doubt-store.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { nameOf, type Endings } from '../chain/endings.ts';
import type { Funding } from '../chain/funding.ts';
import type { NodeOptions } from '../node-options.ts';

/** The upper byte of a commitment's locktime (BOLT 3, "Commitment Transaction"). No cooperative close has it. */
const COMMITMENT_LOCKTIME = 0x20;

interface Parts {
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly funding: Pick<Funding, 'broadcastEnding'>;
  readonly endings: Pick<Endings, 'update'>;
}

/**
 * Withholds our commitment of each channel whose latest state may be missing, after a start from a log that may be old.
 * The peer could take the whole channel for a revoked one. The doubt ends when the peer's `channel_reestablish` agrees
 * with our state (BOLT 2, "Message Retransmission"), or when the owner says so.
 */
export class Doubts {
  readonly #options: Pick<NodeOptions, 'chainHash' | 'randomBytes'>;
  readonly #parts: Parts;
  readonly #store: DoubtStore;
  readonly #indexes = new Set<number>();
  readonly #withheld = new Map<number, Transaction>();

  constructor(options: Pick<NodeOptions, 'database' | 'chainHash' | 'randomBytes'>, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.#store = new DoubtStore(options.database);
  }

  /** Must be called before any channel hears of a block or a peer. */
  async start(): Promise<void> {
    const { channels, dispatcher, alarms } = this.#parts;
    if (this.#store.isAllDoubted) {
      // The lost records may have given indexes to channels, and no keys may be used twice. The same old log may
      // be started from again, so the jump is random.
      const [high = 0, low = 0] = this.#options.randomBytes(2);
      const nextIndex = pastUnknownIndexes(channels.nextIndex + 256 * high + low);
      // A channel that had failed or was closing took no update afterwards, so its commitment is the latest.
      const open = [...channels.all()].filter(({ lifecycle }) => lifecycle !== 'failed' && lifecycle !== 'closing');
      await dispatcher.inTurn((turn) => channels.recover([], this.#options.chainHash, nextIndex, turn));
      this.#store.doubtOnly(open.map(({ index }) => index));
    }
    for (const index of this.#store.indexes()) {
      const channel = channels.get(index);
      this.#indexes.add(index);
      if (channel === undefined || isSettled(channel)) this.#end(index);
      else
        alarms.raise('state_unconfirmed', String(index), {
          message: `channel ${nameOf(channel)}: the log may lack its latest state, so the node does not force close it`,
          channelIndex: index,
        });
    }
  }

  /** Tells whether a transaction is our commitment of a channel in doubt. */
  withholds(transaction: Transaction): boolean {
    const [input] = transaction.ins;
    if (input === undefined || transaction.locktime >>> 24 !== COMMITMENT_LOCKTIME) return false;
    const isSpent = ({ funding }: Pick<ChannelData, 'funding'>): boolean =>
      funding?.outputIndex === input.index && equals(funding.txid, input.hash);
    // A commitment is offered again with each block, also when a splice or a reorg has changed the channel's funding.
    const channel = this.#channels().find(({ data }) =>
      [data, ...(data.splices ?? []), ...(data.formerFundings ?? [])].some(isSpent),
    );
    if (channel === undefined || channel.rivalTxids.includes(transaction.getId())) return false;
    this.#withheld.set(channel.index, transaction);
    return true;
  }

  has({ index }: LiveChannel): boolean {
    return this.#indexes.has(index);
  }

  /**
   * Judges the peer's `channel_reestablish`. The chart does so too, but not once the channel has failed, which an HTLC
   * that expires during the doubt brings about.
   */
  heard(channel: LiveChannel, message: MessageOf<'channel_reestablish'>, turn: Turn): void {
    if (!this.has(channel)) return;
    const { data, index: channelIndex, lifecycle } = channel;
    const localPoint = (number: number): Uint8Array => channel.keys.channel.perCommitmentPoint(number);
    if (reestablishViolation(data, message, localPoint) === undefined) turn.afterCommit(() => this.confirm([channel]));
    else if (lifecycle === 'failed' && hasFallenBehind(data, message, localPoint))
      turn.dispatch({ to: 'channel', channelIndex, event: { type: 'outdated' } });
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel): void {
    if (this.has(channel) && isSettled(channel)) this.#end(channel.index);
  }

  /** Ends the doubts about these channels, and broadcasts what was withheld. Returns those that were in doubt. */
  confirm(channels = this.#channels()): LiveChannel[] {
    const doubted = channels.filter((channel) => this.has(channel));
    for (const { index } of doubted) {
      const commitment = this.#withheld.get(index);
      this.#end(index);
      if (commitment !== undefined) this.#parts.funding.broadcastEnding(commitment);
    }
    this.#parts.endings.update();
    return doubted;
  }

  #channels(): LiveChannel[] {
    return [...this.#indexes].flatMap((index) => this.#parts.channels.get(index) ?? []);
  }

  #end(index: number): void {
    this.#store.remove(index);
    this.#indexes.delete(index);
    this.#withheld.delete(index);
    this.#parts.alarms.clear('state_unconfirmed', String(index));
  }
}

/** The chart of such a channel makes no commitment any more. A reorg may still undo a spend, so that does not count. */
const isSettled = ({ isEnded, lifecycle }: LiveChannel): boolean => isEnded || lifecycle === 'fallenBehind';
