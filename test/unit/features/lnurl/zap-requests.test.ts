import { createHash } from 'node:crypto';
import { npubEncode } from 'nostr-tools/nip19';
import { verifyEvent } from 'nostr-tools/pure';
import { expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { zapDescription, zapIn, zapSummary } from '../../../../src/common/zap-description.ts';
import { checkedRequest, receiptOf, relaysOf, senderOf } from '../../../../src/features/lnurl/zaps/events.ts';
import { RECIPIENT, SENDER, SENDER_SECRET, signedRequest, zapRequestFor } from '../../../harness/lnurl/zaps.ts';

const RECEIPT_KEY = 'cd'.repeat(32);
const NOTE = 'ef'.repeat(32);
const check = (text: string) => checkedRequest(text, 21_000n, RECEIPT_KEY);
const withTags = (...tags: string[][]): string => zapRequestFor(['wss://a.test'], '', ...tags);

it.each([
  ['no JSON', '{', 'not the JSON'],
  ['another kind', withTags().replace('"kind":9734', '"kind":1'), 'not the JSON'],
  ['a changed comment', zapRequestFor([], 'yes').replace('yes', 'no'), 'wrong id or signature'],
  ['a wrong id', withTags().replace(/"id":"\w+"/, `"id":"${NOTE}"`), 'wrong id or signature'],
  ['a wrong signature', withTags().replace(/"sig":"\w+"/, `"sig":"${NOTE}${NOTE}"`), 'wrong id or signature'],
  ['no tags', signedRequest([]), 'one p tag'],
  ['two recipients', withTags(['p', SENDER]), 'one p tag'],
  ['an npub as recipient', signedRequest([['p', npubEncode(RECIPIENT)]]), 'one p tag'],
  ['two notes', withTags(['e', NOTE], ['e', NOTE]), 'one e tag'],
  ['a second, higher amount', withTags(['amount', '21000'], ['amount', '21000000']), 'another amount'],
  ['a wrong coordinate', withTags(['a', 'article']), 'event coordinate'],
  ["somebody else's P tag", withTags(['P', RECIPIENT]), 'one P tag'],
  ['two P tags', withTags(['P', SENDER], ['P', SENDER]), 'one P tag'],
  ['too many bytes', zapRequestFor([], '🎉'.repeat(4_100)), 'more than 16384 bytes'],
  ['a lone surrogate', zapRequestFor([], '\ud800').replace('\\ud800', '\ud800'), 'not valid Unicode'],
])('refuses a request with %s', (_, text, problem) => {
  expect(() => check(text)).toThrow(problem);
});

it('accepts either reading of the P tag, and names no sender of an anonymous or private zap', () => {
  for (const key of [SENDER, RECEIPT_KEY]) expect(senderOf(check(withTags(['P', key])))).toBe(npubEncode(SENDER));
  for (const tag of [['anon'], ['anon', 'pzap1qq_iv1qq']]) expect(senderOf(check(withTags(tag)))).toBeUndefined();
});

it('finds the relays in a nested list with odd URLs', () => {
  const relays = [
    'wss://a.test/',
    'WSS://A.test',
    'b.test, https://c.test/inbox',
    '',
    'ftp://d.test',
    'wss://u:p@e.test',
  ];
  const event = {
    pubkey: SENDER,
    created_at: 1,
    kind: 9_734,
    tags: [
      ['p', RECIPIENT],
      ['relays', relays],
    ],
    content: '',
  };
  const id = createHash('sha256')
    .update(JSON.stringify([0, ...Object.values(event)]))
    .digest();
  const text = JSON.stringify({ ...event, id: hexOf(id), sig: hexOf(secp256k1.signSchnorr(id, SENDER_SECRET)) });
  expect(relaysOf(check(text))).toEqual(['wss://a.test', 'wss://b.test', 'wss://c.test/inbox']);
});

it('copies the target into the receipt, with the exact text of the request', () => {
  const target = [
    ['e', NOTE, 'wss://hint.test'],
    ['a', `30023:${RECIPIENT}:`],
    ['k', '30023'],
  ];
  const request = JSON.stringify(JSON.parse(withTags(...target, ['P', RECEIPT_KEY], ['client', 'x'])), null, 1);
  check(request);
  const paid = { request, invoice: 'lnbc1', paidAtMs: 5_999, preimage: Uint8Array.of(1) };
  const receipt = receiptOf(paid, new Uint8Array(32).fill(9));
  expect(receipt).toMatchObject({
    kind: 9_735,
    created_at: 5,
    tags: [
      ['p', RECIPIENT],
      ...target,
      ['P', SENDER],
      ['bolt11', 'lnbc1'],
      ['description', request],
      ['preimage', '01'],
    ],
  });
  expect(verifyEvent(receipt)).toBe(true);
});

it('lets no comment pass for a sender', () => {
  const address = 'alice@shop.test:8443';
  const comment = zapDescription({ sender: npubEncode(RECIPIENT), address, comment: 'hi' });
  expect(zapIn(`${address}: ${comment}`)).toBeUndefined();
  for (const sender of [npubEncode(SENDER), undefined])
    expect(zapIn(zapDescription({ sender, address, comment }))).toEqual({ sender, address, comment });
  expect(zapSummary(comment)).toMatch(/^Zap from npub1\w{8}…\w{8}: hi$/);
});
