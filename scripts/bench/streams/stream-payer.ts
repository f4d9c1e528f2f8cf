import { randomBytes } from 'node:crypto';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, displayTxid, hexOf } from '../../../protocols/hex.ts';
import { parseChallenges } from '../../../protocols/http402/challenges.ts';
import { formatPaymentCredential, paymentChallengesOf } from '../../../protocols/http402/payment-scheme.ts';
import { keyProofHash, readStreamRequest, STREAM_METHOD } from '../../../protocols/http402/stream-method.ts';

const CAPACITY_SAT = 1_000_000_000n;
const PRICE_MSAT = 1_000n;

/** Returns a function that signs the next payment of a new stream channel, and writes its `Authorization`. */
export async function openStream(url: URL): Promise<() => string> {
  const header = (await fetch(url)).headers.get('www-authenticate') ?? '';
  const challenge = paymentChallengesOf(parseChallenges(header)).find(({ method }) => method === STREAM_METHOD);
  if (challenge === undefined) throw new Error('the app offers no stream channel');
  const { payeeKey, payeeSalt } = readStreamRequest(challenge.request);
  const secret = randomBytes(32);
  const txid = randomBytes(32);
  const terms = {
    outpoint: { txid, outputIndex: 0 },
    capacitySat: CAPACITY_SAT,
    expiryHeight: 3_000,
    payeeKey: bytesOf(payeeKey),
    payerKey: secp256k1.publicKey(secret),
    refundKey: secp256k1.publicKey(randomBytes(32)),
  };
  const hashes = new VoucherHashes(terms);
  const opening = {
    action: 'open',
    capacitySat: String(CAPACITY_SAT),
    expiryHeight: terms.expiryHeight,
    payerKey: hexOf(terms.payerKey),
    refundKey: hexOf(terms.refundKey),
    payeeSalt,
  };
  const channel = `${displayTxid(txid)}:0`;
  const keyProof = hexOf(secp256k1.sign(keyProofHash(channel), secret));
  let totalMsat = 0n;
  const next = (more: object): string => {
    totalMsat += PRICE_MSAT;
    const signature = hexOf(secp256k1.sign(hashes.of(totalMsat), secret));
    const payload = { channel, totalMsat: String(totalMsat), signature, keyProof, ...more };
    return formatPaymentCredential({ challenge, payload });
  };
  const opened = await fetch(url, { headers: { authorization: next(opening) } });
  if (!opened.ok) throw new Error(`the app refuses a stream channel: ${await opened.text()}`);
  return () => next({ action: 'voucher' });
}
