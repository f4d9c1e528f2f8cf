/**
 * Tries the attacks behind the policy controls of the Validating Lightning Signer project (the page "Policy Controls" in
 * its repository). This file has the controls for opens and for wallet transactions. The others are in
 * signer-vls-commitments.test.ts, signer-vls-payments.test.ts and signer-vls-closes.test.ts.
 *
 * These controls do not apply:
 *
 * | control | reason |
 * |---|---|
 * | policy-commitment-payment-allowlisted | The signer sees no onion, so it cannot know a payee. |
 * | policy-commitment-payment-approved | The signer has no approvals. The daily limit replaces them. |
 * | policy-commitment-payment-invoiced | The signer sees no invoices. |
 * | policy-invoice-not-expired | The signer sees no invoices. |
 * | policy-commitment-anchors-not-when-off | Every channel of a signer has anchors. |
 * | policy-funding-max | It is optional, and the signer has no such setting. Funding a channel costs only fees. |
 * | policy-generic-error, policy-commitment-other, policy-htlc-other | They label errors, and name no attack. |
 */
// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelTypeOf } from '../../machines/channel/opening/channel-type.ts';
import { p2wpkh } from '../../machines/commitment/scripts.ts';
import { Sweeper } from '../../src/bitcoin/sweep/sweeper.ts';
import { PURSE_OUTPUT } from '../../src/devnet/testing/hostile/purse.ts';
import { spendRequest } from '../../src/features/signer/node/requests.ts';
import { Bench, THIEFS_ADDRESS, THIEFS_DELAY, WALLET_SAT } from '../harness/signer/bench.ts';

describe('opening a channel', () => {
  it('policy-channel-contest-delay-range-holder: refuses a delay that leaves no time to punish a breach', async () => {
    const bench = await Bench.start();
    for (const by of ['node', 'peer'] as const)
      expect(await bench.begin(bench.draft({ by, local: { toSelfDelay: THIEFS_DELAY - 1 } }))).toBe('breach_delay');
  });

  it('policy-channel-contest-delay-range-counterparty: refuses to lock our funds for more than 2,016 blocks', async () => {
    const bench = await Bench.start();
    for (const by of ['node', 'peer'] as const) {
      expect(await bench.begin(bench.draft({ by, remote: { toSelfDelay: 2_017 } }))).toBe('channel_state');
      expect(bench.reason).toContain('to_self_delay');
    }
  });

  it('policy-channel-safe-mode: gives every channel zero-fee HTLC transactions, since no request names a type', async () => {
    const { bench, ours } = await Bench.withChannels();
    await bench.offer(ours, 'node', [bench.htlc(50_000n)]);
    const [htlc] = bench.dossier(ours).own.at(-1)?.built.htlcs ?? [];

    expect(bench.channel(ours).data.channelType ?? channelTypeOf({})).toEqual(channelTypeOf({}));
    expect(htlc?.transaction.outs[0]?.value).toBe(50_000n);
  });

  // signer-faults.test.ts tries the same with a channel that the signer has deleted.
  it('policy-channel-original-channel-id-reuse: refuses the keys of an open or a closed channel', async () => {
    const bench = await Bench.start();
    const draft = bench.draft({ by: 'peer' });
    await bench.begin(draft);
    expect(await bench.ask({ ...draft.request, terms: { ...draft.terms, feeratePerKw: 254 } })).toBe('same_terms');

    bench.confirmNext(draft.funding);
    await bench.mine(1);
    bench.thief.loot.publish(bench.dossier(draft.index), 'latest');
    await bench.mine(110);
    expect(bench.context.channels.get(draft.index)).toBeUndefined();
    expect(await bench.begin(draft)).toBe('new_keys');
  });

  it('policy-commitment-initial-funding-value: gives the peer only what the spending limit allows', async () => {
    const bench = await Bench.start();
    expect(await bench.begin(bench.draft({ by: 'node', pushMsat: 100_000_001n }))).toBe('spending_limit');
    await bench.open({ by: 'node' });
    await bench.closeAll();

    expect(WALLET_SAT - bench.ownerSat).toBeLessThan(5_000n);
  });

  it('policy-commitment-first-no-htlcs: refuses a signature for a first commitment with an HTLC', async () => {
    const bench = await Bench.start();
    const { index, terms, request } = bench.draft({ by: 'node' });
    const first = bench.thief.requester.firstCommitment(index, terms, 'local');
    const htlc = { ...bench.htlc(50_000n), id: 0n, direction: 'offered' } as const;
    const spec = { ...first.spec, toLocalMsat: first.spec.toLocalMsat - htlc.amountMsat, htlcs: [htlc] };
    const signature = bench.thief.requester.signaturesFor(index, { ...first, spec })?.signature;

    expect(await bench.ask({ ...request, signature })).toBe('channel_state');
    expect(bench.reason).toContain('signature');
  });

  it('policy-velocity-funding: limits the number of new channels a day, though not their amount', async () => {
    const bench = await Bench.start({ dailyChannels: 1 });
    await bench.open({ by: 'node' });

    expect(await bench.begin(bench.draft({ by: 'node' }))).toBe('channel_limit');
  });
});

describe('a transaction of the wallet', () => {
  it('policy-onchain-output-scriptpubkey: refuses a funding output with another script', async () => {
    const bench = await Bench.start();
    const draft = bench.draft({
      by: 'node',
      fundedBy: (output) => bench.walletPayment([{ ...output, script: PURSE_OUTPUT }]),
    });

    expect(await bench.begin(draft)).toBe('done');
    expect(await bench.spend(draft.funding)).toBe('funding_signed');
  });

  it('policy-onchain-output-match-commitment: refuses another amount, output index or txid', async () => {
    const bench = await Bench.start();
    const other = { script: bench.ownerScript, amountSat: 1_000n };
    const larger = bench.draft({
      by: 'node',
      fundedBy: ({ script }) => bench.walletPayment([{ script, amountSat: 2_000_000n }]),
    });
    await bench.begin(larger);
    expect(await bench.spend(larger.funding)).toBe('funding_signed');

    const moved = bench.draft({ by: 'node', fundedBy: (output) => bench.walletPayment([other, output]) });
    await bench.begin(moved);
    expect(await bench.spend(moved.funding)).toBe('funding_signed');

    const sound = bench.draft({ by: 'node' });
    await bench.begin(sound);
    expect(await bench.spend(Object.assign(sound.funding.clone(), { locktime: 1 }))).toBe('funding_signed');
    expect(await bench.spend(sound.funding)).toBe('done');
  });

  it("policy-onchain-initial-commitment-countersigned: refuses to fund without the peer's valid signature", async () => {
    const bench = await Bench.start();
    const { request, funding } = bench.draft({ by: 'node' });

    expect(await bench.ask({ ...request, signature: undefined })).toBe('done');
    expect(await bench.spend(funding)).toBe('funding_signed');
    expect(await bench.ask({ ...request, signature: new Uint8Array(64).fill(1) })).toBe('channel_state');
    expect(await bench.spend(funding)).toBe('funding_signed');
  });

  it("policy-onchain-no-unknown-outputs: charges the thief's outputs to the spending limit", async () => {
    const bench = await Bench.start();
    const pay = (amountSat: bigint) => bench.spend(bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat }]));

    expect([await pay(100_001n), await pay(60_000n), await pay(60_000n)]).toEqual([
      'spending_limit',
      'done',
      'spending_limit',
    ]);
  });

  it('policy-onchain-no-channel-push: charges each push to the spending limit', async () => {
    const bench = await Bench.start();
    await bench.open({ by: 'node', pushMsat: 60_000_000n });

    expect(await bench.begin(bench.draft({ by: 'node', pushMsat: 60_000_000n }))).toBe('spending_limit');
  });

  it('policy-onchain-no-fund-inbound: refuses to fund a channel that the peer has opened', async () => {
    const bench = await Bench.start();
    const draft = bench.draft({ by: 'peer', fundedBy: (output) => bench.walletPayment([output]) });

    expect(await bench.begin(draft)).toBe('done');
    expect(await bench.spend(draft.funding)).toBe('funding_signed');
  });

  // signer-faults.test.ts shows how a thief moves the end of the gap.
  it('policy-onchain-wallet-path-predictable: counts change beyond the gap limit as a payment', async () => {
    const bench = await Bench.start();
    const far = [
      p2wpkh(bench.context.keys.onchain.publicKey({ chain: 0, index: 5_000 })),
      bench.signer.ownerScripts()[59],
    ];
    for (const script of far) expect(await bench.spend(bench.walletPayment([], 1_000n, script))).toBe('spending_limit');
  });

  it('policy-onchain-fee-range: refuses a fee above the daily limit, and no fee at all', async () => {
    const bench = await Bench.start();

    expect(await bench.spend(bench.walletPayment([], 50_001n))).toBe('fee_limit');
    expect(await bench.spend(bench.walletPayment([], 0n))).toBe('malformed');
  });

  it('policy-onchain-format-standard: chooses the version and sequences itself, and refuses a far locktime', async () => {
    const bench = await Bench.start();
    const asked = Object.assign(bench.walletPayment([]), { version: 3 });
    for (const input of asked.ins) input.sequence = 0xffff;

    expect(await bench.spend(Object.assign(asked.clone(), { locktime: 500_000_000 }))).toBe('signer_behind');
    expect(await bench.spend(asked)).toBe('done');
    expect(bench.thief.blocks.mempool).toMatchObject([{ version: 2, ins: [{ sequence: 0xfffffffd }] }]);
  });

  it("policy-onchain-funding-non-malleable: refuses any input but the wallet's own P2WPKH outputs", async () => {
    const bench = await Bench.start();
    const draft = bench.draft({
      by: 'node',
      fundedBy(output) {
        const transaction = bench.walletPayment([output]);
        transaction.addInput(new Uint8Array(32).fill(9), 0, 0xfffffffd);
        return transaction;
      },
    });
    await bench.begin(draft);

    expect(await bench.spend(draft.funding)).toBe('signer_behind');
  });

  it('refuses a UTXO of a replaced sweep, which may still be in a mempool', async () => {
    const bench = await Bench.start();
    const payment = bench.walletPayment([]);
    const utxos = bench.context.wallet.listUnspent();
    const replacedInputs = vi.spyOn(Sweeper.prototype, 'replacedInputs').mockReturnValue(utxos);
    onTestFinished(() => replacedInputs.mockRestore());

    expect(await bench.spend(payment)).toBe('wallet_inputs');
  });

  it('policy-onchain-max-size: loses nothing by a transaction that is too large to relay', async () => {
    const bench = await Bench.start({ dailyFeeLimitSat: 200_000n });
    const large = { script: Uint8Array.of(0x6a, ...new Uint8Array(60_000)), amountSat: 0n };
    const transaction = bench.walletPayment([large, large], 130_000n);
    await bench.ask(spendRequest(transaction));
    await bench.mine(1);

    expect(bench.ownerSat).toBe(WALLET_SAT);
    expect(bench.context.wallet.availableForFeesSat()).toBe(WALLET_SAT);
  });
});
