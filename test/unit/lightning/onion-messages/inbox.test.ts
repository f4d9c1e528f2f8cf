import { fromString } from 'uint8arrays';
import { beforeEach, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Inbox, mailMigrations, SHELF, type Arrived } from '../../../../src/features/mail/inbox.ts';

let inbox: Inbox;
let made = 0;

const letter = (topic: string, bytes = 1): Arrived => ({
  key: fromString(String(made++)),
  receivedMs: 1,
  topic,
  body: new Uint8Array(bytes),
  via: 'node',
  inReplyTo: undefined,
  replyPath: undefined,
  hiddenBehind: undefined,
});
const numbers = (topics?: string[], after?: number, limit = 10_000): number[] =>
  inbox.list({ topics, after }, limit).map(({ number }) => number);

beforeEach(() => {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('mail', mailMigrations);
  inbox = new Inbox(database, (topic) => topic === 'chat' || topic === 'shop');
});

it('drops the oldest letters of a full shelf, and none of another', () => {
  inbox.add([letter('chat')]);
  inbox.add(Array.from({ length: SHELF.letters + 5 }, (_, index) => letter(`spam${index}`)));
  expect(numbers().slice(0, 2)).toEqual([1, 7]);
  expect(numbers()).toHaveLength(1 + SHELF.letters);
  inbox.add(Array.from({ length: 200 }, () => letter('shop', 32_768)));
  expect(numbers(['shop'])).toHaveLength(SHELF.bytes / 32_768);
  expect(numbers(['chat'])).toEqual([1]);
});

it('lists the newest letters, or the first after a number, and uses no number twice', () => {
  const first = letter('chat', 0);
  expect(inbox.add([first, first, letter('shop'), letter('chat'), letter('chat')])).toHaveLength(4);
  expect(inbox.get(1)).toEqual({ number: 1, ...first });
  expect(numbers(['chat'], undefined, 2)).toEqual([3, 4]);
  expect(numbers(['chat'], 0, 2)).toEqual([1, 3]);
  expect(numbers([])).toEqual([]);
  expect(inbox.delete({ topics: ['chat'], upTo: 3 })).toBe(2);
  expect(inbox.delete({ topics: undefined })).toBe(2);
  expect(inbox.add([letter('chat')])).toMatchObject([{ number: 5 }]);
});
