/** These payers put a paywall under load, each through a stream channel of its own. */
import { get, type Agent, type IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import {
  formatPaymentCredential,
  parseReceipt,
  type PaymentChallenge,
} from '../../../protocols/http402/payment-scheme.ts';
import { keyProofHash } from '../../../protocols/http402/stream-method.ts';
import { parsePurse } from '../../../protocols/stream/purse.ts';
import type { Msat } from '../../../protocols/units.ts';
import { VoucherSigner } from '../../../src/lightning/streams/voucher-signer.ts';
import { payer } from '../../../src/sdk/pay/payer.ts';
import { termsOfPurse } from '../../../src/sdk/stream/purse-terms.ts';

/** Buys once, and resolves with what the receipt says it cost. Rejects if it is not served. */
export type Buy = () => Promise<Msat>;

export interface Customer {
  readonly url: string;
  readonly purse: string;
  readonly challenge: PaymentChallenge;
  readonly priceMsat: Msat;
  readonly agent: Agent;
}

/** A payer has so many requests under way at most, so that one slow answer does not cost it its rate. */
const AT_ONCE = 8;

/** Pays as programs do, by `runnel/pay`. */
export function fetchingBuyer({ url, purse }: Customer): Buy {
  const { fetch } = payer({ purse, budget: { perRequestSat: 10_000n } });
  return async () => {
    const answer = await fetch(url);
    const body = await answer.text();
    if (answer.status !== 200) throw new Error(`expected status 200, got ${answer.status}: ${body}`);
    return answer.payment?.msat ?? 0n;
  };
}

/**
 * Signs each payment too, but sends all after the first by `node:http`. That shows the app's rate where `fetch`
 * would take most of the processor.
 */
export function leanBuyer(customer: Customer): Buy {
  const { url, challenge, priceMsat, agent } = customer;
  const purse = parsePurse(customer.purse);
  const signer = new VoucherSigner(termsOfPurse(purse), purse.payerSecret);
  const keyProof = hexOf(secp256k1.sign(keyProofHash(purse.channel), purse.payerSecret));
  let totalMsat = 0n;
  return async () => {
    totalMsat += priceMsat;
    if (totalMsat === priceMsat) return fetchingBuyer(customer)();
    const signature = hexOf(signer.sign(totalMsat).signature);
    const payload = { action: 'voucher', channel: purse.channel, totalMsat: String(totalMsat), signature, keyProof };
    const headers = { authorization: formatPaymentCredential({ challenge, payload }) };
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      get(url, { agent, headers }, resolve).on('error', reject);
    });
    answer.resume();
    if (answer.statusCode !== 200) throw new Error(`expected status 200, got ${answer.statusCode}`);
    return BigInt(parseReceipt(String(answer.headers['payment-receipt'])).spentMsat ?? 0);
  };
}

/** Buys `count` times, at this rate or as fast as the machine allows. Resolves with what each purchase cost. */
export async function buyAtRate(buy: Buy, count: number, perSecond: number): Promise<Msat[]> {
  const startMs = performance.now();
  const costsMsat: Msat[] = [];
  let begun = 0;
  const lane = async (): Promise<void> => {
    while (begun < count) {
      const waitMs = startMs + (++begun * 1_000) / perSecond - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      costsMsat.push(await buy());
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, lane));
  return costsMsat;
}
