import type { Voucher } from '../../../../machines/stream/terms.ts';
import { parsePaymentCredential, type PaymentCredential } from '../../../../protocols/http402/payment-scheme.ts';
import { readStreamPayload, STREAM_METHOD, type StreamPayload } from '../../../../protocols/http402/stream-method.ts';
import type { HolderSearch } from '../admission/holder.ts';
import type { StreamAccount } from '../credit/stream-account.ts';
import type { Awaitable } from '../store.ts';
import type { NodeTerms } from './node-terms.ts';
import { StreamHolder, type StreamHolderOptions } from './stream-holder.ts';
import type { StreamOpener } from './stream-opener.ts';
import { closes, notThePayer, unconfirmed, unknownChannel, wrongSignature } from './stream-refusals.ts';
import type { VoucherChecker } from './voucher-checker.ts';

/** While the node is offline, its last report on a channel is valid only this long: it may close the channel. */
const LAST_WORD_MS = 3_600_000;

export interface StreamHoldersOptions extends StreamHolderOptions {
  readonly terms: NodeTerms;
  readonly checker: VoucherChecker;
  /** Undefined if the shop takes no new channels. Those that it has go on. */
  readonly opener: StreamOpener | undefined;
}

/** Finds the stream channels that credentials pay from. */
export class StreamHolders {
  readonly #options: StreamHoldersOptions;

  constructor(options: StreamHoldersOptions) {
    this.#options = options;
  }

  /**
   * Returns undefined if the `Authorization` header has no credential for a stream channel. Throws `Http402Error` for a
   * malformed credential.
   */
  search(authorization: string): HolderSearch | undefined {
    const credential = readStreamCredential(authorization);
    if (credential === undefined) return undefined;
    return () => this.#find(credential);
  }

  async #find({ payload, challengeId }: StreamCredential): Promise<StreamHolder> {
    const { accounts, opener, checker, reporter } = this.#options;
    const voucher = { totalMsat: BigInt(payload.totalMsat), signature: Buffer.from(payload.signature, 'hex') };
    let isSigned: boolean | undefined;
    // The channel may end while the node is asked, so it is looked for again.
    for (;;) {
      const account = await accounts.find(payload.channel);
      if (account === undefined) {
        if (payload.action !== 'open' || opener === undefined) throw unknownChannel();
        await opener.open(payload, voucher);
        continue;
      }
      isSigned ??= await account.isSigned(voucher, checker);
      if (!isSigned) throw wrongSignature();
      await this.#expectPayer(account, voucher, payload);
      if (reporter.mustAsk(account)) {
        await reporter.refresh(account);
        continue;
      }
      if (payload.action !== 'close') {
        this.#expectOpen(account);
        accounts.accept(account, voucher);
        reporter.note(account);
      }
      return new StreamHolder({ account, challengeId, payload, voucher }, this.#options);
    }
  }

  /**
   * Whoever has the proof of a channel has a signed total, and must neither spend nor close with it. Payers of the first
   * release send no key proof, so they are served until one that does has used the channel.
   */
  #expectPayer(account: StreamAccount, { totalMsat }: Voucher, { action, keyProof }: StreamPayload): Awaitable<void> {
    if (keyProof !== undefined) {
      if (!account.isKeyProof(Buffer.from(keyProof, 'hex'))) throw notThePayer();
      return this.#options.accounts.demandKeyProof(account);
    }
    if (account.needsKeyProof) throw notThePayer();
    if (action !== 'close') return;
    // Such a payer begins each closing with a total of 0, to hear what was spent.
    if (totalMsat === 0n) return this.#options.accounts.noteSignedNothing(account);
    if (!account.hasSignedNothing) throw notThePayer();
  }

  #expectOpen(account: StreamAccount): void {
    const { clock, terms } = this.#options;
    const { blockHeight = 0, serviceEndsBlocks = 0 } = terms.latest ?? {};
    const isOver = account.terms.expiryHeight - blockHeight <= serviceEndsBlocks;
    if (isOver || account.state === 'closing' || account.state === 'asked') throw closes(account);
    if (account.state === 'unconfirmed' || account.heardMs < clock.now() - LAST_WORD_MS)
      throw unconfirmed(terms.latest);
  }
}

/** What a payer sends with a request. Its challenge proves nothing: the signature over the total does. */
export interface StreamCredential {
  readonly payload: StreamPayload;
  readonly challengeId: string;
}

/** Returns undefined if the `Authorization` header has no credential for a stream channel. Throws `Http402Error`. */
function readStreamCredential(authorization: string): StreamCredential | undefined {
  const { challenge, payload } = decoded(authorization) ?? parsePaymentCredential(authorization) ?? {};
  if (challenge?.method !== STREAM_METHOD) return undefined;
  return { payload: readStreamPayload(payload), challengeId: challenge.id };
}

const SCHEME = 'Payment ';

/**
 * Decodes a credential in the form in which most clients write it, in a fraction of the time: each payment is a new one.
 * Returns undefined if it has another form.
 */
function decoded(authorization: string): PaymentCredential | undefined {
  if (!authorization.startsWith(SCHEME)) return undefined;
  try {
    const credential = JSON.parse(
      Buffer.from(authorization.slice(SCHEME.length), 'base64url').toString(),
    ) as PaymentCredential;
    return typeof credential.challenge.id === 'string' ? credential : undefined;
  } catch {
    return undefined;
  }
}
