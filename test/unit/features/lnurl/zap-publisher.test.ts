/** The limits on publishing zap receipts, on virtual time. */
import type { NostrEvent } from 'nostr-tools/pure';
import { expect, it } from 'vitest';
import { Gate } from '../../../../src/common/runtime/gate.ts';
import { Tasks } from '../../../../src/common/runtime/tasks.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import * as limits from '../../../../src/features/lnurl/zaps/publisher.ts';
import { ANSWER_MS } from '../../../../src/features/lnurl/zaps/relays.ts';
import { MemoryRelays, TAKES } from '../../../harness/lnurl/zaps.ts';

const HOUR_MS = 3_600_000;
const hosts = (name: string, length: number): string[] => Array.from({ length }, (_, n) => `wss://${name}${n}.test`);

function publishing() {
  const clock = new VirtualClock();
  const [relays, gate, tasks] = [new MemoryRelays(clock), new Gate(), new Tasks(clock)];
  const removed: string[] = [];
  const publisher = new limits.ReceiptPublisher({
    relays,
    store: { save() {}, remove: (name) => void removed.push(name.toString()) },
    receiptOf: (name) => ({ id: name.toString() }) as NostrEvent,
    gate,
    tasks,
    clock,
    logger: { debug() {}, info() {}, error() {} },
  });
  const add = (name: string, sat: bigint, urls: string[]): void =>
    publisher.add(Buffer.from(name), 1_000n * sat, { relays: urls, rounds: 0, dueMs: 0 });
  const runFor = (ms: number) => clock.run({ untilMs: clock.now() + ms });
  return { relays, gate, tasks, removed, add, runFor };
}

it('tries a relay again only if its failure may pass, and gives up after 31 hours', async () => {
  const { relays, removed, add, runFor } = publishing();
  const refuses = (reason: string) => (event: NostrEvent) => [['OK', event.id, false, reason]];
  const manners = {
    'wss://down': 'down',
    'wss://silent': 'silent',
    'wss://busy': refuses('rate-limited: slow down'),
    'wss://other': () => [['OK', 'another event', true, '']],
    'wss://paid': refuses('restricted: members only'),
    'wss://has': refuses('duplicate: have it'),
    'wss://greets': ({ id }: NostrEvent) => [
      ['AUTH', 'challenge'],
      ['OK', id, true, ''],
    ],
  } as const;
  relays.mannerOf = (url) => manners[url as keyof typeof manners];
  add('zap', 1n, Object.keys(manners));
  await runFor(30 * HOUR_MS);
  expect(removed).toEqual([]);
  await runFor(HOUR_MS);
  const dials = Object.keys(manners).map((url) => relays.dials.filter((each) => each === url).length);
  expect([dials, removed, relays.numOpen]).toEqual([[9, 9, 9, 9, 1, 1, 1], ['zap'], 0]);
});

it('disconnects from a relay that sends other messages without end', async () => {
  const { relays, add, runFor } = publishing();
  relays.mannerOf = () => () => Array.from({ length: 100 }, () => ['NOTICE', 'more']);
  add('zap', 1n, ['wss://a.test']);
  await runFor(100);
  expect([relays.dials.length, relays.numOpen]).toEqual([1, 0]);
});

it.each([
  ['larger', 21n, 200],
  ['equal', 1n, 30],
])('gives the next free sockets to a zap of %s amount, behind zaps with silent relays', async (_, sat, count) => {
  const { relays, removed, add, runFor } = publishing();
  relays.mannerOf = (url) => (url.includes('good') ? TAKES : 'silent');
  for (let n = 0; n < count; n++) add(`spam ${n}`, 1n, hosts(`spam${n}-`, 20));
  await runFor(1_000);
  add('honest', sat, hosts('good', 10));
  await runFor(ANSWER_MS);
  expect([removed, relays.maxOpen]).toEqual([['honest'], limits.MAX_SOCKETS]);
});

it('opens only a few sockets to one host, whatever the paths and ports are, and closes them at a stop', async () => {
  const { relays, tasks, add, runFor } = publishing();
  relays.mannerOf = () => 'silent';
  for (let n = 1; n <= 10; n++) add(`zap ${n}`, 1n, [`wss://a.test/${n}`, `wss://a.test:${n}`]);
  await runFor(1_000);
  expect(relays.numOpen).toBe(limits.MAX_SOCKETS_OF_A_HOST);
  tasks.stop();
  await runFor(HOUR_MS);
  expect([relays.numOpen, relays.dials.length]).toEqual([0, limits.MAX_SOCKETS_OF_A_HOST]);
});

it('gives up the smallest zap when too many wait', () => {
  const { removed, add } = publishing();
  for (let n = 0; n <= limits.MAX_WAITING; n++) add(`zap ${n}`, n === 7 ? 1n : 2n, ['wss://a.test']);
  expect(removed).toEqual(['zap 7']);
});

it('dials only when the commits before are acknowledged', async () => {
  const { relays, gate, removed, add, runFor } = publishing();
  gate.wrote(1);
  add('zap', 1n, ['wss://a.test']);
  await runFor(HOUR_MS);
  expect(relays.dials).toEqual([]);
  gate.acknowledge(1);
  await runFor(100);
  expect(removed).toEqual(['zap']);
});
