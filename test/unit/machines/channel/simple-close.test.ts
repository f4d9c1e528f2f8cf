// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { snapshotOf } from '../../../../machines/channel/channel.ts';
import { MAX_FORMER_SCRIPTS } from '../../../../machines/channel/closing/rules.ts';
import { awaitedAnswers } from '../../../../machines/channel/connection/awaited-answers.ts';
import { leadingClose, MAX_CLOSES, simpleClosing } from '../../../../machines/channel/simple-close/closes.ts';
import { closingSighash } from '../../../../machines/commitment/closing-transaction.ts';
import {
  dustThreshold,
  isOpReturnScript,
  type CloseTerms,
  type ClosingVariant,
} from '../../../../machines/commitment/simple-closing-transaction.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeMessage, type Message, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { signedSimpleClose } from '../../../../src/lightning/channels/channel-wire.ts';
import { answerTo, closingSigned } from '../../../harness/channel/answers.ts';
import { ChannelPair, reachNormal, type Party } from '../../../harness/channel/pair.ts';

const features = ['option_simple_close'] as const;
const ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const OP_RETURN = bytesOf('6a06010203040506');
const scriptOf = (seed: number): Uint8Array => Uint8Array.of(0, 20, ...new Uint8Array(20).fill(seed));
const close = (feeratePerKw = 1_000) => ({ type: 'close', scriptpubkey: undefined, feeratePerKw }) as const;
const outbox = (party: Party): Message[] => party.outbox.map((bytes) => decodeMessage(bytes));
const states = (pair: ChannelPair): string[] => [pair.alice, pair.bob].map((party) => party.state('lifecycle'));

/** Alice has opened a channel of 1,000,000 sat, of which Bob has this much. */
function opened(pushMsat = 300_000_000n): ChannelPair {
  const pair = new ChannelPair({ features });
  reachNormal(pair, { pushMsat });
  return pair;
}

/** Both have sent shutdown. Whatever follows that has not arrived yet. */
function shutDown(asker: 'alice' | 'bob', pushMsat?: bigint, feeratePerKw?: number): ChannelPair {
  const pair = opened(pushMsat);
  pair[asker].send(close(feeratePerKw));
  pair.deliverOne(pair[asker]);
  pair.deliverOne(pair.other(pair[asker]));
  return pair;
}

const broadcasts = (party: Party): Transaction[] =>
  party.told('broadcastSimpleClose').map(({ close }) => signedSimpleClose(party.data, close, party.keys));
const amounts = (party: Party): bigint[][] => broadcasts(party).map(({ outs }) => outs.map(({ value }) => value));

/** Makes a closing_complete of `closer` with any terms. */
function complete(
  closer: Party,
  changes: Partial<CloseTerms> = {},
  variants: readonly ClosingVariant[] = ['closerAndCloseeOutputs'],
): MessageOf<'closing_complete'> {
  const { data } = closer;
  const scripts = { closerScriptpubkey: data.localShutdownScript, closeeScriptpubkey: data.remoteShutdownScript! };
  const fields = { ...scripts, feeSatoshis: 700n, locktime: 0, ...changes };
  const sign = (variant: ClosingVariant) =>
    closer.signer
      .channel(0)
      .signMutualClose(closingSighash(simpleClosing(data, { terms: { ...fields, closer: 'local' }, variant })));
  const signatures = Object.fromEntries(variants.map((variant) => [variant, sign(variant)]));
  return { type: 'closing_complete', channelId: data.channelId!, ...fields, ...signatures };
}

function expectKnownOnChain(party: Party, transaction: Transaction): void {
  const copy = party.clone();
  copy.restart();
  copy.send({ type: 'fundingSpent', transaction: transaction.toBuffer(), blockHeight: 200, depth: 1 });
  expect(copy.state('lifecycle')).toBe('closing.mutual');
}

describe('a simple close', () => {
  it.each([
    ['the opener', 'alice', 300_000_000n, [300_000n, 699_324n]],
    ['the accepter', 'bob', 300_000_999n, [299_324n, 699_999n]],
    ['the opener, for a peer that has nothing', 'bob', 0n, [999_448n]],
    ['the opener, for a peer that has less than the fee', 'bob', 675_000n, [675n, 998_649n]],
    ['the accepter, whose rest is dust', 'bob', 969_000n, [999_031n]],
    ['the accepter, whose rest is no dust', 'bob', 970_000n, [294n, 999_030n]],
    ['the opener, without the dust of its peer', 'alice', 293_000n, [999_155n]],
  ] as const)('is paid by %s', (_, asker, pushMsat, expected) => {
    const pair = shutDown(asker, pushMsat);
    pair.settle();
    expect(states(pair)).toEqual(['closing.simple.ready', 'closing.simple.ready']);
    expect(amounts(pair.alice)).toEqual([expected]);
    expect(broadcasts(pair.bob)).toEqual(broadcasts(pair.alice));
    expect(broadcasts(pair.bob)).toMatchObject([{ version: 2, locktime: 0, ins: [{ sequence: 0xfffffffd }] }]);
  });

  it.each([
    ['alice', 300_000_000n, ['closerOutputOnly', 'closerAndCloseeOutputs']],
    ['alice', 0n, ['closerOutputOnly']],
    ['bob', 300_000_000n, ['closerAndCloseeOutputs']],
    ['bob', 800_000n, ['closeeOutputOnly']],
  ] as const)('of %s, where Bob has %d msat, signs %j', (asker, pushMsat, variants) => {
    const proposal = outbox(shutDown(asker, pushMsat)[asker]).at(-1)!;
    expect(Object.keys(proposal).filter((key) => /Output/.test(key))).toEqual(variants);
  });

  it('leaves the side with the greater balance its output, whatever the feerate', () => {
    const pair = shutDown('alice', 0n, 5_000_000);
    pair.settle();
    expect(amounts(pair.bob)).toEqual([[294n]]);
  });

  it('is paid by the opener once the peer that asked has proposed nothing in time', () => {
    const pair = shutDown('bob');
    const { alice, bob } = pair;
    bob.outbox = [];
    expect(awaitedAnswers(snapshotOf(alice.actor).value, alice.data, false)).toEqual({ closing_complete: 0 });
    expect(awaitedAnswers(snapshotOf(bob.actor).value, bob.data, false)).toEqual({ closing_sig: 0 });
    alice.send({ type: 'answerOverdue', message: 'closing_complete' });
    pair.settle();
    expect(alice.told('disconnect')).toEqual([]);
    expect(amounts(alice)).toEqual([[300_000n, 699_324n]]);
  });

  it('is raised by either side, one proposal at a time, and each transaction is known on chain', () => {
    const pair = shutDown('alice');
    const { alice, bob } = pair;
    alice.send(close(2_000));
    expect(outbox(alice)).toHaveLength(1);
    pair.settle();
    // The first is too little more to replace the last one, the second is less.
    for (const feeratePerKw of [2_100, 1_500]) alice.send(close(feeratePerKw));
    bob.send(close(3_000));
    pair.settle();
    expect(amounts(alice)).toEqual([
      [300_000n, 699_324n],
      [300_000n, 698_648n],
      [297_972n, 700_000n],
    ]);
    expect(leadingClose(alice.data)?.terms).toMatchObject({ closer: 'remote', feeSatoshis: 2_028n });
    for (const party of [alice, bob]) for (const each of broadcasts(alice)) expectKnownOnChain(party, each);
  });

  it('goes on after a reorg, and is broadcast again after a restart', () => {
    const pair = shutDown('alice');
    pair.settle();
    const spent = { type: 'fundingSpent', transaction: broadcasts(pair.bob)[0]!.toBuffer(), blockHeight: 200 } as const;
    for (const party of [pair.alice, pair.bob]) for (const depth of [1, 0]) party.send({ ...spent, depth });
    pair.bob.send(close(3_000));
    pair.settle();
    const signed = broadcasts(pair.alice);
    expect(signed).toHaveLength(2);
    pair.alice.restart();
    expect(broadcasts(pair.alice)).toEqual([...signed, ...signed]);
  });

  it('is signed anew if a reorg removes a close whose closing_sig never came', () => {
    const pair = shutDown('alice');
    const { alice, bob } = pair;
    pair.deliverOne(alice);
    bob.outbox = [];
    const spent = { type: 'fundingSpent', transaction: broadcasts(bob)[0]!.toBuffer(), blockHeight: 200 } as const;
    for (const depth of [1, 0]) alice.send({ ...spent, depth });
    expect(alice.state('lifecycle')).toBe('signingClose.proposed');
    expect(alice.told('broadcastTransaction')).toMatchObject([{ transaction: spent.transaction }]);
    pair.settle();
    expect(amounts(alice)).toEqual([[300_000n, 699_324n]]);
  });

  it('begins anew if lnd answers shutdown with the error that its graph lacks the channel', () => {
    const pair = opened();
    const { alice } = pair;
    alice.send(close());
    alice.outbox = [];
    const data = new TextEncoder().encode('unable to disable channel: edge not found');
    expect(answerTo(alice, { type: 'error', channelId: alice.data.channelId!, data }).kind).toBe('ignored');
    expect(awaitedAnswers(snapshotOf(alice.actor).value, alice.data, false)).toEqual({ shutdown: 0 });
    pair.disconnect();
    pair.reconnect();
    expect(amounts(alice)).toEqual([[300_000n, 699_324n]]);
  });

  it('is signed once more on a new connection if closing_sig was lost', () => {
    const pair = shutDown('alice');
    pair.deliverOne(pair.alice);
    pair.disconnect();
    expectKnownOnChain(pair.alice, broadcasts(pair.bob)[0]!);
    pair.reconnect();
    expect(states(pair)).toEqual(['closing.simple.ready', 'closing.simple.ready']);
    expect(pair.bob.data.simpleClose?.signed).toHaveLength(1);
  });

  it('is not proposed again at a fee that the peer refused', () => {
    const pair = shutDown('bob');
    const { bob } = pair;
    bob.send({ type: 'message', message: { type: 'warning', channelId: bob.data.channelId!, data: new Uint8Array() } });
    pair.disconnect();
    pair.reconnect();
    expect(states(pair)).toEqual(['signingClose.ready', 'signingClose.ready']);
    bob.send(close(900));
    pair.settle();
    expect(amounts(bob)).toEqual([[299_392n, 700_000n]]);
  });

  it('gives way to the old negotiation on a connection without the feature, and the reverse', () => {
    const pair = shutDown('bob');
    pair.disconnect();
    pair.reconnect({ features: undefined });
    expect(states(pair)).toEqual(['closing.mutual', 'closing.mutual']);

    const old = new ChannelPair();
    reachNormal(old);
    old.alice.send(close());
    old.deliverOne(old.alice);
    old.deliverOne(old.bob);
    old.disconnect();
    old.reconnect({ features });
    expect(amounts(old.bob)).toEqual([[999_448n]]);
  });
});

describe("the peer's OP_RETURN", () => {
  it('is not paid by closing_signed on a later connection without the feature', () => {
    const pair = opened();
    const { alice, bob } = pair;
    alice.send({ ...close(), scriptpubkey: OP_RETURN });
    pair.deliverOne(alice);
    pair.deliverOne(bob);
    pair.disconnect();
    for (const party of [alice, bob]) party.send({ type: 'connected' });
    pair.deliverOne(alice);
    expect(answerTo(bob, closingSigned(alice, 700n))).toMatchObject({ reason: expect.stringMatching(/OP_RETURN/) });
    expect(bob.state('lifecycle')).toBe('negotiatingClose');
  });
});

describe("the peer's closing_complete", () => {
  it('may change its script and name a locktime, and our next close pays to that script', () => {
    const { alice, bob } = shutDown('alice');
    for (const seed of [1, 2])
      expect(answerTo(bob, complete(alice, { closerScriptpubkey: scriptOf(seed), locktime: 99 })).kind).toBe('taken');
    expect(broadcasts(bob)).toMatchObject([{ locktime: 99 }, { locktime: 99 }]);
    for (const each of broadcasts(bob)) expectKnownOnChain(bob, each);
    bob.send(close(5_000));
    expect(outbox(bob).at(-1)).toMatchObject({ type: 'closing_complete', closeeScriptpubkey: scriptOf(2) });
  });

  it('may give its balance to the miners by an OP_RETURN', () => {
    const { alice, bob } = shutDown('alice');
    answerTo(bob, complete(alice, { closerScriptpubkey: OP_RETURN }));
    expect(amounts(bob)).toEqual([[0n, 300_000n]]);
    expectKnownOnChain(bob, broadcasts(bob)[0]!);
  });

  it('does not lead if no mempool takes it', () => {
    const { alice, bob } = shutDown('alice');
    for (const feeSatoshis of [0n, 200n, 699_999n]) answerTo(bob, complete(alice, { feeSatoshis }));
    expect(broadcasts(bob)).toHaveLength(3);
    expect(leadingClose(bob.data)?.terms.feeSatoshis).toBe(200n);
  });

  const highS = (signature: Uint8Array): Uint8Array =>
    bytesOf(hexOf(signature.subarray(0, 32)) + (ORDER - BigInt(`0x${hexOf(signature.subarray(32))}`)).toString(16));

  it.each<[string, (alice: Party) => Message, RegExp]>([
    ['a fee above its balance', (alice) => ({ ...complete(alice), feeSatoshis: 700_001n }), /closer's 700000 sat/],
    ['another script of ours', (alice) => complete(alice, { closeeScriptpubkey: scriptOf(1) }), /closee's script/],
    ['a script of no allowed form', (alice) => complete(alice, { closerScriptpubkey: bytesOf('6a0100') }), /P2WPKH/],
    ['no output for us', (alice) => complete(alice, {}, ['closerOutputOnly']), /signature for closeeOutputOnly/],
    ['a signature of other terms', (alice) => ({ ...complete(alice), locktime: 1 }), /not valid/],
    [
      'a high S',
      (alice) => ({ ...complete(alice), closerAndCloseeOutputs: highS(complete(alice).closerAndCloseeOutputs!) }),
      /not valid/,
    ],
  ])('is refused with %s', (_, message, reason) => {
    const { alice, bob } = shutDown('alice');
    expect(answerTo(bob, message(alice))).toMatchObject({ kind: 'warning', reason: expect.stringMatching(reason) });
  });

  it('is refused with another script than the peer promised at the opening', () => {
    const pair = new ChannelPair({ features });
    const { alice, bob } = pair;
    alice.send({ type: 'open', pushMsat: 300_000_000n });
    const open = { ...outbox(alice)[0], upfrontShutdownScript: alice.data.localShutdownScript } as Message;
    alice.outbox = [];
    bob.send({ type: 'message', message: open });
    pair.settle();
    alice.send({ type: 'fundingReady', transaction: Uint8Array.of(1), txid: new Uint8Array(32), outputIndex: 1 });
    pair.settle();
    alice.send(close());
    pair.settle();
    expect(answerTo(bob, complete(alice, { closerScriptpubkey: scriptOf(1) })).reason).toMatch(/given before/);
  });

  it('is ignored once it has come too often, and no signed transaction is forgotten', () => {
    const { alice, bob } = shutDown('alice');
    const answer = (locktime: number) => answerTo(bob, complete(alice, { locktime })).kind;
    expect([0, 0, 0].map(answer)).toEqual(['taken', 'taken', 'ignored']);
    for (let locktime = 1; locktime < MAX_CLOSES; locktime++) expect(answer(locktime)).toBe('taken');
    const { context } = bob.actor.getSnapshot();
    expect(answer(MAX_CLOSES)).toBe('ignored');
    answerTo(bob, { type: 'shutdown', channelId: bob.data.channelId!, scriptpubkey: scriptOf(1) });
    // An event that leaves the context as it is gets no entry in the journal.
    expect(bob.actor.getSnapshot().context).toBe(context);
    expect(bob.data.simpleClose?.signed).toHaveLength(MAX_CLOSES);
  });

  it('cannot name new scripts without end, nor can its shutdown on new connections', () => {
    const pair = shutDown('alice');
    const { alice, bob } = pair;
    const kinds = Array.from({ length: MAX_FORMER_SCRIPTS + 1 }, (_, seed) => {
      pair.disconnect();
      for (const party of [alice, bob]) party.send({ type: 'connected', features });
      pair.deliverOne(alice);
      return answerTo(bob, { type: 'shutdown', channelId: bob.data.channelId!, scriptpubkey: scriptOf(seed) }).kind;
    });
    expect(kinds).toEqual([...Array<string>(MAX_FORMER_SCRIPTS).fill('taken'), 'warning']);
  });
});

describe("the peer's closing_sig", () => {
  type Sig = MessageOf<'closing_sig'>;
  it.each<[string, (sig: Sig) => object, RegExp]>([
    ['another fee', () => ({ feeSatoshis: 1n }), /of our closing_complete/],
    ['another locktime', () => ({ locktime: 1 }), /of our closing_complete/],
    ['another script', () => ({ closeeScriptpubkey: scriptOf(1) }), /of our closing_complete/],
    ['no signature', () => ({ closerAndCloseeOutputs: undefined }), /got none/],
    ['two signatures', (sig) => ({ closerOutputOnly: sig.closerAndCloseeOutputs }), /one signature/],
    [
      'a variant that we did not sign',
      (sig) => ({ closerAndCloseeOutputs: undefined, closeeOutputOnly: sig.closerAndCloseeOutputs }),
      /got closeeOutputOnly/,
    ],
    [
      'the signature of another variant',
      (sig) => ({ closerAndCloseeOutputs: undefined, closerOutputOnly: sig.closerAndCloseeOutputs }),
      /not valid/,
    ],
  ])('is refused with %s', (_, change, reason) => {
    const pair = shutDown('alice');
    pair.deliverOne(pair.alice);
    const sig = outbox(pair.bob).at(-1) as Sig;
    expect(answerTo(pair.alice, { ...sig, ...change(sig) }).reason).toMatch(reason);
  });
});

describe('the scripts of a simple close', () => {
  it.each([
    [`76a914${'00'.repeat(20)}88ac`, 546n],
    [`a914${'00'.repeat(20)}87`, 540n],
    [`0014${'00'.repeat(20)}`, 294n],
    [`0020${'00'.repeat(32)}`, 330n],
    ['51024e73', 240n],
    [`5120${'00'.repeat(32)}`, 354n],
    [hexOf(OP_RETURN), 0n],
  ])('%s is dust below %d sat', (script, limitSat) => expect(dustThreshold(bytesOf(script))).toBe(limitSat));

  it.each([
    ['6a05', 5, false],
    ['6a06', 6, true],
    ['6a06', 7, false],
    ['6a4b', 75, true],
    ['6a4c4b', 75, false],
    ['6a4c4c', 76, true],
    ['6a4c50', 80, true],
    ['6a4c51', 81, false],
  ])('%s and %d bytes is an allowed OP_RETURN: %s', (head, length, isAllowed) =>
    expect(isOpReturnScript(bytesOf(head + '00'.repeat(length)))).toBe(isAllowed),
  );
});
