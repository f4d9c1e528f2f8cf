import type { NostrEvent } from 'nostr-tools/pure';
import { createActor } from 'xstate';
import {
  relayLinkMachine,
  type RelayLinkEffect,
  type RelayLinkEvent,
} from '../../../machines/nwc/relay-link.machine.ts';
import type { Logger } from '../../common/logging.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { KINDS, MAX_AGE_SECONDS, nostrEvent, secondsOf, tagOf } from './envelope.ts';
import { hasEvent, listIn, quoted } from './nostr-formats.ts';
import type { NostrTransport, RelaySocket } from './transport.ts';

/** This leaves room for the longest invoice with the most metadata. */
export const MAX_REQUEST_LENGTH = 32_768;
/** A relay that sends more kilobytes than this is dropped. Each message counts as at least one. */
const KILOBYTES = { burst: 4_000, perSecond: 400 };
const MAX_UNCONFIRMED = 256;
const [REQUESTS, PING] = ['nwc', 'ping'];

export interface RelayStatus {
  readonly url: string;
  readonly connected: boolean;
  readonly problem?: string;
}

/** A link needs this of each connection that uses its relay. */
export interface Listener {
  readonly clientKey: string;
  readonly walletKey: string;
  /** A connection that is `ending` is served on an open socket, but no relay is dialled for it. */
  standing(): 'live' | 'ending' | 'over';
  info(): NostrEvent;
  /** Takes an event whose signature nobody has checked yet. */
  onRequest(event: NostrEvent, link: RelayLink): void;
}

/** Speaks to one relay for all connections that use it (NIP-01, "Communication between clients and relays"). */
export class RelayLink {
  readonly url: string;
  readonly #transport: NostrTransport;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #traffic: RateLimiter;
  readonly #effects: RelayLinkEffect[] = [];
  readonly #chart = createActor(relayLinkMachine, { input: { emit: (effect) => this.#effects.push(effect) } }).start();
  readonly #listeners = new Map<string, Listener>();
  /** The relay has not confirmed these events, so they are sent again on the next socket. */
  readonly #unconfirmed = new BoundedMap<string, NostrEvent>(MAX_UNCONFIRMED);
  /** The relay has refused these events for their rate, so they are sent again with the next ping. */
  readonly #postponed = new BoundedMap<string, true>(MAX_UNCONFIRMED);
  /** The relay has yet to answer these ids: of the subscription, and of info events with their wallet keys. */
  readonly #awaited = new Map<string, string>();
  /** The relay has taken the info events of these wallet keys on the present socket. */
  readonly #announced = new Set<string>();
  /** The relay has refused the last event of these wallet keys, for these reasons. */
  readonly #refusals = new Map<string, string>();
  readonly #onVerdict: (() => void)[] = [];
  #socket: RelaySocket | undefined;
  #cancelTimer = (): void => {};

  constructor(url: string, transport: NostrTransport, logger: Pick<Logger, 'warn'>) {
    this.url = url;
    this.#transport = transport;
    this.#logger = logger;
    this.#traffic = new RateLimiter(transport.clock, KILOBYTES, 1);
  }

  /** Resolves when `status` tells whether the relay works for the connection. */
  add(listener: Listener): Promise<void> {
    this.#listeners.set(listener.walletKey, listener);
    return new Promise((resolve) => {
      this.#onVerdict.push(resolve);
      this.#step({ type: 'changed' });
    });
  }

  /** Stops listening for the connections that match. Disconnects from the relay after the last one. */
  remove(matches: (listener: Listener) => boolean): void {
    const leaving = [...this.#listeners.values()].filter(matches);
    for (const { walletKey } of leaving) this.#listeners.delete(walletKey);
    if (leaving.length > 0) this.#step({ type: this.#listeners.size === 0 ? 'unused' : 'changed' });
  }

  status(walletKey: string): RelayStatus {
    const problem = this.#chart.getSnapshot().context.problem ?? this.#refusals.get(walletKey);
    return { url: this.url, connected: this.#announced.has(walletKey), ...(problem !== undefined && { problem }) };
  }

  publish(event: NostrEvent): void {
    this.#unconfirmed.set(event.id, event);
    this.#send('EVENT', event);
  }

  /** Disconnects, and tries again later. */
  drop(reason: string): void {
    this.#step({ type: 'lost', reason: quoted(reason) });
  }

  #step(event: RelayLinkEvent): void {
    const before = this.#chart.getSnapshot().context.problem;
    this.#chart.send(event);
    for (const effect of this.#effects.splice(0)) this.#perform(effect);
    const now = this.#chart.getSnapshot();
    const { problem } = now.context;
    if (problem !== undefined && before === undefined)
      this.#logger.warn({ relay: this.url, problem }, 'a Nostr relay failed');
    if (now.matches('dialling') || now.matches({ open: 'subscribing' })) return;
    for (const resolve of this.#onVerdict.splice(0)) resolve();
  }

  #perform(effect: RelayLinkEffect): void {
    switch (effect.type) {
      case 'dial':
        return this.#dial();
      case 'subscribe':
        return this.#subscribe();
      case 'resend':
        return this.#resend(this.#unconfirmed.keys());
      case 'ping':
        // A proxy may answer the pings of WebSocket for a relay that hangs. Only the relay answers a query.
        this.#send('REQ', PING, { kinds: [KINDS.info], authors: [...this.#listeners.keys()].slice(0, 1), limit: 1 });
        this.#resend(this.#postponed.keys());
        return this.#announce();
      case 'hangUp':
        this.#cancelTimer();
        this.#socket?.close();
        this.#socket = undefined;
        this.#awaited.clear();
        return this.#announced.clear();
      case 'setTimer':
        this.#cancelTimer();
        this.#cancelTimer = this.#transport.clock.setTimer(effect.delayMs, () => {
          this.#step({ type: 'timer' });
          this.remove((listener) => listener.standing() === 'over');
        });
    }
  }

  #dial(): void {
    this.remove((listener) => listener.standing() !== 'live');
    if (!this.#chart.getSnapshot().matches('dialling')) return;
    this.#socket = this.#transport.open(this.url, {
      onOpen: () => this.#step({ type: 'opened' }),
      onMessage: (text) => this.#read(text),
      onClose: (reason) => this.drop(reason),
    });
  }

  #resend(ids: Iterable<string>): void {
    for (const id of ids) if (this.#unconfirmed.has(id)) this.#send('EVENT', this.#unconfirmed.get(id));
    this.#postponed.clear();
  }

  #subscribe(): void {
    this.#awaited.set(REQUESTS, '');
    this.#send('REQ', REQUESTS, {
      kinds: [KINDS.request],
      authors: [...this.#listeners.values()].map(({ clientKey }) => clientKey),
      '#p': [...this.#listeners.keys()],
      since: secondsOf(this.#transport.clock.now()) - MAX_AGE_SECONDS,
    });
    this.#announce();
  }

  #announce(): void {
    const known = new Set([...this.#announced, ...this.#awaited.values()]);
    for (const listener of this.#listeners.values()) {
      if (known.has(listener.walletKey)) continue;
      const info = listener.info();
      this.#awaited.set(info.id, listener.walletKey);
      this.#send('EVENT', info);
    }
  }

  #read(text: string): void {
    if (!this.#traffic.take('', Math.max(1, text.length / 1_000))) return this.drop('it floods the node');
    const [type, id, value, reason] = text.length > MAX_REQUEST_LENGTH ? [] : listIn(text);
    if (typeof id !== 'string') return;
    if (type === 'OK') return this.#confirmed(id, value === true, quoted(reason));
    if (id === PING && (type === 'EOSE' || type === 'CLOSED')) {
      if (type === 'EOSE') this.#send('CLOSE', PING);
      return this.#step({ type: 'pong' });
    }
    if (id !== REQUESTS) return;
    if (type === 'EOSE') return this.#answered(id);
    if (type === 'CLOSED') return this.drop(`it closed the subscription: ${quoted(value)}`);
    const event = type === 'EVENT' ? nostrEvent.safeParse(value).data : undefined;
    if (event?.kind !== KINDS.request) return;
    const listener = this.#listeners.get(tagOf(event, 'p') ?? '');
    if (listener?.clientKey === event.pubkey) listener.onRequest(event, this);
  }

  #confirmed(id: string, isAccepted: boolean, reason: string): void {
    const walletKey = this.#awaited.get(id) ?? this.#unconfirmed.get(id)?.pubkey;
    if (walletKey === undefined) return;
    if (hasEvent(isAccepted, reason)) {
      this.#refusals.delete(walletKey);
      if (this.#awaited.has(id)) this.#announced.add(walletKey);
    } else this.#refusals.set(walletKey, `it refused an event: ${reason}`);
    if (!isAccepted && reason.startsWith('rate-limited:')) this.#postponed.set(id, true);
    else this.#unconfirmed.delete(id);
    this.#answered(id);
  }

  #answered(id: string): void {
    if (this.#awaited.delete(id) && this.#awaited.size === 0) this.#step({ type: 'subscribed' });
  }

  #send(...message: unknown[]): void {
    if (this.#chart.getSnapshot().matches('open')) this.#socket?.send(JSON.stringify(message));
  }
}
