/** Makes the invoices of zaps (NIP-57), and decides which of them have earned a receipt. */
import type { NostrEvent } from 'nostr-tools/pure';
import { equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { defined, newInvoiceView } from '../../../api/answers/payments/payment-views.ts';
import { withReceivingWarnings } from '../../../api/answers/reserve-warnings.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Answers } from '../../../api/method.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { paidMsatOf } from '../../../common/paid-amount.ts';
import { backoff, type Tasks } from '../../../common/runtime/tasks.ts';
import { unlessDamaged } from '../../../common/storage/damaged-rows.ts';
import { cut } from '../../../common/text.ts';
import { zapDescription } from '../../../common/zap-description.ts';
import type { InvoiceRecord } from '../../../lightning/payments/records.ts';
import type { Node } from '../../../node/node.ts';
import type { Input, Output } from '../../all/contract.ts';
import { nostrKeyOf } from '../../nwc/nostr-formats.ts';
import type { zapMethods } from './contract.ts';
import { checkedRequest, receiptOf, relaysOf, senderOf } from './events.ts';
import { ReceiptPublisher } from './publisher.ts';
import type { ZapRelays } from './relays.ts';
import { ZapStore } from './store.ts';

export interface ZapAdapters {
  /** Without this, the node accepts no zaps. */
  readonly zapRelays?: ZapRelays | undefined;
}

export const MAX_RELAYS = 20;
const COMMENT_CHARACTERS = 500;
const INVOICE_SECONDS = 900;
/** No event tells when the HTLCs of a paid invoice are resolved. That usually takes one round trip, and at worst days. */
const [FIRST_LOOK_MS, LONGEST_LOOK_MS] = [50, 60_000];

export class Zaps {
  readonly store: ZapStore;
  readonly api: Answers<typeof zapMethods>;
  readonly #node: Node;
  readonly #relays: ZapRelays | undefined;
  readonly #tasks: Tasks;
  #publisher: ReceiptPublisher | undefined;
  #publicKey: string | undefined;

  constructor(node: Node, relays: ZapRelays | undefined) {
    this.#node = node;
    this.#relays = relays;
    this.#tasks = node.tasks.child();
    this.store = new ZapStore(node.options.database, node.dispatcher);
    this.api = {
      zapkey: async () => (relays === undefined ? {} : { nostrPubkey: this.#key() }),
      zapinvoice: withReceivingWarnings(node, (input: Input<'zapinvoice'>, caller?: Token) =>
        this.#invoice(input, caller),
      ),
    };
  }

  /** Goes on with the zaps that were paid before this start. */
  start(): void {
    if (this.#relays === undefined || this.store.isEmpty) return;
    const publisher = this.#watch(this.#relays);
    for (const paymentHash of this.store.decided()) this.#review(publisher, paymentHash);
  }

  stop(): void {
    this.#tasks.stop();
  }

  #key(): string {
    return (this.#publicKey ??= nostrKeyOf(this.#node.options.signer.node.zapReceiptKey()));
  }

  async #invoice({ amountMsat, zapRequest, address }: Input<'zapinvoice'>, caller?: Token): Promise<Output<'invoice'>> {
    const transport = this.#relays;
    if (transport === undefined) {
      const hint = 'set addresses.resolver';
      throw new ApiError('refused', 'zaps_unavailable', 'this node cannot look up Nostr relays', { hint });
    }
    const request = checkedRequest(zapRequest, amountMsat, this.#key());
    if (!this.store.hasRoomFor(zapRequest))
      throw new ApiError('refused', 'zap_request_too_large', 'the zap request is too large for now: name fewer relays');
    const relays = relaysOf(request)
      .filter((url) => transport.mayReach(url))
      .slice(0, MAX_RELAYS);
    const comment = cut(request.content.replace(/\p{Cc}+/gu, ' ').trim(), COMMENT_CHARACTERS).toWellFormed();
    const terms = defined({
      amountMsat,
      description: zapDescription({ sender: senderOf(request), address, comment }),
      descriptionHash: sha256(fromString(zapRequest)),
      expirySeconds: INVOICE_SECONDS,
      isTemporary: true,
      tokenId: caller?.id,
    });
    this.#watch(transport);
    const made = await this.#node.slots.inbound.createInvoice(terms, ({ paymentHash }) => {
      if (relays.length > 0) this.store.add(paymentHash, zapRequest, relays);
    });
    return newInvoiceView(made);
  }

  /** Begins to listen with the first zap, so that other nodes pay nothing for this on each invoice. */
  #watch(relays: ZapRelays): ReceiptPublisher {
    if (this.#publisher !== undefined) return this.#publisher;
    const { gate, options } = this.#node;
    const { events, clock, logger } = options;
    const publisher = new ReceiptPublisher({
      relays,
      store: this.store,
      receiptOf: (paymentHash) => this.#receiptOf(paymentHash),
      gate,
      tasks: this.#tasks.child(),
      clock,
      logger,
    });
    const unsubscribe = events.subscribe((event) => {
      if (event.type === 'invoice' && event.status !== 'open') this.#review(publisher, bytesOf(event.paymentHash));
    });
    this.#tasks.signal.addEventListener('abort', unsubscribe);
    return (this.#publisher = publisher);
  }

  /**
   * An invoice counts as paid once we have released its preimage, but its HTLCs can still be lost on chain. A payer could
   * then get a receipt for money that never arrived. So we wait until they are resolved, and compare the amounts.
   */
  #review(publisher: ReceiptPublisher, paymentHash: Uint8Array, numLooks = 0): void {
    try {
      const state = this.store.invoiceState(paymentHash);
      if (state === undefined || state === 'open' || state === 'collecting') return;
      if (state !== 'settling') return this.#decide(publisher, paymentHash);
    } catch (err) {
      this.#node.options.logger.error({ err }, 'a zap could not be read');
    }
    const again = (): void => this.#review(publisher, paymentHash, numLooks + 1);
    this.#tasks.after(backoff(FIRST_LOOK_MS, LONGEST_LOOK_MS, numLooks), again, hexOf(paymentHash));
  }

  #decide(publisher: ReceiptPublisher, paymentHash: Uint8Array): void {
    const [zap, amountMsat] = [this.store.get(paymentHash), this.#paidInFull(paymentHash)?.amountMsat];
    if (zap === undefined || amountMsat === undefined) this.store.remove(paymentHash);
    else publisher.add(paymentHash, amountMsat, zap);
  }

  #paidInFull(paymentHash: Uint8Array): InvoiceRecord | undefined {
    const invoice = unlessDamaged(() => this.#node.payments.getInvoice(paymentHash));
    return invoice?.status === 'paid' && (paidMsatOf(invoice) ?? 0n) >= (invoice.amountMsat ?? 0n)
      ? invoice
      : undefined;
  }

  #receiptOf(paymentHash: Uint8Array): NostrEvent | undefined {
    const request = this.store.get(paymentHash)?.request;
    if (request === undefined) return undefined;
    const { invoice, descriptionHash, paidAtMs, preimage } = this.#paidInFull(paymentHash) ?? {};
    if (invoice === undefined || paidAtMs === undefined || preimage === undefined) return undefined;
    // We must not sign a damaged request.
    if (descriptionHash === undefined || !equals(descriptionHash, sha256(fromString(request)))) return undefined;
    return receiptOf({ request, invoice, paidAtMs, preimage }, this.#node.options.signer.node.zapReceiptKey());
  }
}
