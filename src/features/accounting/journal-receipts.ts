/** Finds the parts of receipts in the journals. Earlier versions stored nowhere else how much each channel brought. */
import { hexOf } from '../../../protocols/hex.ts';
import type { Msat } from '../../../protocols/units.ts';
import { decodeMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';

export interface ChannelAmount {
  /** Null if the channel is not known. */
  readonly channelIndex: number | null;
  readonly amountMsat: Msat;
}

const ENTRIES_AT_ONCE = 200;

/** Reads all journals at the first question, and never again: later invoices have their amounts stored. */
export class JournalReceipts {
  readonly #store: ChannelStore;
  #byHash: Promise<ReadonlyMap<string, ChannelAmount[]>> | undefined;

  constructor(store: ChannelStore) {
    this.#store = store;
  }

  /** Returns the HTLCs with this hash that the node has fulfilled, as far as the journals still have them. */
  async of(paymentHash: Uint8Array): Promise<ChannelAmount[]> {
    this.#byHash ??= this.#read();
    return (await this.#byHash).get(hexOf(paymentHash)) ?? [];
  }

  async #read(): Promise<ReadonlyMap<string, ChannelAmount[]>> {
    const byHash = new Map<string, ChannelAmount[]>();
    for (const channelIndex of [...this.#store.indexes('live'), ...this.#store.indexes('ended')]) {
      for await (const { paymentHash, amountMsat } of this.#fulfilled(channelIndex)) {
        const hash = hexOf(paymentHash);
        byHash.set(hash, [...(byHash.get(hash) ?? []), { channelIndex, amountMsat }]);
      }
    }
    return byHash;
  }

  async *#fulfilled(channelIndex: number): AsyncGenerator<MessageOf<'update_add_htlc'>> {
    const open = new Map<bigint, MessageOf<'update_add_htlc'>>();
    for (let from = 0; ; await letOthersWork()) {
      const entries = this.#store.journal(channelIndex, from, ENTRIES_AT_ONCE, true);
      if (entries.length === 0) return;
      for (const { event, wire, sequence } of entries.map(({ entry }) => entry)) {
        from = sequence + 1;
        const message = event.type === 'message' && event.name === 'update_add_htlc' && wire && decodeMessage(wire);
        if (message && message.type === 'update_add_htlc') open.set(message.id, message);
        if (event.type !== 'removeHtlc') continue;
        const added = open.get(event.id);
        open.delete(event.id);
        if (added !== undefined && event.removal.kind === 'fulfilled') yield added;
      }
    }
  }
}
