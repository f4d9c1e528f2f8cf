import { expect, it } from 'vitest';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { txidOf } from '../../../../../protocols/hex.ts';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import type { Client } from '../../../../../src/sdk/client/client.ts';
import { Seller } from '../../../../../src/sdk/paywall/admission/seller.ts';
import { paywallMigrations } from '../../../../../src/sdk/paywall/credit/schema.ts';
import { StreamAccounts } from '../../../../../src/sdk/paywall/credit/stream-accounts.ts';
import { StreamReporter } from '../../../../../src/sdk/paywall/streams/stream-reporter.ts';
import { FakeStreams } from '../../../../harness/paywall/fake-streams.ts';

const key = secp256k1.publicKey(new Uint8Array(32).fill(1));
const txid = 'ab'.repeat(32);
const channel = `${txid}:0`;

it('tells a node that has forgotten a channel within an hour, though nobody pays by it any more', async () => {
  const terms = {
    outpoint: { txid: txidOf(txid), outputIndex: 0 },
    capacitySat: 20_000n,
    expiryHeight: 3_000,
    payeeKey: key,
    payerKey: key,
    refundKey: key,
  };
  const voucher = { totalMsat: 5_000n, signature: new Uint8Array(64) };
  const database = openDatabase({ path: ':memory:' });
  database.migrate('paywall', paywallMigrations);
  const accounts = new StreamAccounts(database);
  accounts.add({
    channel,
    state: 'open',
    terms,
    payeeSalt: new Uint8Array(16),
    voucher,
    spentMsat: 5_000n,
    needsKeyProof: false,
  });
  const node = new FakeStreams();
  const served: unknown[] = [];
  const client = {
    reportstreams: async (input) => node.report(input),
    async acceptstream(input) {
      served.push(input.served);
      return node.accept(input);
    },
  } as Pick<Client, 'reportstreams' | 'acceptstream'> as Client;
  const clock = new VirtualClock(1);
  const onProblem = (error: unknown): never => {
    throw error;
  };
  const seller = new Seller({ client, place: 'http://127.0.0.1', onProblem });
  const reporter = new StreamReporter({ seller, accounts, shop: 'radio', clock, onProblem });
  for (let times = 1; times <= 2; times++) {
    await expect.poll(() => node.channels.get(channel)?.paidMsat).toBe(5_000n);
    expect(served).toEqual(Array<boolean>(times).fill(true));
    node.channels.clear();
    clock.advance(3_600_000);
  }
  await reporter.stop();
  expect(clock.pending).toBe(0);
  database.close();
});
