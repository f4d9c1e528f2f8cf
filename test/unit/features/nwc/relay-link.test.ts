/** The link to a relay and the queue of work, on virtual time. */
import type { NostrEvent } from 'nostr-tools/pure';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { RelayLink, type Listener } from '../../../../src/features/nwc/relay-link.ts';
import { JOBS, MAX_WAITING, WorkQueue } from '../../../../src/features/nwc/service.ts';
import type { RelayHandlers } from '../../../../src/features/nwc/transport.ts';

const eventOf = (id: string) => ({ id, pubkey: 'wallet' }) as NostrEvent;

function linked() {
  const clock = new VirtualClock();
  const sockets: (RelayHandlers & { atMs: number; sent: unknown[][]; isClosed: boolean })[] = [];
  const open = (_: string, handlers: RelayHandlers) => {
    const socket = { ...handlers, atMs: clock.now(), sent: [] as unknown[][], isClosed: false };
    sockets.push(socket);
    return { send: (text: string) => socket.sent.push(JSON.parse(text)), close: () => (socket.isClosed = true) };
  };
  const link = new RelayLink('ws://relay.test', { clock, open, defaultRelays: async () => [] }, { warn: () => {} });
  const listener: Listener = {
    clientKey: 'client',
    walletKey: 'wallet',
    standing: () => 'live',
    info: () => eventOf('info'),
    onRequest: () => {},
  };
  void link.add(listener);
  const last = () => sockets.at(-1)!;
  const say = (...message: unknown[]): void => last().onMessage(JSON.stringify(message));
  const accept = (takesInfo = true): void => {
    last().onOpen();
    say('EOSE', 'nwc');
    say('OK', 'info', takesInfo, takesInfo ? '' : 'rate-limited: slow down');
  };
  return { clock, sockets, link, listener, last, say, accept, status: () => link.status('wallet') };
}

it('waits longer after each failure, and shortly again only after a link that has lasted', () => {
  const { clock, last, say, accept } = linked();
  const waitAfterLoss = (): number => {
    const lostMs = clock.now();
    last().onClose('gone');
    clock.runNext();
    accept();
    return (last().atMs - lostMs) / 1_000;
  };
  expect(Array.from({ length: 8 }, waitAfterLoss)).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
  clock.advance(30_000);
  say('EOSE', 'ping');
  expect(waitAfterLoss()).toBe(1);
});

it.each(['the subscription', 'a ping'])('hangs up on a relay that talks but does not answer %s', (what) => {
  const { clock, last, say, accept, status } = linked();
  if (what === 'a ping') accept();
  else last().onOpen();
  clock.advance(what === 'a ping' ? 44_999 : 14_999);
  say('NOTICE', 'one moment');
  expect(last().isClosed).toBe(false);
  clock.advance(1);
  expect([last().isClosed, status()]).toMatchObject([true, { connected: false, problem: 'it does not answer' }]);
});

it('hangs up on a flood', () => {
  const { last, accept, status } = linked();
  accept();
  for (let count = 0; count < 4_000; count++) last().onMessage('');
  expect([last().isClosed, status().problem]).toEqual([true, 'it floods the node']);
});

it("shows a relay's reason for ending the subscription as short and harmless text", () => {
  const { say, accept, status } = linked();
  accept();
  say('CLOSED', 'nwc', `auth-required: \u001b[2J${'x'.repeat(9_000)}`);
  expect(status().problem).toMatch(/^it closed the subscription: auth-required: \ufffd\[2Jx{1,200}$/);
});

it('offers a refused info event again', () => {
  const { clock, say, accept, status } = linked();
  accept(false);
  expect(status()).toMatchObject({ connected: false, problem: 'it refused an event: rate-limited: slow down' });
  clock.advance(30_000);
  say('OK', 'info', true, '');
  expect(status()).toEqual({ url: 'ws://relay.test', connected: true });
});

it('sends an event again that the relay has refused for its rate, but no other', () => {
  const { clock, link, last, say, accept } = linked();
  accept();
  for (const reason of ['rate-limited', 'blocked']) {
    link.publish(eventOf(reason));
    say('OK', reason, false, `${reason}: no`);
  }
  last().sent.length = 0;
  clock.advance(30_000);
  expect(last().sent.filter(([type]) => type === 'EVENT')).toEqual([['EVENT', eventOf('rate-limited')]]);
});

it('sends the last 256 events again unless the relay has confirmed them', () => {
  const { clock, link, last, say, accept } = linked();
  accept();
  for (let id = 1; id <= 1_000; id++) link.publish(eventOf(String(id)));
  say('OK', '1000', true, '');
  last().onClose('gone');
  clock.runNext();
  accept();
  const ids = last().sent.flatMap(([type, event]) => (type === 'EVENT' ? (event as NostrEvent).id : []));
  expect([ids.length, ids[0], ...ids.slice(-2)]).toEqual([256, '745', '999', 'info']);
});

it.each(['ending', 'over'] as const)('dials no more for a connection that is %s', (standing) => {
  const { clock, sockets, listener, last, accept } = linked();
  accept();
  listener.standing = () => standing;
  clock.advance(30_000);
  expect(last().isClosed).toBe(standing === 'over');
  clock.advance(3_600_000);
  expect([sockets.length, last().isClosed, clock.nextDueMs]).toEqual([1, true, undefined]);
});

it('a lane that floods the queue is bounded in length and rate, and delays another by one job', async () => {
  const clock = new VirtualClock();
  const queue = new WorkQueue(clock, new AbortController().signal, () => {});
  const done: string[] = [];
  const add = (lane: string): boolean => queue.add(lane, () => void done.push(lane));
  expect(Array.from({ length: 1_000 }, () => add('flood')).filter(Boolean)).toHaveLength(MAX_WAITING);
  add('honest');
  await expect.poll(() => clock.nextDueMs).toBeDefined();
  expect([done.length, done.indexOf('honest')]).toEqual([JOBS.burst, 1]);
  clock.runNext();
  await expect.poll(() => done.length).toBe(JOBS.burst + 1);
});
