import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { FUNDED_UNSEEN } from '../../../../machines/channel/dual-funding/lost-attempts.ts';
import { SPLICED_UNSEEN } from '../../../../machines/channel/resolution/found-splices.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { decodedMessage, decodeEntry, decodeWire } from '../../../../src/lightning/channels/decoded.ts';
import { entryWords, failureWords } from '../../../../src/lightning/channels/entry-words.ts';
import { fake, filled } from '../../../harness/fakes.ts';

const warning = (text: string) =>
  encodeMessage({ type: 'warning', channelId: filled(1), data: new TextEncoder().encode(text) });

describe('a journal entry in words', () => {
  it.each([
    [{ type: 'connected' }, [], 'connected'],
    [{ type: 'turnEnded' }, [], 'turnEnded'],
    [{ type: 'turnEnded' }, ['a', 'b'], 'the node sent warning'],
    [{ type: 'connected' }, ['a'], 'connected; the node sent warning'],
    [{ type: 'checkpoint', height: 1 }, ['a'], 'checkpoint'],
    [
      { type: 'open', pushMsat: 2_000n, fundingSatoshis: 5n, height: 7 },
      [],
      'open (push 2 sat, funding 5 sat, height 7)',
    ],
    [
      { type: 'add', paymentHash: filled(0xab), onion: filled(1), reference: 'x', list: [1] },
      [],
      `add (paymentHash ${'ab'.repeat(8)}…)`,
    ],
    [{ type: 'fail', reason: 'x'.repeat(81) }, [], `fail (reason ${'x'.repeat(80)})`],
  ])('shows amounts, numbers and short texts, and each kind of sent message once (%#)', (event, sent, words) => {
    expect(entryWords(fake({ event, signed: sent.map(warning) }))).toBe(words);
  });

  it("marks a peer's message and quotes its text", () => {
    expect(entryWords(fake({ event: { type: 'message' }, wire: warning('no'), signed: [] }))).toBe(
      'the peer sent warning (data “no”)',
    );
  });

  it.each([
    ['data_lost', 'you', 'the channel was restored from a static backup, without its state'],
    [
      FUNDED_UNSEEN.code,
      FUNDED_UNSEEN.reason,
      'data loss: a funding transaction that this node has no record of is confirmed',
    ],
    [
      SPLICED_UNSEEN.code,
      SPLICED_UNSEEN.reason,
      'data loss: a splice transaction that this node has no record of is confirmed',
    ],
    [
      'peer_error',
      SPLICED_UNSEEN.reason,
      `the peer says: “${SPLICED_UNSEEN.reason}” (by “this node” the peer means itself)`,
    ],
    ['bad_signature', 'why', 'why'],
    ['peer_error', '', 'the peer sent an error without a text'],
    ['peer_error', 'no', 'the peer says: “no”'],
    ['peer_error', 'We quit', 'the peer says: “We quit” (by “We” the peer means itself)'],
  ])('explains the failure %s (%j)', (code, reason, words) => {
    expect(failureWords(fake({ code, reason }))).toBe(words);
  });
});

describe('a decoded field', () => {
  const fieldOf = (name: string, value: unknown) =>
    decodeEntry(fake({ event: { type: 'any', [name]: value } })).fields[0];

  it.each([
    ['nextTxid', Uint8Array.of(...filled(0, 31), 1), 'hex', `01${'00'.repeat(31)}`],
    ['shortChannelId', (1n << 40n) + (2n << 16n) + 3n, 'text', '1x2x3'],
    ['failureCode', 0xc005, 'text', 'invalid_onion_hmac (0xc005)'],
    ['failureCode', 7, 'text', '0x0007'],
    ['channelType', new Uint8Array(), 'text', 'none'],
    ['features', new Uint8Array(), 'text', 'none'],
    ['data', Uint8Array.of(65), 'hex', '41'],
    ['addresses', Uint8Array.of(1, 2), 'hex', '0102'],
    ['funding', null, 'text', 'none'],
    ['funding', { a: 1, b: undefined }, 'list', '1 field'],
    ['funding', {}, 'list', '0 fields'],
    ['parts', [1], 'list', '1 item'],
    ['parts', [], 'list', '0 items'],
  ])('%s is shown as people write it (%#)', (name, given, type, value) => {
    expect(fieldOf(name, given)).toMatchObject({ name, type, value });
  });

  it('has parts only if there are any', () => {
    const transaction = new Transaction();
    transaction.addInput(filled(1), 3);
    transaction.addOutput(filled(2, 22), 500n);
    expect(fieldOf('transaction', transaction.toBuffer())?.fields?.map(({ value }) => value)).toEqual([
      transaction.getId(),
      '1 item',
      '1 item',
    ]);
    expect(
      [fieldOf('transaction', filled(1, 3)), fieldOf('parts', []), fieldOf('parts', [1])].map(
        (each) => each?.fields?.length,
      ),
    ).toEqual([undefined, undefined, 1]);
  });

  it("is text for a peer's complaint, and a message names its BOLT", () => {
    const shown = ['error', 'warning', 'tx_abort', 'channel_update'].map((type) =>
      decodedMessage(fake({ type, data: Uint8Array.of(65) })),
    );
    expect(shown.map(({ bolt, fields }) => `${bolt} ${fields[0]?.value}`)).toEqual([
      'BOLT 1 A',
      'BOLT 1 A',
      'BOLT 2 A',
      'BOLT 7 41',
    ]);
    expect(decodeWire(Uint8Array.of(0)).name).toBe('unreadable');
  });
});
