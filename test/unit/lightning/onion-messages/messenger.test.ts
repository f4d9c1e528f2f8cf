// @module-tag long
import { fromString, toString } from 'uint8arrays';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { BlindedPath } from '../../../../protocols/onion/blinded-path.ts';
import { blindPath } from '../../../../protocols/onion/blinding.ts';
import { createOnionMessage } from '../../../../protocols/onion/onion-message.ts';
import { encodeRecipientData, type RecipientData } from '../../../../protocols/onion/recipient-data.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import {
  INTAKE_RATES,
  LINGER_MS,
  MAX_DUMMY_HOPS,
  MAX_WAITING_BYTES,
} from '../../../../src/lightning/onion-messages/limits.ts';
import { Surroundings } from '../../../../src/lightning/onion-messages/surroundings.ts';
import type { Content, Destination, Received, SendOptions } from '../../../../src/lightning/onion-messages/types.ts';
import { meshOf, namesOf } from '../../../harness/messages/message-mesh.ts';

const NOTE = 1_001n;
const ECHO = 1_003n;
const KEY = new Uint8Array(32).fill(7);
const PURPOSE = { kind: 'offer', data: Uint8Array.of(1, 2, 3) } as const;
const note = (text: string, type = NOTE): Content => ({ type, value: fromString(text) });

let mesh: Mesh;
let heard: (Received & { readonly by: string })[];
const node = (name: string) => mesh.named(name).node;
const id = (name: string) => mesh.named(name).nodeId;
const texts = () => heard.map(({ by, content }) => `${by}: ${toString(content.value)}`);

function listen(name: string): void {
  const { messenger } = node(name);
  messenger.handle(NOTE, (message) => void heard.push({ by: name, ...message }));
  messenger.handle(ECHO, async (message) => {
    heard.push({ by: name, ...message });
    await messenger.reply(message, note(`${name} here`));
  });
}

async function send(from: string, to: Destination, text: string, options?: SendOptions) {
  const { hops, connected } = await mesh.outcome(node(from).messenger.send(to, note(text), options));
  await mesh.runFor(500);
  return { hops: namesOf(mesh, hops), connected };
}

async function ask(from: string, to: readonly Destination[], options: SendOptions = {}) {
  const accept = ({ content }: Received) => toString(content.value);
  const { answer, sent } = await mesh.outcome(node(from).messenger.ask(to, note('who?', ECHO), { accept, ...options }));
  return { answer, hops: namesOf(mesh, sent.hops), connected: sent.connected };
}

/** Makes a path as another implementation might. */
const pathOf = (...hops: [name: string, data: RecipientData][]): BlindedPath =>
  blindPath(
    hops.map(([name, data]) => ({ nodeId: bytesOf(id(name)), data: encodeRecipientData(data) })),
    KEY,
  );
const next = (name: string): RecipientData => ({ nextNodeId: bytesOf(id(name)) });
const scidOf = (a: string, b: string): bigint => node(a).channels.ofPeer(id(b))[0]!.data.shortChannelId!;

// The nodes a to e form a ring. p has an unannounced channel, and s none.
beforeAll(async () => {
  mesh = await meshOf('ab bc cd de ea pc? s');
  for (const { name } of mesh.nodes) listen(name);
});

beforeEach(() => void (heard = []));

afterEach(async () => {
  for (const each of mesh.nodes) each.loses = () => false;
  await mesh.runFor(30_000);
  expect(mesh.problems).toEqual([]);
});

describe('a node with option_onion_messages_only_channels', () => {
  const ONLY_CHANNELS = encodeFeatures({ option_onion_messages_only_channels: 'optional' });
  const restrict = (viewer: string, name: string): void => {
    const { peers } = node(viewer);
    const features = peers.features.bind(peers);
    const spy = vi
      .spyOn(peers, 'features')
      .mockImplementation((of) => (of === id(name) ? ONLY_CHANNELS : features(of)));
    onTestFinished(() => spy.mockRestore());
  };

  it('passes on the messages of a peer with a channel', async () => {
    restrict('a', 'b');
    expect(await send('a', id('c'), 'hello')).toEqual({ hops: 'b', connected: false });
    expect(texts()).toEqual(['c: hello']);
  });

  it('is reached along channels by a peer without one', async () => {
    await mesh.outcome(mesh.connect(mesh.named('a'), mesh.named('c')));
    restrict('a', 'c');
    expect(await send('a', id('c'), 'hello')).toEqual({ hops: 'b', connected: false });
    await mesh.outcome(node('a').peers.disconnect(id('c'), 'the test is over'));
  });
});

describe('a peer without a channel', () => {
  /** Connects two nodes for one test. Like lnd, the second may drop the onion messages of the first. */
  async function connect(from: string, to: string, { drops = true } = {}): Promise<void> {
    await mesh.outcome(mesh.connect(mesh.named(from), mesh.named(to)));
    await mesh.runFor(500);
    mesh.named(from).loses = (type, peer) => drops && type === 'onion_message' && peer === id(to);
    onTestFinished(() => mesh.outcome(node(from).peers.disconnect(id(to), 'the test is over')));
  }
  const reply = async (from: string, message: Received, replyPath: BlindedPath) => {
    const { hops } = await mesh.outcome(node(from).messenger.reply({ ...message, replyPath }, note('yes')));
    await mesh.runFor(500);
    return namesOf(mesh, hops);
  };

  it('is reached along channels at the first try, as the recipient or as the introduction node', async () => {
    await connect('a', 'c');
    expect(await send('a', id('c'), 'one')).toEqual({ hops: 'b', connected: false });
    expect(await send('a', node('p').messenger.pathsToSelf(PURPOSE)[0]!, 'two')).toMatchObject({ hops: 'b' });
    expect(texts()).toEqual(['c: one', 'p: two']);
  });

  it('gets the message over the connection if there is no route', async () => {
    await connect('a', 's', { drops: false });
    expect(await ask('a', [id('s')], { mayConnect: false })).toMatchObject({ answer: 's here', hops: '' });
    expect(await ask('s', [id('a')], { mayConnect: false })).toMatchObject({ answer: 'a here', hops: '' });
  });

  it('gets the second try over the connection, and answers over it', async () => {
    await connect('a', 'c', { drops: false });
    mesh.named('b').loses = (type) => type === 'onion_message';
    expect(await ask('a', [id('c')])).toMatchObject({ answer: 'c here', hops: '' });
  });

  it('is tried along the only route again once the connection has brought no answer', async () => {
    await connect('p', 'b');
    let losses = 1;
    mesh.named('c').loses = (type) => type === 'onion_message' && losses-- > 0;
    expect(await ask('p', [id('b')])).toMatchObject({ answer: 'b here', hops: 'c' });
  });

  it('is tried over the connection again if the only route has lost its first peer', async () => {
    await connect('p', 'b');
    mesh.named('c').loses = (type) => type === 'onion_message';
    const hand = vi.spyOn(Surroundings.prototype, 'hand');
    onTestFinished(() => hand.mockRestore());
    const asked = node('p').messenger.ask([id('b')], note('?'), { accept: () => true });
    await mesh.runFor(15_000);
    mesh.cut(mesh.named('p'), mesh.named('c'));
    await mesh.outcome(asked);
    mesh.mend();
    expect(hand.mock.calls.filter(([to]) => to === id('b'))).toHaveLength(3);
  });

  it('gets a reply along channels if the reply path begins there', async () => {
    await connect('a', 'c');
    await send('b', id('a'), 'question');
    expect(await reply('a', heard[0]!, pathOf(['c', next('p')], ['p', {}]))).toBe('b');
    expect(texts()).toEqual(['a: question', 'p: yes']);
  });

  it('begins no reply to a message that it forwarded, if a channel can', async () => {
    await connect('s', 'c', { drops: false });
    await mesh.until('s knows the graph', () => node('s').messenger.pathsToSelf(PURPOSE)[0]!.hops.length === 2);
    await connect('a', 'c');
    await send('b', node('s').messenger.pathsToSelf(PURPOSE)[0]!, 'over c');
    expect(heard).toMatchObject([{ by: 's', hiddenBehind: id('c') }]);
    const forwarded = heard[0]!;
    expect(await reply('a', forwarded, pathOf(['c', next('p')], ['p', {}]))).toBe('b');
    expect(await reply('a', forwarded, pathOf(['d', {}]))).toBe('e');
    expect(await reply('s', forwarded, pathOf(['d', {}]))).toBe('c');
    expect(texts()).toEqual(['s: over c', 'p: yes', 'd: yes', 'd: yes']);
    // A node without channels has nothing to search, so its replies count for little.
    for (let count = 0; count < 40; count++)
      await node('s').messenger.reply({ ...forwarded, replyPath: pathOf(['c', {}]) }, note('', 1_005n));
  });
});

describe('a message to a node id', () => {
  it('takes the shortest way', async () => {
    expect(await send('a', id('c'), 'far')).toEqual({ hops: 'b', connected: false });
    expect(await send('a', id('b'), 'near')).toEqual({ hops: '', connected: false });
    expect(await send('a', id('a'), 'self')).toEqual({ hops: '', connected: false });
    expect(texts()).toEqual(['c: far', 'b: near', 'a: self']);
    expect(heard[0]).toMatchObject({ purpose: undefined, replyPath: undefined, hiddenBehind: undefined });
  });

  it('takes a detour to hide', async () => {
    expect((await send('a', id('c'), 'one', { hide: true })).hops).toBe('ed');
    expect((await send('a', id('b'), 'two', { hide: true })).hops).toBe('edc');
    expect((await send('c', id('p'), 'no detour', { hide: true })).hops).toBe('');
    expect(texts()).toEqual(['c: one', 'b: two', 'p: no detour']);
  });

  it('fills the large onion to the byte, and says by how much it is too long', async () => {
    const failure = await send('a', id('c'), 'x'.repeat(33_000)).catch((error: unknown) => error);
    expect(failure).toMatchObject({ code: 'message_too_large' });
    const most = 33_000 - (failure as { details: { excessBytes: number } }).details.excessBytes;
    await send('a', id('c'), 'x'.repeat(most));
    expect(heard.map(({ content }) => content.value.length)).toEqual([most]);
    await expect(send('a', id('c'), 'x'.repeat(most + 1))).rejects.toMatchObject({ details: { excessBytes: 1 } });
  });

  it('connects where there is no way, if it may, and hangs up later', async () => {
    await expect(send('a', id('s'), 'no', { mayConnect: false })).rejects.toMatchObject({ code: 'message_no_way' });
    expect(await ask('a', [id('s')])).toEqual({ answer: 's here', hops: '', connected: true });
    await mesh.runFor(LINGER_MS + 1_000);
    expect(node('a').peers.isUp(id('s'))).toBe(false);
  });
});

describe('a blinded path', () => {
  it('brings its purpose back, also after a restart and to a node without announced channels', async () => {
    const [path] = node('p').messenger.pathsToSelf(PURPOSE, { hops: 2, dummyHops: 2 });
    expect(['b', 'd']).toContain(namesOf(mesh, [hexOf(path!.firstNode as Uint8Array)]));
    expect(path!.hops.map(({ encryptedData }) => encryptedData.length)).toEqual([53, 53, 53, 53, 53]);
    mesh.named('p').crash();
    await mesh.settle();
    listen('p');
    expect((await ask('a', [path!])).answer).toBe('p here');
    expect(heard).toMatchObject([{ by: 'p', purpose: PURPOSE, hiddenBehind: id('c') }]);
  });

  it('may begin at the sender, at the end of a channel, and go on by short channel id', async () => {
    const path = pathOf(['b', { shortChannelId: scidOf('b', 'c') }], ['c', {}]);
    const firstNode = { shortChannelId: scidOf('a', 'b'), direction: id('b') < id('a') ? 0 : 1 } as const;
    await send('b', path, 'from its start');
    await send('e', { ...path, firstNode }, 'by channels');
    expect(texts()).toEqual(['c: from its start', 'c: by channels']);
    const unknown = { ...path, firstNode: { shortChannelId: 1n, direction: 0 } } as const;
    await expect(send('e', unknown, '')).rejects.toMatchObject({ code: 'message_bad_path' });
    await expect(send('b', { ...path, firstPathKey: bytesOf(id('a')) }, '')).rejects.toMatchObject({
      code: 'message_bad_path',
    });
  });

  it("leads nowhere with a forged path id, an unannounced channel's real id, or too many dummy hops", async () => {
    const dummies = (count: number) => Array.from({ length: count }, (): [string, RecipientData] => ['c', next('c')]);
    await send('a', pathOf(['c', { pathId: new Uint8Array(20).fill(1) }]), 'forged');
    await send('a', pathOf(['c', { pathId: new Uint8Array() }]), 'empty');
    await send('a', pathOf(['c', { shortChannelId: scidOf('c', 'p') }], ['p', {}]), 'probe');
    const alias = node('c').channels.ofPeer(id('p'))[0]!.data.localAlias!;
    await send('a', pathOf(['c', { shortChannelId: alias }], ['p', {}]), 'by its alias');
    await send('a', pathOf(...dummies(MAX_DUMMY_HOPS + 1), ['c', {}]), 'circles');
    await send('a', pathOf(...dummies(MAX_DUMMY_HOPS), ['c', {}]), 'fine');
    expect(texts()).toEqual(['p: by its alias', 'c: fine']);
  });

  it('leads nowhere once it is cut short, since the hop at the cut would answer as itself', async () => {
    const [path] = node('p').messenger.pathsToSelf(PURPOSE, { hops: 2, dummyHops: 1 });
    for (const length of [1, 2, 3, 4]) await send('a', { ...path!, hops: path!.hops.slice(0, length) }, `${length}`);
    await send('a', pathOf(['c', { shortChannelId: scidOf('c', 'd') }]), 'a hop of a payment path');
    expect(texts()).toEqual(['p: 4']);
  });

  it('does not confirm a guess at its unannounced node by a reply path that begins there', async () => {
    await send('a', node('p').messenger.pathsToSelf(PURPOSE)[0]!, 'hidden');
    const reply = (replyPath: BlindedPath) =>
      mesh.outcome(node('p').messenger.reply({ ...heard[0]!, replyPath }, note('yes')));
    await expect(reply(pathOf(['p', next('c')], ['c', next('b')], ['b', {}]))).rejects.toMatchObject({
      code: 'message_no_way',
    });
    // The peer itself knows who is behind it.
    await reply(pathOf(['p', next('c')], ['c', {}]));
    await mesh.runFor(500);
    expect(texts()).toEqual(['p: hidden', 'c: yes']);
  });

  it('does not give its node away by a reply that only that node could deliver', async () => {
    const [hiding] = node('c').messenger.pathsToSelf(PURPOSE);
    await send('a', hiding!, 'hidden');
    await send('a', id('c'), 'open');
    const [hidden, open] = heard.splice(0);
    const reply = (message: Received, replyPath: BlindedPath) =>
      mesh.outcome(node('c').messenger.reply({ ...message, replyPath }, note('yes')));
    for (const name of ['p', 's'])
      await expect(reply(hidden!, pathOf([name, {}]))).rejects.toMatchObject({ code: 'message_no_way' });
    await reply(hidden!, pathOf(['c', next('a')], ['a', {}]));
    await reply(hidden!, pathOf(['c', next('p')], ['p', {}]));
    await reply(open!, pathOf(['p', {}]));
    await mesh.runFor(500);
    expect(texts()).toEqual(['p: yes', 'p: yes']);

    await mesh.outcome(mesh.connect(mesh.named('a'), mesh.named('c')));
    await mesh.runFor(500);
    mesh.cut(mesh.named('c'), mesh.named('b'));
    mesh.cut(mesh.named('c'), mesh.named('d'));
    await mesh.runFor(500);
    expect((await reply(open!, pathOf(['a', {}]))).hops).toEqual([]);
    await expect(reply(hidden!, pathOf(['a', {}]))).rejects.toMatchObject({ code: 'message_no_way' });
    mesh.mend();
    await mesh.runFor(60_000);
    expect((await reply(hidden!, pathOf(['a', {}]))).hops).toEqual([id('b')]);
    await mesh.outcome(node('a').peers.disconnect(id('c'), 'the test is over'));
  });
});

describe('a question', () => {
  it('is asked again by another way', async () => {
    mesh.named('b').loses = (type) => type === 'onion_message';
    expect(await ask('a', [id('c')])).toEqual({ answer: 'c here', hops: 'ed', connected: false });
  });

  it('stays hidden through all its tries, and ends without an answer', async () => {
    mesh.named('c').loses = (type) => type === 'onion_message';
    expect(await ask('a', [id('c')], { hide: true })).toMatchObject({ answer: undefined, connected: false });
    expect(texts()).toEqual(['c: who?', 'c: who?', 'c: who?']);
    expect(node('a').peers.isUp(id('c'))).toBe(false);
  });

  it('goes straight to the first node of a path once the detours there have failed, unless it must hide', async () => {
    const path = pathOf(['b', next('c')], ['c', {}]);
    mesh.named('e').loses = (type) => type === 'onion_message';
    expect(await ask('a', [path], { hide: true })).toEqual({ answer: 'c here', hops: '', connected: false });
    expect(await ask('a', [path], { mustHide: true })).toMatchObject({ answer: undefined, hops: 'edc' });
  });

  it('passes over a destination that it cannot reach', async () => {
    expect((await ask('a', [id('s'), id('d')], { mayConnect: false })).answer).toBe('d here');
  });

  it('has a reply path that does not show that the first node of the path is the sender', async () => {
    const [path] = node('p').messenger.pathsToSelf(PURPOSE);
    for (const from of ['b', 'c']) expect((await ask(from, [path!])).answer).toBe('p here');
    expect(heard.map(({ replyPath }) => replyPath!.firstNode)).toEqual([path!.firstNode, path!.firstNode]);
  });

  it('trusts no peer that brings a message over a reply path which begins at the sender', async () => {
    const accept = () => undefined;
    const path = pathOf(['c', next('b')], ['b', {}]);
    await mesh.outcome(node('c').messenger.ask([path], note('?'), { accept, tries: 1, replyPurpose: PURPOSE }));
    await send('s', heard.pop()!.replyPath!, 'are you the sender?');
    const answer = node('c').messenger.reply({ ...heard[0]!, replyPath: pathOf(['s', {}]) }, note('yes'));
    await expect(mesh.outcome(answer)).rejects.toMatchObject({ code: 'message_no_way' });
    await mesh.runFor(LINGER_MS);
  });

  it('is answered only over its reply path, which serves nothing else', async () => {
    const asked = node('a').messenger.ask([id('c')], note('?'), { accept: ({ content }) => toString(content.value) });
    await mesh.until('the question arrives', () => heard.length === 1);
    const { replyPath } = heard.pop()!;
    await send('c', id('a'), 'beside the path');
    await send('c', replyPath!, 'over the path');
    await send('c', replyPath!, 'once more');
    expect((await asked).answer).toBe('over the path');
    expect(texts()).toEqual(['a: beside the path']);
  });
});

describe('a flood', () => {
  const messageOf = (bytes: number) =>
    createOnionMessage({
      sessionKey: KEY,
      path: pathOf(['b', next('c')], ['c', {}]),
      records: [{ type: 1_005n, value: new Uint8Array(bytes) }],
    });

  /** Returns how many messages `b` takes of those that a peer sends at once. */
  function taken(from: string, count: number, message = messageOf(1)): number {
    const { messenger } = node('b');
    const before = messenger.counts.limited;
    for (let sent = 0; sent < count; sent++) messenger.receive(from, message);
    return count - (messenger.counts.limited - before);
  }

  it('is cut to the rate of its peer, and strangers together take nothing from peers with channels', async () => {
    const { withChannel, withoutChannel } = INTAKE_RATES;
    const large = messageOf(2_000);
    expect(taken(id('s'), 5_000)).toBe(withoutChannel.each.burst);
    await mesh.runFor(1_000);
    expect(taken(id('s'), 5_000)).toBe(withoutChannel.each.perSecond);
    await mesh.runFor(30_000);
    const strangers = Array.from({ length: 50 }, (_, index) => taken(`stranger ${index}`, 10, large));
    expect(strangers.reduce((sum, count) => sum + count)).toBe(withoutChannel.all.burst / 25);
    expect(taken(id('a'), 1_000, large)).toBe(withChannel.each.burst / 25);
  });

  it('gets few answers that take a search or have a long reply path', async () => {
    await send('a', id('b'), 'question');
    const answered = async (count: number, replyPath: BlindedPath): Promise<number> => {
      const reply = () => node('b').messenger.reply({ ...heard[0]!, replyPath }, note('', 1_005n));
      const results = await mesh.outcome(Promise.allSettled(Array.from({ length: count }, reply)));
      await mesh.runFor(10_000);
      return results.filter(({ status }) => status === 'fulfilled').length;
    };
    const near = pathOf(['a', {}]);
    expect(await answered(40, near)).toBe(40);
    expect(await answered(40, pathOf(['e', {}]))).toBe(19);
    expect(await answered(5, { ...near, hops: Array.from({ length: 255 }, () => near.hops[0]!) })).toBe(3);
  });

  it('waits for no slow peer beyond a bound, and leaves its channel working', async () => {
    const { messenger, options } = node('b');
    const before = messenger.counts.undeliverable;
    // No time passes here, so the peer takes nothing.
    taken(id('a'), 20, messageOf(2_000));
    expect(messenger.counts.undeliverable - before).toBe(12);
    expect(options.network.queuedBytes(id('c'))).toBeLessThan(MAX_WAITING_BYTES + 33_000);
    await expect(messenger.send(id('c'), note('own'))).rejects.toMatchObject({ code: 'message_peer_busy' });
    await mesh.outcome(mesh.keysend(mesh.named('a'), mesh.named('c'), 1_000n));
    await mesh.settle();
    expect(node('c').payments.listInvoices({}).invoices).toMatchObject([{ status: 'paid' }]);
  });
});
