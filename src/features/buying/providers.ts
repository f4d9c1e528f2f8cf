import type { Purchase } from '../../../machines/liquidity/purchase.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { sumOf, toSatFloor, type NodeId, type Sat } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { nodeName } from '../../api/answers/channels/shown-channel.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import { knownNode } from '../../lightning/gossip/known-node.ts';
import { reasonOf } from './errors.ts';
import type { BuyerParts } from './parts.ts';
import type { Purchases } from './purchases.ts';

const MAX_ASKED = 8;
/** A person waits for the answers. Once one provider has a good one, the others get only `STRAGGLER_MS` more. */
export const ANSWER_MS = 8_000;
const STRAGGLER_MS = 1_500;
/** Mainnet has some 15,000 announcements to read, so the search pauses after so many. */
const NODES_AT_ONCE = 500;

export const NO_PROVIDER =
  'no LSP is known: connect to a peer with `runnel connect` and wait for its gossip, or add an LSP to ' +
  'liquidity.providers';

/** Gossip and the node's own purchases say this about a provider. */
export interface Reputation {
  readonly numChannels: number;
  readonly capacitySat: Sat;
  readonly ageBlocks: number;
  readonly numDelivered: number;
  readonly cheated: string | undefined;
}

export interface Answer<T> {
  readonly provider: NodeId;
  readonly value?: T;
  readonly refusal?: string;
}

/** Finds providers by their feature bit (bLIP 50), and asks them. */
export class Providers {
  readonly #parts: BuyerParts;
  readonly #purchases: Purchases;
  /** These announcements, known by their timestamps, have no such bit and need not be read again. */
  #others = new Map<NodeId, number>();

  constructor(parts: BuyerParts, purchases: Purchases) {
    this.#parts = parts;
    this.#purchases = purchases;
  }

  /** Returns the providers to ask. Peers that the owner chose come first, then those whose channels are oldest and largest. */
  async find(): Promise<readonly NodeId[]> {
    const { settings, peers, chosenPeers, graph, channels, nodeId: self } = this.#parts;
    if (settings.providers.length > 0) return [...new Set(settings.providers)];
    const isChosen = (id: NodeId): boolean =>
      chosenPeers.has(id) || channels.ofPeer(id).some(({ isConfirmed }) => isConfirmed);
    // Anybody can connect and set the bit for nothing, whereas a public channel costs coins.
    const connected = peers
      .list()
      .filter(({ nodeId, features }) => sells(features) && (isChosen(nodeId) || graph.hasNode(nodeId)));
    const found = new Set([...connected.map(({ nodeId }) => nodeId), ...(await this.#announced())]);
    found.delete(self);
    const rank = (id: NodeId): number => {
      if (this.cheated(id) !== undefined) return -1;
      if (chosenPeers.has(id)) return Number.MAX_VALUE;
      return this.#channelsOf(id).reduce((sum, { capacitySat, ageBlocks }) => sum + Number(capacitySat) * ageBlocks, 0);
    };
    return [...found]
      .map((id) => ({ id, rank: rank(id) }))
      .sort((a, b) => b.rank - a.rank)
      .slice(0, MAX_ASKED)
      .map(({ id }) => id);
  }

  reputation(provider: NodeId): Reputation {
    const channels = this.#channelsOf(provider);
    return {
      numChannels: channels.length,
      capacitySat: sumOf(channels.map(({ capacitySat }) => capacitySat)),
      ageBlocks: channels.reduce((oldest, { ageBlocks }) => Math.max(oldest, ageBlocks), 0),
      numDelivered: this.#purchases.all().filter((each) => each.provider === provider && isDelivered(each)).length,
      cheated: this.cheated(provider),
    };
  }

  /** Says how a provider has broken its word. A channel that the owner has ordered from it since then forgives that. */
  cheated(provider: NodeId): string | undefined {
    const history = this.#purchases.all().filter((each) => each.provider === provider);
    const forgivenMs = history.findLast((each) => !each.isAutomatic && isDelivered(each))?.createdMs ?? 0;
    const breach = history.findLast((each) => isBreach(each) && each.changedMs > forgivenMs);
    const isMissing = this.#parts.channels
      .ofPeer(provider)
      .some(({ data, value }) => data.isJit === true && value.announcement === 'missing');
    return breach?.problem ?? (isMissing ? 'the funding transaction of its channel is missing' : undefined);
  }

  name(provider: NodeId): string {
    return nodeName(this.#parts, provider);
  }

  /** Connects to all providers at once and puts a question to each. The answers keep the providers' order. */
  async ask<T>(
    providers: readonly NodeId[],
    question: (provider: NodeId) => Promise<T>,
    isGood: (value: T) => boolean,
  ): Promise<Answer<T>[]> {
    const { peers, clock, settings } = this.#parts;
    const answers = providers.map((provider): Answer<T> => ({ provider, refusal: 'it did not answer in time' }));
    const good = Promise.withResolvers<void>();
    const all = Promise.all(
      providers.map(async (provider, index) => {
        try {
          if (!peers.isUp(provider)) await peers.connect(provider, settings.addresses.get(provider));
          const value = await question(provider);
          answers[index] = { provider, value };
          if (isGood(value) && this.cheated(provider) === undefined) good.resolve();
        } catch (error) {
          answers[index] = { provider, refusal: reasonOf(error) };
        }
      }),
    );
    await answerWithin(
      clock,
      ANSWER_MS,
      Promise.race([all, good.promise.then(() => answerWithin(clock, STRAGGLER_MS, all))]),
    );
    return [...answers];
  }

  async #announced(): Promise<NodeId[]> {
    const {
      graph,
      gossip: { store },
    } = this.#parts;
    const found: NodeId[] = [];
    const others = new Map<NodeId, number>();
    let numRead = 0;
    for (const id of graph.nodeIds()) {
      const timestamp = store.nodeTimestamp(id);
      if (timestamp === undefined) continue;
      const isNew = this.#others.get(id) !== timestamp;
      if (isNew && sells(knownNode(store, id)?.message.features)) found.push(id);
      else others.set(id, timestamp);
      if (isNew && ++numRead % NODES_AT_ONCE === 0) await letOthersWork();
    }
    this.#others = others;
    return found;
  }

  #channelsOf(provider: NodeId): { capacitySat: Sat; ageBlocks: number }[] {
    const { graph, feed } = this.#parts;
    return graph.channelsOf(provider).flatMap((scid) => {
      const channel = graph.channel(scid);
      const ageBlocks = Math.max(0, feed.height - scidToParts(scid).blockHeight);
      return channel?.usable === true ? [{ capacitySat: toSatFloor(channel.capacityMsat), ageBlocks }] : [];
    });
  }
}

const sells = (features: Uint8Array | undefined): boolean =>
  features !== undefined && hasFeature(features, 'option_supports_lsps');
const isDelivered = ({ state }: Purchase): boolean => state === 'leased' || state === 'ended';
export const isBreach = ({ state }: Purchase): boolean => state === 'overdue' || state === 'cheated';
