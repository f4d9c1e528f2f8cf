/** Checks zap requests, and signs their receipts (NIP-57). */
import { bech32 } from '@scure/base';
import type { NostrEvent } from 'nostr-tools/pure';
import { fromString } from 'uint8arrays';
import { z } from 'zod';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import { isHash } from '../../../common/storage/row-reader.ts';
import { relayUrl } from '../../nwc/contract.ts';
import { nostrKeyOf } from '../../nwc/nostr-formats.ts';

export const ZAP_KINDS = { request: 9_734, receipt: 9_735 } as const;
/** No longer request fits into the 16 kB that Node.js allows for a URL and its headers. */
export const MAX_REQUEST_BYTES = 16_384;
/** Anybody can send a request, and one has room for thousands of short words, each of which takes time to check. */
const MAX_NAMED_RELAYS = 100;

/** Some clients nest their list of relays, against Appendix A. nostr-tools would neither hash nor verify such an event. */
const requestEvent = z.object({
  id: z.string(),
  pubkey: z.string().refine(isHash),
  sig: z.string().regex(/^[0-9a-f]{128}$/),
  kind: z.literal(ZAP_KINDS.request),
  created_at: z.int(),
  tags: z.array(z.array(z.union([z.string(), z.array(z.string()), z.null()]))),
  content: z.string(),
});

export type ZapRequest = z.output<typeof requestEvent>;

/** NIP-01, "Events and signatures". */
const idOf = (event: Pick<ZapRequest, 'pubkey' | 'created_at' | 'tags' | 'content'> & { kind: number }): Uint8Array =>
  sha256(fromString(JSON.stringify([0, event.pubkey, event.created_at, event.kind, event.tags, event.content])));

const tagsOf = ({ tags }: ZapRequest, name: string): string[][] =>
  tags.filter(([first]) => first === name).map((tag) => tag.flatMap((value) => value ?? []));
const valuesOf = (request: ZapRequest, name: string): string[] => tagsOf(request, name).map(([, value = '']) => value);

const invalid = (problem: string): ApiError =>
  new ApiError('invalid', 'zap_request_invalid', `the zap request ${problem}`);

function parsed(text: string): ZapRequest {
  try {
    return requestEvent.parse(JSON.parse(text));
  } catch {
    throw invalid(`is not the JSON of a Nostr event of kind ${ZAP_KINDS.request}`);
  }
}

/** NIP-57, Appendix D. `receiptKey` is the public key that signs receipts. Throws `ApiError`. */
export function checkedRequest(text: string, amountMsat: Msat, receiptKey: string): ZapRequest {
  if (fromString(text).length > MAX_REQUEST_BYTES) throw invalid(`has more than ${MAX_REQUEST_BYTES} bytes`);
  // A lone surrogate has no UTF-8, so the stored text would differ from this one.
  if (!text.isWellFormed()) throw invalid('is not valid Unicode');
  const request = parsed(text);
  const values = (name: string): string[] => valuesOf(request, name);
  if (values('p').length !== 1 || !values('p').every(isHash))
    throw invalid('needs exactly one p tag, with a key in hex');
  if (values('e').length > 1 || !values('e').every(isHash)) throw invalid('may have one e tag, with an id in hex');
  if (values('amount').some((value) => value !== String(amountMsat))) throw invalid('is for another amount');
  if (!values('a').every((value) => /^\d{1,5}:[0-9a-f]{64}(?::|$)/.test(value)))
    throw invalid('has an a tag that is not an event coordinate');
  // The rule asks for "the zap receipt's pubkey". Clients also read that as the receipt's P tag, which names the sender.
  if (values('P').length > 1 || values('P').some((key) => key !== receiptKey && key !== request.pubkey))
    throw invalid('may have one P tag, with the key of its sender or of the receipt');
  const id = idOf(request);
  if (hexOf(id) !== request.id || !secp256k1.verifySchnorr(bytesOf(request.sig), id, bytesOf(`02${request.pubkey}`)))
    throw invalid('has a wrong id or signature');
  return request;
}

/** Returns the sender's npub (NIP-19). An anonymous or private zap has an `anon` tag, and a key that names nobody. */
export const senderOf = (request: ZapRequest): string | undefined =>
  tagsOf(request, 'anon').length > 0 ? undefined : bech32.encodeFromBytes('npub', bytesOf(request.pubkey));

/** Returns the valid URLs among the request's first relays, each once. */
export function relaysOf(request: ZapRequest): string[] {
  const words = tagsOf(request, 'relays').flatMap(([, ...values]) => values.flatMap((value) => value.split(/[\s,]+/)));
  const named = [...new Set(words)].slice(0, MAX_NAMED_RELAYS);
  return [...new Set(named.flatMap((word) => relayUrl.safeParse(word).data ?? []))];
}

export interface PaidZap {
  /** The text of a request that has been checked. */
  readonly request: string;
  readonly invoice: string;
  readonly paidAtMs: number;
  readonly preimage: Uint8Array;
}

/** NIP-57, Appendix E. The same zap always gives the same event, so a relay stores it once however often it is sent. */
export function receiptOf({ request: text, invoice, paidAtMs, preimage }: PaidZap, secret: Uint8Array): NostrEvent {
  const request = parsed(text);
  const tags = [
    ...['p', 'e', 'a', 'k'].flatMap((name) => tagsOf(request, name).slice(0, 1)),
    ['P', request.pubkey],
    ['bolt11', invoice],
    ['description', text],
    ['preimage', hexOf(preimage)],
  ];
  const createdAt = Math.floor(paidAtMs / 1_000);
  const event = { pubkey: nostrKeyOf(secret), created_at: createdAt, kind: ZAP_KINDS.receipt, tags, content: '' };
  const id = idOf(event);
  return { ...event, id: hexOf(id), sig: hexOf(secp256k1.signSchnorr(id, secret)) };
}
