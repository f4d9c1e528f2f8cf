import { beforeEach, describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import type { CreditAccount } from '../../../../../src/sdk/paywall/credit/credit-account.ts';
import type { Ledger } from '../../../../../src/sdk/paywall/credit/ledger.ts';
import { Bill } from '../../../../../src/sdk/paywall/visit/bill.ts';
import { BySecondVisit } from '../../../../../src/sdk/paywall/visit/streamed.ts';
import { ledgerInMemory } from '../../../../harness/paywall/ledger.ts';

const CREDIT = 'cc'.repeat(32);
let clock: VirtualClock;
let ledger: Ledger;
let account: CreditAccount;

beforeEach(() => {
  clock = new VirtualClock(1_700_000_000_000);
  ledger = ledgerInMemory(clock);
  account = ledger.topUp({ creditId: CREDIT, paymentHash: 'aa'.repeat(32), amountMsat: 3_500n });
});

function visit(): BySecondVisit {
  account.reserve(1_000n);
  const bill = new Bill({ ledger, account, request: { route: 'GET /radio' }, reservedMsat: 1_000n });
  return new BySecondVisit(bill, 1_000n, { clock, pauseMs: 60_000 });
}

/** Lets time pass, and waits until what it caused is on disk. */
async function pass(ms: number): Promise<void> {
  clock.advance(ms);
  await ledger.idle();
}

describe('a stream that is paid by the second', () => {
  it('costs what it lasted, to the started millisecond', async () => {
    const radio = visit();
    await radio.begin();
    await pass(1_000);
    await pass(234);
    await radio.finish();
    expect([account.spentMsat, account.freeMsat]).toEqual([1_234n, 2_266n]);
    await radio.finish();
    await pass(5_000);
    expect(account.spentMsat).toBe(1_234n);
  });

  it('is debited but for its last second at any moment, which is all that a crash can lose', async () => {
    await visit().begin();
    for (let elapsedMs = 250n; elapsedMs <= 3_000n; elapsedMs += 250n) {
      await pass(250);
      expect(account.spentMsat).toBe(elapsedMs - (elapsedMs % 1_000n));
    }
  });

  it('pauses when no whole second is left, costs nothing meanwhile, and goes on after a payment', async () => {
    const radio = visit();
    await radio.begin();
    for (let second = 0; second < 3; second++) await pass(1_000);
    const missing: bigint[] = [];
    const next = radio.pass(100, (missingMsat) => missing.push(missingMsat));
    expect(missing).toEqual([1_000n]);
    await pass(20_000);
    expect(account.spentMsat).toBe(3_000n);
    ledger.topUp({ creditId: CREDIT, paymentHash: 'bb'.repeat(32), amountMsat: 2_000n });
    expect(await next).toBe(100);
    await pass(1_000);
    await radio.finish();
    expect(account.spentMsat).toBe(4_000n);
  });

  it('ends if nobody pays during the pause', async () => {
    const radio = visit();
    await radio.begin();
    for (let second = 0; second < 3; second++) await pass(1_000);
    const next = radio.pass(100, () => undefined);
    await pass(60_000);
    expect(await next).toBe(0);
    await radio.finish();
    expect([account.spentMsat, account.freeMsat, account.isInUse]).toEqual([3_000n, 500n, false]);
  });

  it('gives the payer the whole pause after a first byte that came when the credit was long used up', async () => {
    const radio = visit();
    for (let second = 0; second < 3; second++) await pass(1_000);
    await pass(90_000);
    await radio.begin();
    const next = radio.pass(100, () => undefined);
    await pass(59_000);
    ledger.topUp({ creditId: CREDIT, paymentHash: 'bb'.repeat(32), amountMsat: 2_000n });
    expect([await next, account.spentMsat]).toEqual([100, 3_000n]);
  });

  it('costs nothing if its handler fails after some seconds', async () => {
    const radio = visit();
    await pass(1_000);
    await pass(1_000);
    radio.cancel();
    await ledger.idle();
    expect([account.spentMsat, account.freeMsat, account.isInUse]).toEqual([0n, 3_500n, false]);
  });
});
