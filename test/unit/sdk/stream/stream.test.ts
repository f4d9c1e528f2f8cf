import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Transaction } from 'bitcoinjs-lib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { verifyScript } from '../../../../src/adapters/bitcore/verify.ts';
import { STANDARD_FLAGS } from '../../../../src/bitcoin/script/flags.ts';
import { fundingOutput, StreamPayee, StreamPayer, type StreamTerms } from '../../../../src/sdk/stream/stream.ts';
import { makePurse } from '../../../harness/pay/fake-payee.ts';

const secretOf = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
const [payerSecret, payeeSecret] = [secretOf(1), secretOf(2)];
const terms: StreamTerms = {
  outpoint: { txid: secretOf(7), outputIndex: 1 },
  capacitySat: 20_000n,
  expiryHeight: 2_119,
  payeeKey: secp256k1.publicKey(payeeSecret),
  payerKey: secp256k1.publicKey(payerSecret),
  refundKey: secp256k1.publicKey(secretOf(3)),
};
const script = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(9));

/** Runs the channel's script as nodes do before they relay a transaction. */
const errorOf = (transaction: Transaction): string | undefined =>
  verifyScript(fundingOutput(terms), STANDARD_FLAGS, { transaction, index: 0, amountSat: terms.capacitySat });

it('the example in the documentation works', async () => {
  const source = readFileSync(join(import.meta.dirname, '../../../../src/sdk/stream/stream.ts'), 'utf8');
  const [, example = ''] = /@example\n(.*?)\n \*\//s.exec(source) ?? [];
  const code = example.replace(/^ \* ?/gm, '').replace(/^ *(.+); \/\/ (\d+n)$/gm, 'values.push([$1, $2]);');
  const names = { StreamPayer, StreamPayee, terms, payerSecret, payeeSecret, script };
  const run = new Function(
    ...Object.keys(names),
    `return (async () => { const values = []; ${code}\nreturn { values, closing }; })()`,
  );
  const { values, closing } = (await run(...Object.values(names))) as {
    readonly values: readonly (readonly [bigint, bigint])[];
    readonly closing: Uint8Array;
  };
  expect(values.length).toBe(3);
  for (const [value, expected] of values) expect(value).toBe(expected);
  const transaction = Transaction.fromBuffer(closing);
  expect([errorOf(transaction), transaction.outs[0]?.value]).toEqual([undefined, 20_000n - 5_002n]);
});

describe('a payee', () => {
  it('has the highest total that the payer signed, in whatever order payments come and however often', async () => {
    const amounts = fc.array(fc.bigInt(0n, 900_000n), { minLength: 1, maxLength: 20 });
    await fc.assert(
      fc.property(amounts, fc.iterator(fc.nat(), { minLength: Infinity }), (payments, order) => {
        const payer = new StreamPayer(terms, payerSecret);
        const payee = new StreamPayee(terms);
        const sent = payments.map((amountMsat) => payer.pay(amountMsat));
        let sumMsat = 0n;
        const deliveries = [...sent, ...sent.slice(0, 5)];
        for (const bytes of deliveries.toSorted(() => (order.next().value! % 3) - 1))
          sumMsat += payee.receive(bytes).msat;
        expect([payee.totalMsat, sumMsat]).toEqual([payer.totalMsat, payer.totalMsat]);
      }),
      { numRuns: 30 },
    );
  });

  it.each([
    ['a changed total', (bytes: Uint8Array) => bytes.with(7, 9), 'payment_unsigned'],
    ['a total above the capacity', (bytes: Uint8Array) => bytes.with(1, 1), 'payment_unsigned'],
    ['a part of one', (bytes: Uint8Array) => bytes.slice(1), 'payment_malformed'],
    ['nothing', () => new Uint8Array(), 'payment_malformed'],
    ['another message', (bytes: Uint8Array) => bytes.with(0, 9), 'payment_malformed'],
  ])('refuses %s, and has what it had', (_, change, code) => {
    const payer = new StreamPayer(terms, payerSecret);
    const payee = new StreamPayee(terms);
    payee.receive(payer.pay(250n));
    const bytes = payer.pay(1_000n);
    expect(() => payee.receive(change(bytes))).toThrow(expect.objectContaining({ code }));
    expect(payee.totalMsat).toBe(250n);
  });

  it('hears that the payer wants to close, and does not close for less than the fee', async () => {
    const payer = new StreamPayer(terms, payerSecret);
    const payee = new StreamPayee(terms);
    const options = { secret: payeeSecret, script, feeratePerKw: 250 };
    await expect(payee.closingTransaction(options)).rejects.toMatchObject({ code: 'closing_worthless' });
    payer.pay(300_000n);
    expect(payee.receive(payer.close())).toEqual({ msat: 300_000n, totalMsat: 300_000n, asksToClose: true });
    await expect(payee.closingTransaction(options)).rejects.toThrow('300 sat were paid, and the fee is');
  });
});

describe('a payer', () => {
  it('pays no more than the channel has', () => {
    const payer = new StreamPayer(terms, payerSecret);
    payer.pay(payer.leftMsat);
    expect(() => payer.pay(1n)).toThrow('0.001 sat cannot be paid: the channel has 0 sat left');
    expect(payer.totalMsat).toBe(19_646_000n);
  });

  it('goes on only with a payment of its own', () => {
    const payer = new StreamPayer(terms, payerSecret);
    const forged = new StreamPayer(terms, payeeSecret).pay(19_000_000n);
    expect(() => payer.resume(forged)).toThrow(expect.objectContaining({ code: 'payment_unsigned' }));
    expect(payer.totalMsat).toBe(0n);
  });

  it('can be made from a purse', () => {
    expect(StreamPayer.ofPurse(makePurse()).leftMsat).toBe(19_646_000n);
  });
});
