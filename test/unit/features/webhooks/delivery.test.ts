/** The feed and its webhooks on virtual time, with a function as the receiver. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { openRewindable } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Alarms } from '../../../../src/common/alarms/alarms.ts';
import { Dispatcher } from '../../../../src/common/runtime/dispatcher.ts';
import { MeshProcess } from '../../../../src/devnet/testing/simulated/process.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import type { AttemptResult } from '../../../../src/features/webhooks/webhook-sender.ts';
import { WebhookStore } from '../../../../src/features/webhooks/webhook-store.ts';
import { Webhooks } from '../../../../src/features/webhooks/webhooks.ts';
import { EXPIRIES_KEPT, MoneyFeed, ORDER_EXPIRED } from '../../../../src/lightning/feed/money-feed.ts';
import { silentLog as logger } from '../../../harness/node/node-parts.ts';

const nothing = (): void => {};
const idle = { handle: nothing, persist: nothing, reset: nothing };
const [GOOD, BAD] = ['invoice.paid', 'payment.failed'];
const OK = { status: 200 };
const DOWN = { error: 'nothing listens' };
const REJECTED = { status: 500, error: 'status 500' };

class Bench {
  readonly clock = new VirtualClock(1_795_000_000_000);
  readonly attempts: { id: string; body: string; atMs: number }[] = [];
  answer: (body: string) => AttemptResult = () => OK;
  readonly database = openRewindable();
  node = this.#start();

  static async create(): Promise<Bench> {
    const bench = new Bench();
    onTestFinished(() => bench.database.close());
    await Promise.all([bench.node.webhooks.create('https://shop.example/secret', [GOOD, BAD]), bench.pass(1)]);
    return bench;
  }

  get status() {
    return this.node.webhooks.statusOf(this.node.webhooks.list()[0]!);
  }

  async pass(seconds: number): Promise<void> {
    await this.clock.run({ untilMs: this.clock.now() + seconds * 1_000 });
  }

  add(type: string, count = 1): void {
    const { dispatcher, feed } = this.node;
    dispatcher.run(() => {
      for (let added = 0; added < count; added++) feed.add(() => ({ type, subject: new Uint8Array(32) }));
    });
  }

  restart(skewMs = 0): void {
    this.node.process.end();
    this.node = this.#start(skewMs);
  }

  #start(skewMs = 0) {
    const process = new MeshProcess({ ended: nothing, commitFailed: nothing });
    const clock = { ...process.clock(this.clock), now: (): number => this.clock.now() + skewMs };
    const database = process.database(this.database);
    const base = { database, clock, logger, schedule: (run: () => void) => void clock.setTimer(0, run) };
    const parts = {
      feed: new MoneyFeed(base),
      dispatcher: new Dispatcher(base),
      alarms: new Alarms<'webhook_failing'>(base),
    };
    const webhooks = new Webhooks({
      ...base,
      ...parts,
      store: new WebhookStore(database),
      randomBytes: (size) => new Uint8Array(size),
      messageOf: ({ id, type }) => ({ messageId: String(id), body: `"${type} at ${clock.now()}"` }),
      send: async (_, { messageId: id, body }): Promise<AttemptResult> => {
        if (process.passes()) this.attempts.push({ id, body, atMs: clock.now() });
        return this.answer(body);
      },
    });
    const onReleaseFailed = (error: unknown): void => expect.unreachable(String(error));
    parts.dispatcher.start({
      channels: idle,
      payments: idle,
      others: [webhooks, parts.feed],
      onDiscarded: nothing,
      onReleaseFailed,
    });
    webhooks.start();
    return { process, webhooks, ...parts };
  }
}

const gapsOf = ({ attempts }: Bench): number[] =>
  attempts.slice(1).map(({ atMs }, at) => (atMs - attempts[at]!.atMs) / 1_000);

it('backs off to ten minutes, raises an alarm, and begins again after a start', async () => {
  const bench = await Bench.create();
  bench.answer = () => DOWN;
  bench.add(GOOD);
  await bench.pass(599);
  expect(bench.node.alarms.list()).toEqual([]);
  await bench.pass(2);
  expect(bench.node.alarms.list()).toMatchObject([
    { code: 'webhook_failing', message: expect.not.stringContaining('secret') },
  ]);
  await bench.pass(1_700);
  expect(gapsOf(bench)).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]);
  bench.restart();
  await bench.pass(0.5);
  expect(bench.node.alarms.list()).toHaveLength(1);
  bench.answer = () => OK;
  await bench.pass(1);
  expect(bench.status).toMatchObject({ delivered: 1, waiting: 0 });
  expect(bench.node.alarms.list()).toEqual([]);
});

it.each([REJECTED, DOWN])('later events pass 40 that always fail with "$error"', async (failure) => {
  const bench = await Bench.create();
  bench.answer = (body) => (body.includes(BAD) ? failure : OK);
  bench.add(BAD, 40);
  bench.add(GOOD, 40);
  await bench.pass(failure === REJECTED ? 6 : 32);
  expect(bench.status).toMatchObject({ delivered: 40, waiting: 40 });
});

it('a dead receiver gets few requests however many events wait, and all events when it is back', async () => {
  const bench = await Bench.create();
  bench.answer = () => DOWN;
  bench.add(GOOD, 2_000);
  await bench.pass(600);
  expect(bench.attempts.splice(0).length).toBeLessThanOrEqual(25 * 16);
  expect(bench.status.waiting).toBe(2_000);
  bench.answer = () => OK;
  await bench.pass(600);
  expect([bench.attempts.length, new Set(bench.attempts.map(({ id }) => id)).size]).toEqual([2_000, 2_000]);
});

it('obeys Retry-After for up to ten minutes, unless the owner replays', async () => {
  const bench = await Bench.create();
  bench.answer = () => ({ status: 429, error: 'status 429', retryAfterMs: Infinity });
  bench.add(GOOD);
  await bench.pass(700);
  await Promise.all([bench.node.webhooks.queueOf(bench.status).replay({}), bench.pass(1)]);
  expect(gapsOf(bench)).toEqual([600, 100]);
});

it.each(['kill', 'failed commit'])('delivers each event with one body after a %s at each step', async (fault) => {
  const bench = await Bench.create();
  for (let step = 1; step <= 6; step++) {
    if (fault === 'kill') bench.node.process.endAfter(step + 1);
    else bench.node.process.failCommit(step, 'storage_constraint');
    bench.add(GOOD, 2);
    await bench.pass(5);
    if (fault === 'kill') bench.restart();
    await bench.pass(5);
    expect(bench.status).toMatchObject({ delivered: 2 * step, waiting: 0 });
  }
  expect(bench.attempts.length).toBeGreaterThan(12);
  expect(new Set(bench.attempts.map(({ id, body }) => id + body)).size).toBe(12);
});

it('finds rare events among many, from either end', async () => {
  const bench = await Bench.create();
  bench.add(GOOD);
  bench.add('other', 11_000);
  bench.add(GOOD);
  await bench.pass(1);
  const [{ entries }] = await Promise.all([bench.node.feed.newest({ types: [GOOD] }, 5), bench.pass(1)]);
  expect(entries).toHaveLength(2);
  expect(bench.attempts.map(({ id }) => Number(id))).toEqual(entries.map(({ id }) => id));
});

it('ids grow although the clock goes back, and an old copy does not use them again', async () => {
  const bench = await Bench.create();
  const nextId = async (): Promise<number> => {
    bench.add('other');
    await bench.pass(1);
    return bench.node.feed.lastId;
  };
  const first = await nextId();
  bench.database.mark();
  bench.restart(-3_600_000);
  const lost = await nextId();
  expect(lost).toBeGreaterThan(first);
  bench.database.rewind();
  bench.restart();
  expect(await nextId()).toBeGreaterThan(lost);
  expect(bench.node.feed.get(lost)).toBeUndefined();
});

it('keeps only the newest events of expired orders, and a flood of them costs no reader another event', async () => {
  const bench = await Bench.create();
  bench.answer = (body) => (body.includes(ORDER_EXPIRED) ? REJECTED : OK);
  const named = { types: [GOOD, ORDER_EXPIRED] };
  await Promise.all([bench.node.webhooks.create('https://shop.example/stock', named.types), bench.pass(1)]);
  bench.add(ORDER_EXPIRED);
  await bench.pass(1);
  const cursor = bench.node.feed.lastId;
  expect(bench.node.feed.isCursor(cursor - 1, named)).toBe(false);
  bench.add(GOOD);
  await bench.pass(1);
  const goodId = bench.node.feed.lastId;
  bench.add(ORDER_EXPIRED, EXPIRIES_KEPT);
  await bench.pass(1);
  bench.restart(-60_000);
  const { feed } = bench.node;
  const count = (rows: string) => bench.database.get<{ total: number }>(`SELECT COUNT(*) AS total FROM ${rows}`)?.total;
  expect([count('feed_expiries'), count(`webhook_deliveries WHERE event_id = ${cursor}`)]).toEqual([EXPIRIES_KEPT, 0]);
  expect([feed.get(cursor), feed.isCursor(cursor, named), feed.isCursor(cursor, {})]).toEqual([undefined, true, false]);
  expect((await feed.after(cursor, named, 2)).entries).toMatchObject([{ id: goodId }, { type: ORDER_EXPIRED }]);
  expect(await feed.after(0, {}, 2)).toMatchObject({ entries: [{ id: goodId }], next: goodId });
  expect(bench.status).toMatchObject({ delivered: 1, waiting: 0 });
  const { lastId } = feed;
  bench.add(GOOD);
  await bench.pass(1);
  expect(feed.endFor({})).toBe(lastId + 1);
});
