import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { bytesOf, txidOf } from '../../../../protocols/hex.ts';
import type { StreamPayload } from '../../../../protocols/http402/stream-method.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import { isSigned } from '../../../lightning/streams/vouchers.ts';
import { Refusal } from '../admission/refusal.ts';
import type { Seller } from '../admission/seller.ts';
import type { StreamRecord } from '../credit/stream-account.ts';
import type { StreamStore } from '../store.ts';
import type { NodeTerms, StreamOffer } from './node-terms.ts';
import { isPayeeSaltOf } from './payee-salts.ts';
import { unconfirmed, unknownChannel, wrongSignature } from './stream-refusals.ts';
import { ENDED, offerStream, stateOf, UNFUNDED, type StreamReporter } from './stream-reporter.ts';

export type Opening = Extract<StreamPayload, { readonly action: 'open' }>;

export interface StreamOpenerOptions {
  readonly rootKey: Uint8Array;
  /** The name of the shop. */
  readonly name: string;
  readonly accounts: StreamStore;
  readonly seller: Seller;
  readonly reporter: StreamReporter;
  readonly terms: NodeTerms;
  readonly clock: Clock;
}

/** Anybody can offer channels that do not exist, and each costs the node a look into the chain. */
const OPENINGS = { burst: 100, perSecond: 10 };

/** Takes stream channels that payers have opened. Nothing of one is stored before the node says that it pays. */
export class StreamOpener {
  readonly #options: StreamOpenerOptions;
  readonly #rate: RateLimiter;
  /** The channels that the node is asked about, by all their terms. */
  readonly #taking = new Map<string, Promise<void>>();

  constructor(options: StreamOpenerOptions) {
    this.#options = options;
    this.#rate = new RateLimiter(options.clock, OPENINGS, 1);
  }

  /** Resolves once the channel is among the accounts. Rejects with `Refusal`. */
  async open(opening: Opening, voucher: Voucher): Promise<void> {
    const { rootKey, terms } = this.#options;
    await terms.ready;
    const offer = terms.latest;
    if (offer === undefined) throw new Refusal('method-unsupported', 'This server accepts no stream channels.');
    if (!isPayeeSaltOf(rootKey, bytesOf(opening.payeeSalt))) throw unknownChannel();
    const record = recordOf(opening, voucher, offer);
    if (!isSigned(record.terms, voucher)) throw wrongSignature();
    // A payer may begin with many requests at once.
    const { channel, capacitySat, expiryHeight, payerKey, refundKey, payeeSalt } = opening;
    const key = [channel, capacitySat, expiryHeight, payerKey, refundKey, payeeSalt].join();
    const taking = this.#taking.get(key) ?? this.#take(record, offer).finally(() => this.#taking.delete(key));
    this.#taking.set(key, taking);
    await taking;
  }

  async #take(record: StreamRecord, offer: StreamOffer): Promise<void> {
    const { accounts, seller, reporter, name, clock } = this.#options;
    if (!this.#rate.take('all')) throw unconfirmed(offer);
    const askedMs = clock.now();
    const stream = await offerStream(seller, name, record, record.voucher, false);
    if (stream instanceof ApiError) {
      // A new transaction takes some seconds from node to node.
      if (stream.code === UNFUNDED) throw unconfirmed(offer);
      throw new Refusal('verification-failed', `This server does not accept the channel: ${stream.message}`);
    }
    // While the node is offline, the channel's state is unknown.
    if (stream === undefined) throw unconfirmed(offer);
    const state = stateOf(stream);
    if (state === ENDED) throw unknownChannel();
    if (state === 'unconfirmed') throw unconfirmed(offer);
    // The node takes a channel with other terms only once, so these are the right ones.
    await reporter.opened(await accounts.add({ ...record, state }), stream, askedMs);
  }
}

function recordOf(opening: Opening, voucher: Voucher, { payeePoint }: StreamOffer): StreamRecord {
  const { channel, capacitySat, expiryHeight, payerKey, refundKey } = opening;
  const [txid = '', outputIndex] = channel.split(':');
  const payeeSalt = bytesOf(opening.payeeSalt);
  return {
    channel,
    state: 'open',
    terms: {
      outpoint: { txid: txidOf(txid), outputIndex: Number(outputIndex) },
      capacitySat: BigInt(capacitySat),
      expiryHeight,
      payeeKey: derivePublicKey(bytesOf(payeePoint), payeeSalt),
      payerKey: bytesOf(payerKey),
      refundKey: bytesOf(refundKey),
    },
    payeeSalt,
    voucher,
    spentMsat: 0n,
    needsKeyProof: false,
  };
}
