import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { KeptAnswers } from '../../../../../src/sdk/paywall/credit/kept-answers.ts';
import { paywallMigrations } from '../../../../../src/sdk/paywall/credit/schema.ts';

const request = (number: number) => ({ creditId: 'ab0c', key: `Schlüssel ä ${number}`, requestHash: Uint8Array.of(1) });

it('finds the newest 10,000 requests, also after a restart', () => {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('paywall', paywallMigrations);
  const clock = new VirtualClock();
  const answers = new KeptAnswers(database, clock);
  database.transaction(() => {
    for (let number = 1; number <= 10_501; number++) answers.add(request(number), BigInt(number), undefined);
  });
  for (const kept of [answers, new KeptAnswers(database, clock)]) {
    const found = [501, 502, 10_501, 10_502].map((number) => kept.find(request(number))?.spentMsat);
    expect(found).toEqual([undefined, 502n, 10_501n, undefined]);
  }
});
