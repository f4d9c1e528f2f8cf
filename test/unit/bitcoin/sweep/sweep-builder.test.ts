import { describe, expect, it, vi } from 'vitest';
import { SweepBuilder } from '../../../../src/bitcoin/sweep/sweep-builder.ts';
import { outpoint, p2wpkhOf, transactionOf } from '../../../harness/chain/fakes.ts';
import { fake, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';
import { claimOf, commitmentOf, sweepOf, weighing } from '../../../harness/sweep/fakes.ts';

const sign = () => filled(1, 64);

describe('a sweep that pays its own fee', () => {
  const build = (amountSat: bigint, budgetSat: bigint, replaced?: Fake) => {
    const claims = [{ ...claimOf(1, { amountSat }), payoutScript: p2wpkhOf(2) }];
    return new SweepBuilder({ wallet: undefined, sign }).build(fake({ claims, budgetSat }), 1_000, replaced);
  };
  const { feeSat, transaction } = build(100_000n, 9_000n);

  it('is signed, and pays all the rest to its payout script', () => {
    expect([transaction.hasWitnesses(), transaction.outs.map(({ value }) => value)]).toEqual([
      true,
      [100_000n - feeSat],
    ]);
    expect(Number(feeSat)).toBeGreaterThanOrEqual(transaction.weight());
  });

  it('may use its whole budget, and all of its amount but the dust limit of 294 sat', () => {
    expect(build(feeSat + 294n, feeSat).feeSat).toBe(feeSat);
    for (const work of [() => build(feeSat + 293n, feeSat), () => build(100_000n, feeSat - 1n)])
      expect(thrownBy(work)?.name).toBe('BudgetExceededError');
  });

  it('pays as an RBF attempt the earlier fee and its own relay (BIP 125)', () => {
    const replacement = build(100_000n, 9_000n, sweepOf([1], [], { feeSat: 5_000n, transaction }));
    expect(replacement.feeSat).toBeGreaterThanOrEqual(5_000n + BigInt(transaction.virtualSize()));
  });
});

describe('a sweep whose fee the wallet pays', () => {
  /** The wallet makes transactions of these weights, the last one again and again. */
  function funding(
    weights: readonly number[],
    { claim = {}, job = {}, replaced, neededSat = 0n, leftSat = 0n }: Fake = {},
  ) {
    const requests: Fake[] = [];
    const wallet = {
      signInputs: vi.fn(),
      utxoSat: () => 50_000n,
      snapshot: () => (work: () => unknown) => work(),
      reserve: {
        enforcement: () => ({ shares: new Map([[99, { neededSat }]]) }),
        utxos: () => [],
        worthSat: () => 50_000n,
        afterSweepSat: vi.fn(() => leftSat),
      },
      addFunds(request: Fake) {
        const weight = weights[requests.push(request) - 1] ?? weights.at(-1)!;
        const feeSat = BigInt(Math.ceil((weight * request.feeratePerKw) / 1_000)) + request.extraFeeSat;
        const transaction = transactionOf([outpoint(1), outpoint(50)]);
        transaction.ins[0]!.sequence = request.inputs[0].sequence;
        return { transaction, weight, feeSat, utxos: (weight > 4_000 ? [50, 51] : [50]).map((id) => outpoint(id)) };
      },
    };
    const builder = new SweepBuilder({ wallet: fake(wallet), sign });
    const whole = fake({
      claims: [claimOf(1, claim)],
      isFunded: true,
      budgetSat: 1_000_000n,
      urgencyBudgetSat: 0n,
      ...job,
    });
    return { wallet, requests, build: () => builder.build(whole, 1_000, replaced) };
  }
  const replaced = sweepOf([1], [50], { feeSat: 5_000n });
  replaced.transaction.weight = () => 1_000;
  const truc = { version: 3 };

  it("pays for one more virtual byte of rounding, and has the wallet's inputs signed", () => {
    const { build, wallet } = funding([1_000]);
    expect([build().feeSat, wallet.signInputs.mock.calls.length]).toEqual([1_004n, 1]);
  });

  it('keeps its UTXOs in an RBF attempt, and pays a higher fee and feerate at any weight', () => {
    const { build, requests } = funding([1_000], { replaced });
    build();
    const [{ keep, minFeeSat }] = requests;
    expect([keep.length, minFeeSat(1_000), minFeeSat(2_000)]).toEqual([1, 5_253n, 10_002n]);
  });

  it('leaves the fee reserve to other channels, and counts its change less its fee', () => {
    const { build, wallet } = funding([1_000], { neededSat: 9n, leftSat: 8n });
    expect(thrownBy(build)?.code).toBe('insufficient_funds');
    expect(wallet.reserve.afterSweepSat).toHaveBeenCalledWith(
      expect.objectContaining({ changeSat: 48_996n }),
      [],
      undefined,
      undefined,
    );
  });

  it.each([
    ['of version 3', truc, {}, 40_000],
    [
      'of version 3 with an unconfirmed parent',
      truc,
      { parent: commitmentOf(1, { commitment: weighing(1_000, 1, 3) }) },
      4_000,
    ],
  ])('%s has a largest weight (BIP 431)', (_, claim, job, weight) => {
    expect(funding([weight], { claim, job }).build().transaction.version).toBe(3);
    expect(funding([weight + 1], { claim, job }).build).toThrow('too large to relay');
    expect(funding([weight + 1], { job }).build().transaction.version).toBe(2);
  });

  it('of version 3 gives up the UTXOs of an earlier attempt if it is too heavy with them', () => {
    const { build, requests } = funding([40_001, 1_000], { claim: truc, replaced: sweepOf([1], [50], { feeSat: 1n }) });
    build();
    expect(requests.map(({ keep }) => keep.length)).toEqual([1, 0]);
  });
});
