import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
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
  readonly #options: Pick<NodeOptions, 'chainHash'>;
  readonly #parts: Parts;
  readonly #store: DoubtStore;
  readonly #indexes = new Set<number>();
  readonly #withheld = new Map<number, Transaction>();

  constructor(options: Pick<NodeOptions, 'database' | 'chainHash'>, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.#store = new DoubtStore(options.database);
  }

  /** Must be called before any channel hears of a block or a peer. */
  async start(): Promise<void> {
    const { channels, dispatcher, alarms } = this.#parts;
    if (this.#store.isAllDoubted) {
      // The lost records may have given indexes to channels, and no keys may be used twice.
      const nextIndex = pastUnknownIndexes(channels.nextIndex);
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
    const channel = this.#channels().find(
      ({ data: { funding } }) => funding?.outputIndex === input.index && equals(funding.txid, input.hash),
    );
    if (channel === undefined || channel.rivalTxids.includes(transaction.getId())) return false;
    this.#withheld.set(channel.index, transaction);
    return true;
  }

  has({ index }: LiveChannel): boolean {
    return this.#indexes.has(index);
  }

  /** Must be called when a turn that changed the channel is on disk. */
  changed(channel: LiveChannel, before: ChannelStateValue): void {
    if (!this.#indexes.has(channel.index)) return;
    const hasAgreed = before.connection !== 'online' && channel.value.connection === 'online';
    if (hasAgreed || isSettled(channel)) this.#end(channel.index);
  }

  /** Ends all doubts on the owner's word, and returns their channels. */
  confirm(): LiveChannel[] {
    const channels = this.#channels();
    for (const { index } of channels) {
      const commitment = this.#withheld.get(index);
      this.#end(index);
      if (commitment !== undefined) this.#parts.funding.broadcastEnding(commitment);
    }
    this.#parts.endings.update();
    return channels;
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
