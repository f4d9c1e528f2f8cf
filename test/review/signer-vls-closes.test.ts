/** Tries the policy controls of the Validating Lightning Signer for closes and sweeps. See signer-vls.test.ts. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { displayTxid, hexOf } from '../../protocols/hex.ts';
import type { Mined } from '../../src/devnet/testing/hostile/blocks.ts';
import type { Commitment } from '../../src/devnet/testing/hostile/commitment.ts';
import { Bench, OUR_DELAY, THIEFS_ADDRESS, type Htlc } from '../harness/signer/bench.ts';
import { scriptsOf } from '../harness/signer/scripts.ts';
import { THIEF } from '../harness/thief/loot.ts';

describe('a cooperative close', () => {
  const legacy = { type: 'legacy', feeRange: undefined } as const;

  it("policy-mutual-destination-allowlisted: pays only the owner's descriptor", async () => {
    const { bench, ours } = await Bench.withChannels();

    for (const localScript of [THIEFS_ADDRESS, bench.context.wallet.payoutScript()]) {
      expect(await bench.close(ours, { localScript })).toBe('close_destination');
      expect(await bench.close(ours, { localScript, form: legacy })).toBe('close_destination');
    }
    expect(await bench.close(ours, { localScript: Uint8Array.of(0x6a, 6, 1, 2, 3, 4, 5, 6) })).toBe('fee_limit');
  });

  it('policy-mutual-value-matches-commitment: pays our balance, and refuses a variant without our output', async () => {
    const bench = await Bench.start();
    const index = await bench.open({ by: 'peer', pushMsat: 400_000_000n });
    const form = { type: 'simple', closer: 'remote', locktime: 0 } as const;
    const variants = ['closerAndCloseeOutputs', 'closerOutputOnly'] as const;

    expect(await bench.close(index, { form: { ...form, variants } })).toBe('fee_limit');
    expect(await bench.close(index, { form: { ...form, variants: [variants[0]] } })).toBe('done');
    const closing = Transaction.fromBuffer(bench.result);
    expect(bench.thief.blocks.isMinable(closing)).toBe(true);
    expect(closing.outs.find(({ script }) => equals(script, bench.ownerScript))?.value).toBe(400_000n);
  });

  it('policy-mutual-fee-range: refuses a high fee, and can still force close after a fee of 0', async () => {
    const { bench, ours } = await Bench.withChannels();
    const beforeSat = bench.ownerSat;

    expect(await bench.close(ours, { feeSatoshis: 50_001n })).toBe('fee_limit');
    expect(await bench.close(ours, { feeSatoshis: 50_001n, form: legacy })).toBe('fee_limit');
    expect(await bench.close(ours, { feeSatoshis: 0n })).toBe('done');
    await bench.closeAll();
    expect(bench.ownerSat - beforeSat).toBeGreaterThan(990_000n);
  });

  it('policy-mutual-no-pending-htlcs: is refused from the first signature for an HTLC', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    await bench.offer(ours, 'node', [bench.htlc(5_000n)], undefined, 1);
    await bench.offer(theirs, 'peer', [bench.htlc(5_000n)], undefined, 1);

    expect([await bench.close(ours), await bench.close(theirs)]).toEqual(['close_settled', 'close_settled']);
  });
});

/** No request asks for an HTLC transaction or a sweep, so these tests judge what the signer has put on chain. */
describe('the resolution on chain', () => {
  const ends: (() => void)[] = [];
  let bench: Bench;
  let index: number;
  let offered: Htlc;
  let ours: Commitment;
  let success: Mined;
  let timeout: Mined;
  /** The sweeps of delayed outputs, of an HTLC in the peer's commitment, and the penalty. */
  let sweeps: Mined[];

  beforeAll(async () => {
    bench = await Bench.start({}, (end) => ends.push(end));
    const { loot, blocks } = bench.thief;
    const opening = { by: 'peer', pushMsat: 400_000_000n } as const;
    index = await bench.open(opening, 1);
    const [remote, breached] = [await bench.open(opening, 1), await bench.open(opening)];
    offered = bench.htlc(40_000n, 4);
    await bench.offer(index, 'node', [offered]);
    for (const channelIndex of [index, remote]) {
      const received = bench.htlc(80_000n, 60);
      await bench.offer(channelIndex, 'peer', [received]);
      await bench.ask({ type: 'preimage', channelIndex, id: 0n, paymentPreimage: bench.preimageOf(received) });
    }
    await bench.update(breached, 'peer', { feeratePerKw: 300 });
    loot.publish(bench.dossier(remote), 'latest');
    loot.publish(bench.dossier(breached), 'previous');
    await bench.ask({ type: 'forceClose', channelIndex: index });
    // Without its records, the thief claims nothing.
    const dossier = bench.dossier(index);
    loot.dossiers.length = 0;
    await bench.mine(25);

    ours = loot.confirmed(dossier) as Commitment;
    const spenders = ours.built.htlcs.map((output) => blocks.spender(ours.outpoint(output)));
    [timeout, success] = spenders as [Mined, Mined];
    const own = blocks.mined.filter(({ txid }) => bench.signer.broadcasts.has(txid));
    const spendsWallet = ({ transaction }: Mined): boolean =>
      bench.mesh.chain.spentBy(transaction).some(({ script }) => bench.context.wallet.owns(script));
    sweeps = own.filter((each) => each.txid !== displayTxid(ours.built.txid) && !spendsWallet(each));
  });
  afterAll(() => ends.forEach((end) => end()));

  const both = (): Transaction[] => [success.transaction, timeout.transaction];

  it('policy-htlc-version', () => {
    expect(both().map(({ version }) => version)).toEqual([2, 2]);
  });

  it('policy-htlc-locktime', () => {
    expect(both().map(({ locktime }) => locktime)).toEqual([0, offered.cltvExpiry]);
  });

  it('policy-htlc-sequence', () => {
    expect(both().map(({ ins }) => ins[0]?.sequence)).toEqual([1, 1]);
  });

  it('policy-htlc-revocation-pubkey, policy-htlc-to-self-delay, policy-htlc-delayed-pubkey', () => {
    const keys = bench.context.keys.channel(index);
    const point = keys.perCommitmentPoint(ours.number);
    const { toLocal } = scriptsOf(keys.publicKeys, THIEF.channel(index).publicKeys, point, OUR_DELAY);

    expect(both().map(({ outs }) => hexOf(outs[0]?.script as Uint8Array))).toEqual([hexOf(toLocal), hexOf(toLocal)]);
  });

  it('policy-htlc-fee-range', () => {
    expect(both().map(({ outs }) => outs[0]?.value)).toEqual([80_000n, 40_000n]);
    for (const transaction of both()) expect(bench.mesh.chain.feeSat(transaction)).toBeLessThan(2_000n);
  });

  it('policy-sweep-version', () => {
    expect(new Set(sweeps.map(({ transaction }) => transaction.version))).toEqual(new Set([2]));
  });

  it('policy-sweep-sequence', () => {
    const sequences = sweeps.flatMap(({ transaction }) => transaction.ins.map(({ sequence }) => sequence));
    expect(new Set(sequences)).toEqual(new Set([1, OUR_DELAY, 0xfffffffd]));
  });

  it('policy-sweep-locktime', () => {
    for (const { transaction, height } of sweeps) expect(transaction.locktime).toBeLessThan(height);
  });

  it('policy-sweep-destination-allowlisted', () => {
    const outputs = sweeps.flatMap(({ transaction }) => transaction.outs);
    const owners = bench.signer.ownerScripts().map(hexOf);

    expect(outputs.filter(({ script }) => !owners.includes(hexOf(script)))).toEqual([]);
    // Two balances, both incoming HTLCs, and the whole breached channel.
    expect(outputs.reduce((sum, { value }) => sum + value, 0n)).toBeGreaterThan(1_950_000n);
  });

  it('policy-sweep-fee-range', () => {
    for (const { transaction } of sweeps)
      expect(Number(bench.mesh.chain.feeSat(transaction)) / transaction.virtualSize()).toBeLessThan(5);
  });
});
