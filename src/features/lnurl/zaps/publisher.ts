/**
 * Publishes the receipts of paid zaps, in rounds. A round tries each remaining relay of a zap once.
 *
 * For 1 sat, anybody can name relays that never answer, and a new Nostr key costs nothing. So the sockets are shared by
 * payment and not by sender: the next one goes to the zap that has paid most for each of its unsuccessful attempts.
 */
import type { NostrEvent } from 'nostr-tools/pure';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Logger } from '../../../common/logging.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Gate } from '../../../common/runtime/gate.ts';
import type { Tasks } from '../../../common/runtime/tasks.ts';
import { offerEvent, type Outcome, type ZapRelays } from './relays.ts';
import type { Progress, ZapStore } from './store.ts';

export const MAX_SOCKETS = 64;
/** Nobody can turn the node's sockets against one host, and one dead relay that many zaps name takes only a few. */
export const MAX_SOCKETS_OF_A_HOST = 4;
export const MAX_WAITING = 5_000;
/** The last of these rounds begins about 30 hours after the first. */
export const MAX_ROUNDS = 9;

const pauseAfter = (rounds: number): number => (rounds === 0 ? 0 : 5_000 * 4 ** (rounds - 1));

export interface PublisherOptions {
  readonly relays: ZapRelays;
  readonly store: Pick<ZapStore, 'save' | 'remove'>;
  /** Returns undefined if the zap's rows are damaged or gone. */
  readonly receiptOf: (paymentHash: Uint8Array) => NostrEvent | undefined;
  readonly gate: Pick<Gate, 'after'>;
  readonly tasks: Tasks;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'debug' | 'info' | 'error'>;
}

interface Relay {
  readonly url: string;
  readonly host: string;
}

interface Waiting {
  readonly key: string;
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  rounds: number;
  /** These relays have yet to take the receipt. */
  readonly left: Set<Relay>;
  /** These have yet to be tried in this round. */
  untried: Relay[];
  numRunning: number;
  /** Counts the attempts that have failed or are running. */
  numCharged: number;
  /** Kept only while an attempt runs, since a receipt may have 40 kB. */
  receipt?: NostrEvent | undefined;
}

const outranks = (a: Waiting, b: Waiting): boolean =>
  Number(a.amountMsat) / (a.numCharged + 1) > Number(b.amountMsat) / (b.numCharged + 1);

export class ReceiptPublisher {
  readonly #options: PublisherOptions;
  readonly #waiting = new Map<string, Waiting>();
  /** These zaps have untried relays. */
  readonly #due = new Set<Waiting>();
  readonly #socketsByHost = new Map<string, number>();
  #numSockets = 0;

  constructor(options: PublisherOptions) {
    this.#options = options;
  }

  /** Does nothing for a zap that is waiting already. */
  add(paymentHash: Uint8Array, amountMsat: Msat, { relays, rounds, dueMs }: Progress): void {
    const key = hexOf(paymentHash);
    if (this.#waiting.has(key)) return;
    const left = new Set(relays.map((url) => ({ url, host: new URL(url).hostname })));
    const numCharged = rounds * left.size;
    const zap: Waiting = { key, paymentHash, amountMsat, rounds, left, untried: [], numRunning: 0, numCharged };
    this.#waiting.set(key, zap);
    if (rounds >= MAX_ROUNDS || left.size === 0) return this.#end(zap);
    // The clock may have been set back.
    this.#schedule(zap, Math.min(dueMs - this.#options.clock.now(), pauseAfter(rounds)));
    if (this.#waiting.size > MAX_WAITING)
      this.#end([...this.#waiting.values()].reduce((last, each) => (outranks(last, each) ? each : last)));
  }

  #schedule(zap: Waiting, delayMs: number): void {
    const begin = (): void => {
      zap.untried = [...zap.left];
      this.#due.add(zap);
      this.#fillSockets();
    };
    this.#options.tasks.after(Math.max(0, delayMs), begin, zap.key);
  }

  #fillSockets(): void {
    const isFree = ({ host }: Relay): boolean => (this.#socketsByHost.get(host) ?? 0) < MAX_SOCKETS_OF_A_HOST;
    while (this.#numSockets < MAX_SOCKETS && !this.#options.tasks.isStopped) {
      let best: Waiting | undefined;
      for (const zap of this.#due)
        if ((best === undefined || outranks(zap, best)) && zap.untried.some(isFree)) best = zap;
      const [relay] = best?.untried.splice(best.untried.findIndex(isFree), 1) ?? [];
      if (best === undefined || relay === undefined) return;
      if (best.untried.length === 0) this.#due.delete(best);
      void this.#attempt(best, relay);
    }
  }

  async #attempt(zap: Waiting, relay: Relay): Promise<void> {
    const { tasks, logger } = this.#options;
    this.#count(zap, relay, 1);
    zap.numCharged += 1;
    const { problem, isFinal } = await this.#offer(zap, relay).catch((err: unknown): Outcome => {
      if (!tasks.isStopped) logger.error({ err }, 'a zap receipt could not be sent');
      return { problem: 'the node failed', isFinal: false };
    });
    this.#count(zap, relay, -1);
    if (tasks.isStopped) return;
    if (problem === undefined) zap.numCharged -= 1;
    else logger.debug({ paymentHash: zap.key, relay: relay.url, problem }, 'a relay did not take a zap receipt');
    if (isFinal) zap.left.delete(relay);
    if (zap.numRunning === 0) zap.receipt = undefined;
    if (zap.numRunning === 0 && zap.untried.length === 0 && this.#waiting.has(zap.key)) this.#endRound(zap);
    this.#fillSockets();
  }

  async #offer(zap: Waiting, { url }: Relay): Promise<Outcome> {
    const { relays, receiptOf, gate, tasks } = this.#options;
    const receipt = (zap.receipt ??= receiptOf(zap.paymentHash));
    if (receipt === undefined) return { problem: 'the stored zap is damaged', isFinal: true };
    // Even the dial tells the sender's relay that the invoice is paid. A gate that has closed never opens again.
    await new Promise<void>((resolve) => gate.after(resolve));
    tasks.signal.throwIfAborted();
    return offerEvent(relays, tasks, url, receipt);
  }

  #count(zap: Waiting, { host }: Relay, change: 1 | -1): void {
    const numSockets = (this.#socketsByHost.get(host) ?? 0) + change;
    if (numSockets === 0) this.#socketsByHost.delete(host);
    else this.#socketsByHost.set(host, numSockets);
    this.#numSockets += change;
    zap.numRunning += change;
  }

  #endRound(zap: Waiting): void {
    const { store, clock } = this.#options;
    const rounds = (zap.rounds += 1);
    if (zap.left.size === 0 || rounds >= MAX_ROUNDS) return this.#end(zap);
    store.save(zap.paymentHash, { relays: urlsOf(zap), rounds, dueMs: clock.now() + pauseAfter(rounds) });
    this.#schedule(zap, pauseAfter(rounds));
  }

  #end(zap: Waiting): void {
    const { store, tasks, logger } = this.#options;
    if (zap.left.size > 0)
      logger.info({ paymentHash: zap.key, relays: urlsOf(zap) }, 'gave up sending a zap receipt to some relays');
    tasks.cancel(zap.key);
    this.#waiting.delete(zap.key);
    this.#due.delete(zap);
    store.remove(zap.paymentHash);
  }
}

const urlsOf = ({ left }: Waiting): string[] => [...left].map(({ url }) => url);
