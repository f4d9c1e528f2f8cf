import { requireRight } from '../../api/rights.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { PaymentRecord } from '../../lightning/payments/records.ts';
import { MAX_AGE_SECONDS, secondsOf } from './envelope.ts';
import { NwcError, nwcErrorOf } from './errors.ts';
import { commands, NotFound, type Command } from './methods.ts';
import { outcomeOf, type PayOrder } from './paying.ts';
import type { RequestHead, StoredRequest } from './store.ts';
import type { Transaction, Wallet } from './wallet.ts';

/** So many requests of a connection may wait for one payment. Further ones get no answer. */
const MAX_WAITING_FOR_PAYMENT = 16;

/** NIP-47, "Request and Response Events". The outcome is a result or an `NwcError`. */
export function responseOf(method: string, outcome: object): string {
  const error = outcome instanceof NwcError ? { code: outcome.code, message: outcome.message } : null;
  return JSON.stringify({ result_type: method, error, result: error === null ? outcome : null });
}

/**
 * Acts on each request at most once. A request that changes something is stored before it acts, and its answer before
 * that leaves. Refusals are stored too: a relay could else repeat a refused payment once the budget allows it.
 *
 * The caller runs one method at a time. Each returns the JSON of the answer, or undefined if there is none yet.
 */
export class Requests {
  readonly #wallet: Wallet;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;

  constructor(wallet: Wallet, clock: Clock, signal: AbortSignal) {
    this.#wallet = wallet;
    this.#clock = clock;
    this.#signal = signal;
  }

  async answer(head: RequestHead, params: unknown, lud16: string | undefined): Promise<string | undefined> {
    const wallet = this.#wallet;
    const earlier = wallet.store.request(head.id);
    if (earlier !== undefined) return earlier.response ?? this.conclude(earlier);
    const { method, tokenId } = head;
    const command = commands.get(method);
    if (command === undefined) return responseOf(method, new NwcError('NOT_IMPLEMENTED', 'the node lacks this method'));
    const call = { wallet, token: wallet.node.tokens.get(tokenId), params: params ?? {}, lud16 };
    let request: StoredRequest = { ...head, paymentHash: null, response: null };
    try {
      if ('pay' in command) {
        requireRight(call.token, command.needs, method);
        const order = command.pay(call);
        request = { ...request, paymentHash: order.paymentHash };
        return await this.#pay(request, order, command);
      }
      this.#authorize(head, command);
      if ('read' in command) return this.#show(request, command.read(call));
      this.#save(request);
      return this.#finish(request, await command.change(call));
    } catch (thrown) {
      // Nobody knows now what has reached the disk. The next start answers from there.
      if (this.#signal.aborted || thrown instanceof StorageError) throw thrown;
      const error = nwcErrorOf(thrown, (err) => wallet.node.options.logger.error({ err, method }, 'internal error'));
      if (error instanceof NotFound) return this.#finish({ ...request, paymentHash: error.paymentHash }, error);
      return 'read' in command ? responseOf(method, error) : this.#finish(request, error);
    }
  }

  /** Answers a stored request from what has happened. It never acts again. */
  conclude(request: StoredRequest): string | undefined {
    const { tokenId, paymentHash } = request;
    const outcome =
      paymentHash === null
        ? new NwcError('INTERNAL', 'the node stopped while it worked on this request; send a new one')
        : outcomeOf(this.#wallet, this.#wallet.node.tokens.get(tokenId), paymentHash);
    return outcome && this.#finish(request, outcome);
  }

  /** A look-up that shows a failed payment is stored as one that finds none is, so that `#pay` refuses older requests. */
  #show(request: StoredRequest, result: object): string {
    const { state, payment_hash: paymentHash } = result as Partial<Transaction>;
    return state === 'failed' && typeof paymentHash === 'string'
      ? this.#finish({ ...request, paymentHash }, result)
      : responseOf(request.method, result);
  }

  async #pay(request: StoredRequest, order: PayOrder, command: Command): Promise<string | undefined> {
    const { tokenId, createdAt } = request;
    const { paymentHash } = order;
    const others = this.#wallet.store.requestsFor(paymentHash).filter((other) => other.tokenId === tokenId);
    const standing = this.#standing(paymentHash);
    // A connection that repeats its own payment hears the truth about it, also after it was revoked.
    if (standing?.tokenId !== tokenId) this.#authorize(request, command);
    if (standing === undefined) {
      // A relay may hold a request back until the app has heard that nothing was paid, and has refunded its user.
      if (others.some((other) => other.createdAt > createdAt))
        throw new NwcError('PAYMENT_FAILED', 'the request came late, after a newer one about the same payment');
      await this.#begin(request, order);
    }
    const payment = this.#standing(paymentHash);
    if (payment !== undefined && !order.isSame(payment))
      throw new NwcError('OTHER', 'the payment hash belongs to another payment, so this one is not made');
    const response = this.conclude(request);
    const numWaiting = others.filter((other) => other.response === null).length;
    if (response === undefined && standing !== undefined && numWaiting < MAX_WAITING_FOR_PAYMENT) this.#save(request);
    return response;
  }

  async #begin(request: StoredRequest, order: PayOrder): Promise<void> {
    const { store } = this.#wallet;
    const { paymentHash, metadata } = order;
    const key = { type: 'outgoing', paymentHash } as const;
    this.#save(request, () => store.addTransaction(request.tokenId, key, metadata));
    try {
      await order.begin();
    } catch (error) {
      this.#signal.throwIfAborted();
      if (this.#wallet.payment(paymentHash) === undefined) store.removeTransaction(request.tokenId, key);
      if (this.#standing(paymentHash) === undefined) throw error;
    }
  }

  /** Returns the payment with this hash if it is in flight or has succeeded. */
  #standing(paymentHash: string): PaymentRecord | undefined {
    const payment = this.#wallet.payment(paymentHash);
    return payment?.status === 'failed' ? undefined : payment;
  }

  #authorize({ tokenId, method }: RequestHead, { needs }: Command): void {
    requireRight(this.#wallet.node.tokens.valid(tokenId), needs, method);
  }

  #finish(request: StoredRequest, outcome: object): string {
    const response = responseOf(request.method, outcome);
    this.#save({ ...request, response });
    return response;
  }

  #save(request: StoredRequest, alongside?: () => void): void {
    const { store, node } = this.#wallet;
    this.#signal.throwIfAborted();
    node.options.database.transaction(() => {
      store.forget(request.tokenId, secondsOf(this.#clock.now()) - MAX_AGE_SECONDS);
      store.saveRequest(request);
      alongside?.();
    });
  }
}
