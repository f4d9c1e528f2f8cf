import { randomBytes } from 'node:crypto';
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, displayTxid, hexOf } from '../../../protocols/hex.ts';
import {
  formatPaymentCredential,
  paymentChallengesOf,
  type PaymentChallenge,
} from '../../../protocols/http402/payment-scheme.ts';
import { problemNameOf } from '../../../protocols/http402/problems.ts';
import { keyProofHash, readStreamRequest, STREAM_METHOD } from '../../../protocols/http402/stream-method.ts';
import { challengesOf, invoiceOf, type Ask } from './shop.ts';

/** The challenge for a stream channel in a 402. */
export const streamChallengeOf = (refused: Response): PaymentChallenge | undefined =>
  paymentChallengesOf(challengesOf(refused)).find(({ method }) => method === STREAM_METHOD);

/** Pays by a stream channel whose funding nobody checks, and signs whatever a test wants. */
export class StreamPayer {
  readonly channel: string;
  readonly terms: StreamTerms;
  readonly #challenge: PaymentChallenge;
  readonly #salt: string;
  readonly #secret = randomBytes(32);
  readonly #hashes: VoucherHashes;
  /** Undefined for a payer of the first release, which sends none. */
  keyProof: string | undefined;

  /** Opens a channel as a 402 asks for it. */
  constructor(refused: Response, capacitySat = 20_000n, salt?: string, payeeKey?: Uint8Array) {
    const challenge = streamChallengeOf(refused);
    if (challenge === undefined) throw new Error('the shop offers no stream channel');
    const request = readStreamRequest(challenge.request);
    const txid = randomBytes(32);
    this.#challenge = challenge;
    this.#salt = salt ?? request.payeeSalt;
    this.channel = `${displayTxid(txid)}:1`;
    this.terms = {
      outpoint: { txid, outputIndex: 1 },
      capacitySat,
      expiryHeight: 3_000,
      payeeKey: payeeKey ?? bytesOf(request.payeeKey),
      payerKey: secp256k1.publicKey(this.#secret),
      refundKey: secp256k1.publicKey(randomBytes(32)),
    };
    this.#hashes = new VoucherHashes(this.terms);
    this.keyProof = hexOf(secp256k1.sign(keyProofHash(this.channel), this.#secret));
  }

  sign(totalMsat: bigint): Voucher {
    return { totalMsat, signature: secp256k1.sign(this.#hashes.of(totalMsat), this.#secret) };
  }

  open(totalMsat: bigint, more: object = {}): string {
    const { capacitySat, expiryHeight, payerKey, refundKey } = this.terms;
    return this.#send('open', this.sign(totalMsat), {
      capacitySat: String(capacitySat),
      expiryHeight,
      payerKey: hexOf(payerKey),
      refundKey: hexOf(refundKey),
      payeeSalt: this.#salt,
      ...more,
    });
  }

  /** Pays this much in all. */
  pay(totalMsat: bigint, more: object = {}): string {
    return this.#send('voucher', this.sign(totalMsat), more);
  }

  close(totalMsat: bigint): string {
    return this.#send('close', this.sign(totalMsat));
  }

  /** Writes an `Authorization` header with a voucher, whoever has signed it. */
  present(voucher: Voucher): string {
    return this.#send('voucher', voucher);
  }

  #send(action: string, { totalMsat, signature }: Voucher, more: object = {}): string {
    const { channel, keyProof } = this;
    const payment = { channel, totalMsat: String(totalMsat), signature: hexOf(signature), keyProof };
    return formatPaymentCredential({ challenge: this.#challenge, payload: { action, ...payment, ...more } });
  }
}

/** Opens a channel whose first payment buys one request at this price. */
export async function openStream(ask: Ask, priceMsat: bigint): Promise<StreamPayer> {
  const payer = new StreamPayer(await ask());
  const answer = await ask(payer.open(priceMsat));
  if (answer.status !== 200) throw new Error(`the shop refuses the channel: ${await answer.text()}`);
  return payer;
}

/** What a 402 says. It must offer Lightning, whatever is wrong with the channel. */
export async function problemOf(refused: Response): Promise<Readonly<Record<string, unknown>>> {
  if (refused.status !== 402) throw new Error(`expected a 402, got ${refused.status}`);
  invoiceOf(refused);
  const { type, ...problem } = (await refused.json()) as { readonly type: string };
  return { ...problem, name: problemNameOf(type) };
}
