import { verifyEvent, type NostrEvent } from 'nostr-tools/pure';
import { bytesOf } from '../../../protocols/hex.ts';
import type { NodeEvent } from '../../api/events.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Node } from '../../node/node.ts';
import { encryptionOf, Envelope, MAX_AGE_SECONDS, secondsOf, tagOf } from './envelope.ts';
import { NwcError } from './errors.ts';
import { methodsOf, notificationsOf } from './methods.ts';
import * as schemas from './params.ts';
import { RelayLink, type Listener, type RelayStatus } from './relay-link.ts';
import { Requests, responseOf } from './requests.ts';
import type { NwcStore, RequestHead, StoredConnection, StoredRequest, TransactionKey } from './store.ts';
import type { NostrTransport } from './transport.ts';
import { sees, Wallet } from './wallet.ts';

/** For this long after its end a connection is told UNAUTHORIZED, so that its app can say why it fails. */
const FAREWELL_MS = 600_000;
/** An app may still wait for the answer to a request of this age. */
const PATIENCE_SECONDS = 120;
const MAX_REMEMBERED = 16_384;
const MAX_WAITING_NOTIFICATIONS = 2_000;

interface Served extends StoredConnection {
  readonly envelope: Envelope;
  readonly lud16: string | undefined;
}

/** The wallet service of NIP-47. It takes requests from relays, and gives them answers and notifications. */
export class NwcService {
  readonly #node: Node;
  readonly #store: NwcStore;
  readonly #transport: NostrTransport;
  readonly #wallet: Wallet;
  readonly #requests: Requests;
  readonly #queue: WorkQueue;
  readonly #warnings: RateLimiter;
  readonly #served = new Map<number, Served>();
  readonly #links = new Map<string, RelayLink>();
  /** These requests and notifications were handled lately. This only saves work: the store prevents double payments. */
  readonly #handled = new BoundedMap<string, true>(MAX_REMEMBERED);

  constructor(node: Node, store: NwcStore, transport: NostrTransport, signal: AbortSignal) {
    const { clock } = transport;
    this.#node = node;
    this.#store = store;
    this.#transport = transport;
    this.#wallet = new Wallet(node, store);
    this.#requests = new Requests(this.#wallet, clock, signal);
    this.#queue = new WorkQueue(clock, signal, (err) =>
      node.options.logger.error({ err }, 'could not respond to a wallet app'),
    );
    this.#warnings = new RateLimiter(clock, { burst: 1, perSecond: 1 / 60 }, 1_000);
    signal.addEventListener('abort', () => this.#links.forEach((link) => link.remove(() => true)));
  }

  /** Resolves when each relay of the connection works or has failed. */
  async serve(connection: StoredConnection, lud16: string | undefined): Promise<void> {
    const { tokenId, clientKey, walletKey, relays } = connection;
    const { clock } = this.#transport;
    const secret = this.#node.options.signer.node.walletConnectKey(bytesOf(clientKey));
    const served = { ...connection, lud16, envelope: new Envelope(secret, clientKey, clock) };
    const token = this.#node.tokens.get(tokenId);
    this.#served.set(tokenId, served);
    // A crash may have kept the last answers from leaving, and payments may have ended since.
    const answered = this.#store.lastAnswered(tokenId, secondsOf(clock.now()) - PATIENCE_SECONDS);
    for (const request of answered) this.#queue.add('ends', () => this.#respond(request, request.response), Infinity);
    for (const request of this.#store.unanswered(tokenId)) this.#concludeSoon(request);
    const listener: Listener = {
      clientKey,
      walletKey,
      standing: () => this.#standing(tokenId),
      info: () => served.envelope.info(methodsOf(token), notificationsOf(token)),
      onRequest: (event, link) => this.#take(served, event, link),
    };
    await Promise.all(relays.map((url) => this.#link(url).add(listener)));
  }

  drop({ tokenId, walletKey, relays }: StoredConnection): void {
    this.#served.delete(tokenId);
    for (const url of relays) this.#link(url).remove((listener) => listener.walletKey === walletKey);
  }

  relaysOf({ relays, walletKey }: StoredConnection): RelayStatus[] {
    return relays.map((url) => this.#link(url).status(walletKey));
  }

  /** Answers the requests that wait for a payment, and sends what NIP-47, "Notifications", has for the event. */
  hear(event: Extract<NodeEvent, { type: 'payment' | 'invoice' }>): void {
    const { paymentHash, status } = event;
    if (event.type === 'payment') {
      if (status === 'inFlight') return;
      for (const request of this.#store.requestsFor(paymentHash))
        if (request.response === null) this.#concludeSoon(request);
      if (status === 'succeeded')
        this.#notify('payment_sent', { type: 'outgoing', paymentHash }, event.tokenId, event.transfer === true);
    } else if (status === 'paid' || event.heldMsat !== undefined) {
      const type = status === 'paid' ? 'payment_received' : 'hold_invoice_accepted';
      const isTransfer = this.#node.payments.transfers.has('invoices', bytesOf(paymentHash));
      this.#notify(type, { type: 'incoming', paymentHash }, this.#wallet.invoice(paymentHash)?.tokenId, isTransfer);
    }
  }

  #take(served: Served, event: NostrEvent, link: RelayLink): void {
    const lane = `${served.tokenId} ${link.url}`;
    const work = async (): Promise<void> => {
      if (!this.#isDue(served, event)) return;
      // Only a true event counts as handled, or a forgery with its id could hide it.
      if (verifyEvent(event)) return this.#answer(served, event);
      this.#queue.clear(lane);
      link.drop('it passed on a forged request');
    };
    if (this.#isDue(served, event) && !this.#queue.add(lane, work))
      this.#warn(served, 'requests of a wallet app are dropped, since too many are queued');
  }

  /** An old request gets no error, since it may have been paid in its time. */
  #isDue(served: Served, event: NostrEvent): boolean {
    const now = secondsOf(this.#transport.clock.now());
    // NIP-47, "Request and Response Events": a request is ignored after its expiration.
    if (this.#handled.has(event.id) || Number(tagOf(event, 'expiration')) < now) return false;
    const isRecent = Math.abs(now - event.created_at) <= MAX_AGE_SECONDS;
    if (isRecent && !this.#store.mayBeForgotten(served.tokenId, event.created_at)) return true;
    this.#warn(
      served,
      'a request of a wallet app is ignored because of its timestamp: check the clocks of node and app',
    );
    return false;
  }

  async #answer({ tokenId, envelope, lud16 }: Served, event: NostrEvent): Promise<void> {
    this.#handled.set(event.id, true);
    const encryption = encryptionOf(event);
    const { data } = schemas.request.safeParse(encryption && envelope.open(event, encryption));
    const method = data?.method ?? '';
    const head = { id: event.id, tokenId, createdAt: event.created_at, method, encryption: encryption ?? 'nip04' };
    if (data !== undefined) return this.#respond(head, await this.#requests.answer(head, data.params, lud16));
    const error =
      encryption === undefined
        ? new NwcError('UNSUPPORTED_ENCRYPTION', 'expected the encryption nip44_v2 or nip04')
        : new NwcError('OTHER', `expected JSON with a method, encrypted by ${encryption}`);
    this.#respond(head, responseOf(method, error));
  }

  #concludeSoon({ id }: StoredRequest): void {
    const work = (): void => {
      const request = this.#store.request(id);
      if (request?.response === null) this.#respond(request, this.#requests.conclude(request));
    };
    this.#queue.add('ends', work, Infinity);
  }

  #respond(head: RequestHead, json: string | null | undefined): void {
    const served = this.#served.get(head.tokenId);
    if (served !== undefined && typeof json === 'string') this.#publish(served, served.envelope.response(head, json));
  }

  /** Only the app that made a transfer's invoice or payment hears of it, since that app may be waiting. */
  #notify(type: string, key: TransactionKey, maker: number | undefined, isTransfer: boolean): void {
    const { tokens } = this.#node;
    for (const served of this.#served.values()) {
      const token = tokens.get(served.tokenId);
      if (isTransfer && token.id !== maker) continue;
      const name = `${token.id} ${type} ${key.paymentHash}`;
      if (!sees(token, maker) || !tokens.isValid(token) || this.#handled.has(name)) continue;
      const work = (): void => {
        const notification = this.#wallet.transaction(token, key);
        if (notification === undefined || !tokens.isValid(token)) return;
        for (const event of served.envelope.notifications(JSON.stringify({ notification_type: type, notification })))
          this.#publish(served, event);
      };
      if (this.#queue.add(`${token.id} notifications`, work, MAX_WAITING_NOTIFICATIONS)) this.#handled.set(name, true);
      else this.#warn(served, 'notifications for a wallet app are dropped, since too many are queued');
    }
  }

  #publish({ relays }: Served, event: NostrEvent): void {
    for (const url of relays) this.#link(url).publish(event);
  }

  #standing(tokenId: number): ReturnType<Listener['standing']> {
    const { tokens, options } = this.#node;
    const token = tokens.get(tokenId);
    if (tokens.isValid(token) || this.#store.unanswered(tokenId).length > 0) return 'live';
    const endedAtMs = Math.min(token.revokedAtMs ?? Infinity, token.expiresAtMs ?? Infinity);
    return options.clock.now() < endedAtMs + FAREWELL_MS ? 'ending' : 'over';
  }

  #link(url: string): RelayLink {
    const link = this.#links.get(url) ?? new RelayLink(url, this.#transport, this.#node.options.logger);
    this.#links.set(url, link);
    return link;
  }

  #warn({ tokenId }: Served, message: string): void {
    const { tokens, options } = this.#node;
    if (this.#warnings.take(`${tokenId} ${message}`))
      options.logger.warn({ connection: tokens.get(tokenId).name }, message);
  }
}

/** Each job costs some milliseconds of cryptography on the thread that also runs the channels. */
export const JOBS = { burst: 200, perSecond: 20 } as const;
export const MAX_WAITING = 200;

type Job = () => void | Promise<void>;

/** Runs jobs one at a time and at a limited rate. Lanes take turns, so that one which floods starves no other. */
export class WorkQueue {
  readonly #lanes = new Map<string, Job[]>();
  readonly #clock: Clock;
  readonly #rate: RateLimiter;
  readonly #signal: AbortSignal;
  readonly #onError: (error: unknown) => void;
  #isWorking = false;

  constructor(clock: Clock, signal: AbortSignal, onError: (error: unknown) => void) {
    this.#clock = clock;
    this.#rate = new RateLimiter(clock, JOBS, 1);
    this.#signal = signal;
    this.#onError = onError;
  }

  /** Returns false if the lane is full. */
  add(lane: string, job: Job, maxWaiting: number = MAX_WAITING): boolean {
    const jobs = this.#lanes.get(lane) ?? [];
    if (jobs.length >= maxWaiting) return false;
    jobs.push(job);
    this.#lanes.set(lane, jobs);
    if (!this.#isWorking) void this.#work();
    return true;
  }

  clear(lane: string): void {
    this.#lanes.delete(lane);
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    // A map's iterator also visits the entries that are added meanwhile.
    for (const [lane, jobs] of this.#lanes) {
      await letOthersWork();
      while (!this.#rate.take('')) await sleep(this.#clock, 1_000 / JOBS.perSecond);
      if (this.#signal.aborted) return;
      const job = jobs.shift();
      this.#lanes.delete(lane);
      if (jobs.length > 0) this.#lanes.set(lane, jobs);
      try {
        await job?.();
      } catch (error) {
        if (!this.#signal.aborted) this.#onError(error);
      }
    }
    this.#isWorking = false;
  }
}
