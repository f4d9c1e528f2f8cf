/** Makes Runnel's events for a node of another implementation, by comparing what that node says from time to time. */
import { isDeepStrictEqual } from 'node:util';
import type { NodeEvent } from '../../../../api/events.ts';
import type { Channel, Driver } from '../driver.ts';
import { summaryOf } from './channel-views.ts';

/** The watcher follows this many open invoices, the newest. Each costs a call whenever a balance has changed. */
const MAX_INVOICES = 32;

type ChannelEvent = Omit<Extract<NodeEvent, { type: 'channel' }>, 'timeMs'>;

export interface WatcherOptions {
  readonly driver: Pick<Driver, 'info' | 'peers' | 'channels' | 'invoices' | 'onFirstChannel'>;
  readonly publish: (event: NodeEvent) => void;
  readonly blockHash: (height: number) => Promise<string>;
}

interface Seen {
  readonly height: number;
  readonly peers: ReadonlySet<string>;
  readonly channels: ReadonlyMap<string, ChannelEvent>;
}

export class Watcher {
  readonly #options: WatcherOptions;
  readonly #tasks = new Map<string, (channel: Channel) => Promise<unknown>>();
  #openInvoices: string[] = [];
  #seen: Seen | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
  }

  /** An event will tell when this invoice is paid. */
  follow(paymentHash: string): void {
    this.#openInvoices = [...this.#openInvoices.slice(1 - MAX_INVOICES), paymentHash];
  }

  /** Runs the task once this channel is usable, and again at each look until it succeeds. It replaces an earlier one. */
  whenUsable(channelId: string, task: (channel: Channel) => Promise<unknown>): void {
    this.#tasks.set(channelId, task);
  }

  /** Asks the node, and publishes what has changed since the last look. The first look publishes nothing. */
  async look(): Promise<void> {
    const { driver, publish, blockHash } = this.#options;
    const info = await driver.info();
    const [peers, channels] = await Promise.all([driver.peers(), driver.channels()]);
    const before = this.#seen;
    const now: Seen = {
      height: info.blockHeight,
      peers: new Set(peers.map(({ nodeId }) => nodeId)),
      channels: new Map(channels.map((channel) => [channel.channelId, eventOf(channel)])),
    };
    this.#seen = now;
    if (before === undefined) return;
    const timeMs = Date.now();
    for (const nodeId of new Set([...before.peers, ...now.peers])) {
      const connected = now.peers.has(nodeId);
      if (connected !== before.peers.has(nodeId)) publish({ type: 'peer', timeMs, nodeId, connected });
    }
    const changed = [...now.channels.values()].filter(
      (event) => !isDeepStrictEqual(event, before.channels.get(event.channelId)),
    );
    for (const event of changed) publish({ timeMs, ...event });
    for (const [channelId, event] of before.channels) {
      if (!now.channels.has(channelId)) publish({ timeMs, ...event, state: 'closed', stateValue: 'closed' });
    }
    const partners = ({ channels: some }: Seen) => new Set([...some.values()].map(({ nodeId }) => nodeId));
    for (const nodeId of partners(now)) if (!partners(before).has(nodeId)) await driver.onFirstChannel?.(nodeId);
    if (changed.length > 0) await this.#lookAtInvoices();
    if (now.height !== before.height) {
      publish({ type: 'block', timeMs, height: now.height, hash: await blockHash(now.height) });
    }
    for (const channel of channels.filter(({ state, isOnline }) => state === 'normal' && isOnline)) {
      await this.#tasks.get(channel.channelId)?.(channel);
      this.#tasks.delete(channel.channelId);
    }
  }

  async #lookAtInvoices(): Promise<void> {
    for (const paymentHash of this.#openInvoices) {
      const [invoice] = await this.#options.driver.invoices(paymentHash);
      if (invoice?.status === 'open') continue;
      this.#openInvoices = this.#openInvoices.filter((other) => other !== paymentHash);
      if (invoice === undefined) continue;
      const { status, receivedMsat } = invoice;
      this.#options.publish({ type: 'invoice', timeMs: Date.now(), paymentHash, status, receivedMsat });
    }
  }
}

function eventOf(channel: Channel): ChannelEvent {
  const { channelId, nodeId, shortChannelId, state, stateValue, connection, localMsat, remoteMsat } =
    summaryOf(channel);
  return { type: 'channel', channelId, nodeId, shortChannelId, state, stateValue, connection, localMsat, remoteMsat };
}
