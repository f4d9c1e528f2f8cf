// @module-tag long
import { fromString } from 'uint8arrays';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readAddress, writeAddress } from '../../../../protocols/mail/address.ts';
import { encodeLetter, LETTER_TYPE } from '../../../../protocols/mail/letter.ts';
import type { NodeEvent } from '../../../../src/api/events.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { contract, type Input } from '../../../../src/features/all/contract.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { renderInbox, renderSent } from '../../../../src/features/mail/commands.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';

let mesh: Mesh;
const api = (name: string) => nodeApi(mesh.named(name).node);
const id = (name: string) => mesh.named(name).nodeId;
const inbox = async (name: string, caller?: Token) => (await api(name).inbox({}, caller)).messages;
const send = (from: string, input: Input<'message'>, caller?: Token) =>
  mesh.outcome(api(from).message(contract.message.input.parse(input), caller));
const reply = (from: string, input: Input<'reply'>, caller?: Token) => mesh.outcome(api(from).reply(input, caller));

async function restart(name: string): Promise<void> {
  mesh.named(name).crash();
  await mesh.settle();
}

// The nodes a to e form a ring. p has an unannounced channel, and s none.
beforeAll(async () => {
  mesh = await meshOf('ab bc cd de ea pc? s');
});

afterEach(async () => {
  for (const node of mesh.nodes) node.loses = () => false;
  await mesh.runFor(150_000);
  for (const { name } of mesh.nodes) await api(name).clearinbox({});
  expect(mesh.problems).toEqual([]);
});

describe('a message', () => {
  it('takes a detour, is confirmed, outlives a crash, and can be answered back and forth', async () => {
    const events: NodeEvent[] = [];
    mesh.named('c').node.options.events.subscribe((event) => events.push(event));
    const sent = await send('a', { recipient: `${id('c')}@127.0.0.1:9735`, text: 'Grüße' });
    expect(sent).toMatchObject({ delivery: 'arrived', topic: 'chat', hops: [{ alias: 'e' }, { alias: 'd' }] });
    expect(renderSent(sent)).toContain('through e, d');
    await restart('c');
    const [got] = await inbox('c');
    expect(got).toMatchObject({ text: 'Grüße', via: 'node', canReply: true });
    expect(events.filter(({ type }) => type === 'message')).toMatchObject([{ number: got!.number, bytes: 7 }]);

    await restart('a');
    const answer = await reply('c', { number: got!.number, hex: '00ff' });
    expect(answer).toMatchObject({ delivery: 'arrived', hops: [] });
    const [back] = await inbox('a');
    expect(back).toMatchObject({ hex: '00ff', via: 'reply', inReplyTo: sent.messageId });
    expect(await reply('a', { number: back!.number, text: 'again' })).toMatchObject({ delivery: 'arrived' });
    expect((await inbox('c'))[1]).toMatchObject({ text: 'again', inReplyTo: answer.messageId });
  });

  it('that answers another is confirmed over the peer that brought it', async () => {
    const ways: { from: string; to: string }[] = [];
    for (const node of mesh.nodes)
      node.loses = (type, to) => (type === 'onion_message' && ways.push({ from: node.nodeId, to }), false);
    for (const other of ['b', 'e']) {
      await send('a', { recipient: id(other), text: 'question' });
      const [got] = await inbox(other);
      ways.length = 0;
      expect(await reply(other, { number: got!.number, text: 'answer' })).toMatchObject({ delivery: 'arrived' });
      expect(ways.find(({ from }) => from === id('a'))?.to).toBe(ways.find(({ to }) => to === id('a'))!.from);
    }
  });

  it('is kept once and called unconfirmed if its receipts are lost', async () => {
    mesh.named('c').loses = (type) => type === 'onion_message';
    expect(await send('a', { recipient: id('c'), text: 'thrice' })).toMatchObject({ delivery: 'unconfirmed' });
    expect(await inbox('c')).toMatchObject([{ text: 'thrice' }]);
  });

  it('cannot be answered if it went one way', async () => {
    expect(await send('a', { recipient: 'b', text: 'x', oneWay: true, way: 'shortest' })).toMatchObject({
      delivery: 'sent',
      hops: [],
    });
    await mesh.runFor(1_000);
    const [got] = await inbox('b');
    await expect(reply('b', { number: got!.number, text: 'y' })).rejects.toMatchObject({
      code: 'message_no_reply_path',
    });
  });

  it('says when the sender shows, or stays unsent if it must not', async () => {
    await expect(send('a', { recipient: id('s'), text: 'x', way: 'hidden' })).rejects.toMatchObject({
      code: 'message_not_hidden',
    });
    const sent = await send('a', { recipient: id('s'), text: 'x' });
    expect(sent).toMatchObject({ delivery: 'arrived', hops: [], connected: true });
    expect(renderSent(sent)).toContain('knows the sender');
    await mesh.runFor(150_000);
    const [got] = await inbox('s');
    expect(await reply('s', { number: got!.number, text: 'much later' })).toMatchObject({ delivery: 'arrived' });
  });

  it.each(['cp', 'pc', 'sa'])('goes back and forth between the neighbours %s', async ([first = '', second = '']) => {
    await send(first, { recipient: id(second), text: 'x', way: 'shortest' });
    for (const name of [second, first, second, first]) {
      const { number } = (await inbox(name)).at(-1)!;
      expect(await reply(name, { number, text: 'y' })).toMatchObject({ delivery: 'arrived' });
    }
  });

  it('may have 30,000 bytes', async () => {
    const { address } = await api('p').mailaddress({});
    expect(await send('a', { recipient: address, hex: 'ab'.repeat(30_000) })).toMatchObject({ delivery: 'arrived' });
    await expect(send('a', { recipient: address, hex: 'ab'.repeat(32_000) })).rejects.toMatchObject({
      code: 'message_too_large',
    });
  });

  it('stays text in a terminal', async () => {
    for (const text of [`a\n99  today  chat\r${'x'.repeat(200)}\u202e`, '\u001b[2J'])
      await send('a', { recipient: id('a'), text });
    const lines = renderInbox({ messages: await inbox('a') }).split('\n');
    expect(lines.filter((line) => !line.startsWith('  | '))).toHaveLength(2);
    expect(lines.filter((line) => line.length > 80 || /[\p{Cc}\p{Cf}]/u.test(line))).toEqual([]);
    expect(lines.at(-1)).toBe('  | 1b5b324a');
  });

  it('does not wrap in a terminal if its characters are wide', async () => {
    await send('a', { recipient: id('a'), text: `${'字'.repeat(38)}99  today  chat` });
    const lines = renderInbox({ messages: await inbox('a') }).split('\n');
    expect(lines.slice(1)).toEqual([`  | ${'字'.repeat(38)}`, '  | 99  today  chat']);
  });
});

describe('an address', () => {
  it('hides its node, works after a restart, and is read as people paste it', async () => {
    const { address, hidden, firstNodes } = await api('p').mailaddress({ topic: 'shop' });
    expect(hidden).toBe(true);
    expect(firstNodes.map(({ nodeId }) => nodeId)).not.toContain(id('c'));
    await restart('p');
    const pasted = ` "${address.toUpperCase().replace(/.{60}/g, '$&\r\n')}"\n`;
    expect(await send('a', { recipient: pasted, text: 'hi' })).toMatchObject({ delivery: 'arrived', topic: 'shop' });
    const [got] = await inbox('p');
    expect(got).toMatchObject({ topic: 'shop', via: 'address' });
    expect(await reply('p', { number: got!.number, text: 'ho' })).toMatchObject({ delivery: 'arrived' });
    await expect(send('a', { recipient: address.slice(0, -1), text: '' })).rejects.toThrow(/cut off or altered/);
  });

  it('serves a talk with the peer that it leads through', async () => {
    await send('c', { recipient: (await api('p').mailaddress({})).address, text: 'x' });
    for (const name of 'pcpc') {
      const { number } = (await inbox(name)).at(-1)!;
      expect(await reply(name, { number, text: 'y' })).toMatchObject({ delivery: 'arrived' });
    }
  });

  it('takes no other topic, and no path of another purpose takes mail', async () => {
    const { address } = await api('c').mailaddress({ topic: 'shop' });
    await expect(send('a', { recipient: address, topic: 'chat', text: '' })).rejects.toThrow(/only the topic shop/);
    const offers = mesh.named('c').node.messenger.pathsToSelf({ kind: 'offer', data: new Uint8Array() });
    for (const paths of [readAddress(address).paths, offers]) {
      const recipient = writeAddress({ topic: 'chat', paths });
      expect(await send('a', { recipient, text: 'who are you?' })).toMatchObject({ delivery: 'unconfirmed' });
    }
    expect(await inbox('c')).toEqual([]);
  });

  it('admits that it names a node without peers', async () => {
    expect(await api('s').mailaddress({})).toMatchObject({ hidden: false, firstNodes: [{ nodeId: id('s') }] });
  });
});

describe('a token', () => {
  it('sends, reads, answers and deletes the mail of its topics only', async () => {
    const tokenOf = async (name: string, topics: string[]): Promise<Token> =>
      mesh.named(name).node.tokens.find((await api(name).createtoken({ can: ['message'], topics })).token)!;
    const [chess, theirs] = [await tokenOf('c', ['chess']), await tokenOf('a', ['chess', 'go'])];
    await send('a', { recipient: id('c'), text: 'e4' }, theirs);
    await send('a', { recipient: id('c'), text: 'secret' });
    expect(await inbox('c', chess)).toMatchObject([{ topic: 'chess', text: 'e4' }]);
    const { number } = (await inbox('c'))[1]!;
    await expect(reply('c', { number, text: '' }, chess)).rejects.toMatchObject({ code: 'message_unknown' });
    for (const call of [
      () => api('c').inbox({ topic: 'chat' }, chess),
      () => api('c').clearinbox({ topic: 'chat' }, chess),
      () => api('c').mailaddress({ topic: 'chat' }, chess),
      () => send('c', { recipient: id('a'), topic: 'chat', text: '' }, chess),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'topic_forbidden' });
    expect(await api('c').clearinbox({}, chess)).toEqual({ deleted: 1 });
    expect(await inbox('c')).toMatchObject([{ text: 'secret' }]);
  });
});

it('ignores letters that are damaged', async () => {
  const whole = encodeLetter({ id: new Uint8Array(16), topic: 'chat', body: fromString('whole') });
  const badTopic = whole.map((byte, index) => (index === 20 ? 0x1b : byte));
  const cuts = Array.from({ length: whole.length + 1 }, (_, length) => whole.slice(0, length));
  for (const value of [badTopic, ...cuts])
    await mesh.outcome(mesh.named('a').node.messenger.send(id('b'), { type: LETTER_TYPE, value }));
  await mesh.runFor(1_000);
  expect(await inbox('b')).toMatchObject([{ text: 'whole', topic: 'chat' }]);
});

it('takes the same ways at the same times with the same seed', async () => {
  const play = async (): Promise<unknown> => {
    const square = await meshOf('ab ac bd cd', 'replay');
    const [a, d] = [nodeApi(square.named('a').node), nodeApi(square.named('d').node)];
    const { address } = await d.mailaddress({ paths: 2 });
    const sent = [];
    for (const recipient of [address, square.named('d').nodeId])
      sent.push(await square.outcome(a.message({ recipient, text: 'x' })));
    expect(sent).toMatchObject([{ delivery: 'arrived' }, { delivery: 'arrived' }]);
    return { address, sent, story: square.story() };
  };
  expect(await play()).toEqual(await play());
});
