import { CommitmentError } from '../../../../machines/commitment/errors.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { addRevocations, type Revocations } from '../../../../machines/tower/revocations.ts';
import { stepWatchedChannel, type WatchedChannelEvent } from '../../../../machines/tower/watched-channel.machine.ts';
import type { SpendFinder } from '../../../../machines/tower/watched-spend.ts';
import type { Txid } from '../../../../protocols/units.ts';
import type { ChannelCover } from '../../../../protocols/watchtower/own-messages.ts';
import type { Block, ChainEvent } from '../../../bitcoin/chain/chain.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { TowerError } from '../errors.ts';
import type { WatchedChannel, WatchStore } from './watch-store.ts';

/** Takes the watched channels through blocks and covers. All methods must be called within a transaction. */
export class WatchedChannels {
  readonly #store: WatchStore;
  readonly #irrevocableDepth: number;

  constructor(store: WatchStore, irrevocableDepth: number) {
    this.#store = store;
    this.#irrevocableDepth = irrevocableDepth;
  }

  /** Adds a node's revocations. Returns whether the channel has ended, so that there may be something new to take. */
  cover(ownNodeId: number, cover: ChannelCover): boolean {
    const channel = this.#store.find(ownNodeId, cover.funding);
    if (channel === undefined) throw refusal(cover, 'the tower does not watch it');
    const revocations = withCover(channel.data.revocations, cover);
    this.#store.saveRevocations(channel.id, revocations, cover.ownRevocations);
    if (channel.data.ending === undefined || channel.state === 'spliced') return false;
    this.#step({ ...channel, data: { ...channel.data, revocations } }, { type: 'covered' });
    return true;
  }

  handleChainEvent(event: ChainEvent): void {
    const { height } = event.block;
    const ended = this.#store.ended();
    if (event.type === 'blockDisconnected') {
      for (const channel of ended) this.#step(channel, { type: 'blockDisconnected', height });
      return;
    }
    const { spent, spendOf } = spendsIn(event.block);
    const irrevocableHeight = height - this.#irrevocableDepth + 1;
    for (const channel of [...ended, ...spent.flatMap((outpoint) => this.#store.fundedBy(outpoint))]) {
      const isFunding = (txid: Txid): boolean => this.#store.hasFundingIn(channel.ownNodeId, txid);
      this.#step(channel, { type: 'blockConnected', height, irrevocableHeight, spendOf, isFunding });
    }
  }

  #step(channel: WatchedChannel, event: WatchedChannelEvent): void {
    const { state, data } = stepWatchedChannel(channel.state, channel.data, event);
    if (state === 'gone') this.#store.remove(channel.id);
    else this.#store.saveEnding(channel.id, state, data.ending);
  }
}

function withCover(known: Revocations, cover: ChannelCover): Revocations {
  try {
    return addRevocations(known, {
      count: cover.revocations,
      knownCount: cover.knownRevocations,
      secrets: cover.secrets,
    });
  } catch (error) {
    throw error instanceof CommitmentError ? refusal(cover, error.message) : error;
  }
}

const refusal = ({ funding }: ChannelCover, reason: string): TowerError =>
  new TowerError('client_refused', `channel ${outpointKey(funding)}: ${reason}`);

function spendsIn({ transactions }: Block): { readonly spent: Outpoint[]; readonly spendOf: SpendFinder } {
  const spent: Outpoint[] = [];
  const spends = new Map<string, ReturnType<SpendFinder>>();
  for (const transaction of transactions) {
    for (const [inputIndex, { hash: txid, index: outputIndex }] of transaction.ins.entries()) {
      spent.push({ txid, outputIndex });
      spends.set(outpointKey({ txid, outputIndex }), { transaction, inputIndex });
    }
  }
  return { spent, spendOf: (outpoint) => spends.get(outpointKey(outpoint)) };
}
