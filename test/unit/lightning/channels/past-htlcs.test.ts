import { expect, it, onTestFinished } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { PastHtlcs } from '../../../../src/lightning/channels/past-htlcs.ts';
import { channelMigrations } from '../../../../src/lightning/channels/schema.ts';
import { filled } from '../../../harness/fakes.ts';

it('an unmatched output brings no HTLC of the same amount from another channel or commitment', () => {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  database.migrate('channels', channelMigrations);
  // The rows need no channels here.
  database.run('PRAGMA foreign_keys = OFF');
  const past = new PastHtlcs(database);
  const places = [
    [1, 4, 6],
    [1, 2, 4],
    [1, 6, 8],
    [2, 4, 6],
  ] as const;
  for (const [id, [channelIndex, first, last]] of places.entries())
    past.add({
      channel_index: channelIndex,
      id_u64: BigInt(id),
      direction: 'offered',
      amount_msat: 5_000_000n,
      payment_hash: filled(id),
      cltv_expiry: 700,
      first_commitment: first,
      last_commitment: last,
    });
  expect(past.of(1, 5, [5_000n]).map(({ id }) => id)).toEqual([0n]);
});
