// @module-tag long
/** What the owner of a validating signer does on its machine: approving, reading the log, and locking the node out. */
import { describe, expect, it } from 'vitest';
import { bytesOf } from '../../protocols/hex.ts';
import type { Request } from '../../protocols/signer/messages.ts';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshSigner } from '../../src/devnet/testing/simulated/validating-signer.ts';
import { mineUntil, quiet } from '../harness/endings/endings.ts';
import { apiOf, paid } from '../harness/offers/offer-mesh.ts';
import { Bench, THIEFS_ADDRESS, WALLET_SAT } from '../harness/signer/bench.ts';
import { signerLine, STRANGER } from '../harness/signer/line.ts';

const DAY_MS = 86_400_000;

async function asOwner({ mesh, signer }: { mesh: Mesh; signer: MeshSigner }, request: Request) {
  const [answer] = await mesh.outcome(signer.signer.answer([request], true));
  await mesh.runFor(100);
  return answer?.type === 'refused' ? answer.rule : answer?.type;
}

const logOf = ({ context }: Bench, kind?: string) =>
  context.store.log.list({ kind, beforeId: undefined, limit: 1_000 }).toReversed();

describe('an approval', () => {
  it('lets an honest node make one payment and one withdrawal above the limit', async () => {
    const line = await signerLine({ dailyLimitSat: 10_000n });
    const { mesh, bob, carol, signer, pay } = line;
    const api = apiOf(mesh, bob);
    const { invoice, paymentHash } = await apiOf(mesh, carol).invoice({
      amountMsat: 500_000_000n,
      description: 'rent',
    });
    await expect(paid(mesh, bob, { invoice })).rejects.toMatchObject({ code: 'signer_limit' });
    await asOwner(line, { type: 'approve', kind: 'payment', subject: bytesOf(paymentHash), amountMsat: 500_000_000n });
    await expect(pay(bob, carol, 500_000n)).rejects.toThrow('spending_limit');
    expect((await paid(mesh, bob, { invoice })).status).toBe('succeeded');

    const withdrawal = { address: STRANGER, amountSat: 300_000n };
    await expect(api.withdraw(withdrawal)).rejects.toMatchObject({ code: 'signer_limit' });
    await asOwner(line, { type: 'approve', kind: 'withdrawal', subject: THIEFS_ADDRESS, amountMsat: 300_000_000n });
    await api.withdraw(withdrawal);
    await quiet(mesh);
    await mesh.mine(1);
    await expect(api.withdraw(withdrawal)).rejects.toThrow('spending_limit');
    expect((await api.getinfo({})).signer?.remainingSat).toBe(10_000n);
    expect([signer.signer.alarms.list(), signer.signer.context.store.approvals.list()]).toEqual([[], []]);
  });

  it('frees one recipient of a withdrawal, and the others count together', async () => {
    const line = await signerLine({ dailyLimitSat: 10_000n });
    const api = apiOf(line.mesh, line.bob);
    const others = [line.alice, line.carol].map(({ node }) => node.wallet.newAddress().address);
    const withdraw = (amountSat: bigint) =>
      api.withdraw({
        recipients: [{ address: STRANGER, amountSat: 300_000n }, ...others.map((address) => ({ address, amountSat }))],
      });
    await asOwner(line, { type: 'approve', kind: 'withdrawal', subject: THIEFS_ADDRESS, amountMsat: 300_000_000n });
    await expect(withdraw(5_001n)).rejects.toMatchObject({ code: 'signer_limit' });
    await withdraw(4_000n);
    await quiet(line.mesh);
    expect((await api.getinfo({})).signer?.remainingSat).toBe(2_000n);
  });

  it('gives a thief no more than its amount, across parts, channels and restarts', async () => {
    const { bench, ours } = await Bench.withChannels({ dailyLimitSat: 0n });
    const other = await bench.open({ by: 'node' });
    const part = bench.htlc(200_000n);
    await asOwner(bench, { type: 'approve', kind: 'payment', subject: part.paymentHash, amountMsat: 500_000_000n });
    expect(await bench.offer(ours, 'node', [part, part, part])).toBe('spending_limit');
    expect(await bench.offer(ours, 'node', [part, part])).toBe('done');
    await bench.restart();
    expect(await bench.offer(other, 'node', [part])).toBe('spending_limit');
    await bench.update(ours, 'peer', { removals: [{ id: 0n, paymentPreimage: undefined }] });
    expect(await bench.offer(other, 'node', [part])).toBe('done');
    await bench.update(ours, 'peer', { removals: [{ id: 1n, paymentPreimage: bench.preimageOf(part) }] });
    expect(await bench.offer(ours, 'node', [{ ...part, amountMsat: 1n }])).toBe('spending_limit');
  });

  it('covers one output of at most its amount, for a day', async () => {
    const bench = await Bench.start({ dailyLimitSat: 0n });
    const approve = (amountMsat: bigint) =>
      asOwner(bench, { type: 'approve', kind: 'withdrawal', subject: THIEFS_ADDRESS, amountMsat });
    const withdraw = (...sats: bigint[]) =>
      bench.spend(bench.walletPayment(sats.map((amountSat) => ({ script: THIEFS_ADDRESS, amountSat }))));
    await approve(300_000_000n);
    expect([await withdraw(300_001n), await withdraw(300_000n, 300_000n)]).toEqual([
      'spending_limit',
      'spending_limit',
    ]);
    bench.signer.clockSkewMs += DAY_MS;
    expect(await withdraw(300_000n)).toBe('spending_limit');
    await approve(300_000_000n);
    await approve(0n);
    expect(await withdraw(300_000n)).toBe('spending_limit');
    await approve(300_000_000n);
    expect([await withdraw(1_000n), await withdraw(1_000n)]).toEqual(['done', 'spending_limit']);
  });
});

describe('the log', () => {
  it('lists what was signed and refused, across a restart, and a repeated refusal once', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const htlc = bench.htlc(60_000n);
    await bench.forward(theirs, ours, 200_000n);
    await bench.offer(ours, 'node', [htlc]);
    await bench.update(ours, 'peer', { removals: [{ id: 1n, paymentPreimage: bench.preimageOf(htlc) }] });
    for (let count = 0; count < 3; count++) await bench.offer(ours, 'node', [htlc]);
    await bench.spend(bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat: 7_000n }]));
    await bench.close(ours);
    await bench.ask({ type: 'forceClose', channelIndex: theirs });
    await bench.restart();

    expect(logOf(bench).map(({ kind, amountMsat }) => [kind, amountMsat && amountMsat / 1_000n])).toEqual([
      ['open', 1_000_000n],
      ['open', 1_000_000n],
      ['open', 1_000_000n],
      ['forward', 200_000n],
      ['payment', 60_000n],
      ['paid', 60_000n],
      ['refusal', undefined],
      ['withdrawal', 7_000n],
      ['close', 739_500n],
      ['close', 200_000n],
    ]);
    expect(logOf(bench, 'withdrawal')).toMatchObject([{ text: expect.stringContaining(STRANGER) }]);
  });
});

describe('a lockout', () => {
  it('disconnects the node for good, and brings the channels and the wallet to the descriptor', async () => {
    const line = await signerLine({}, { isStrict: false });
    const { mesh, alice, bob, carol, signer, ownerSat, swept } = line;
    await mesh.outcome(mesh.pay(alice, carol, 200_000_000n, { blocks: 10 }));
    await mesh.runFor(2_000);
    const { wallet } = signer.signer.context;
    const hadSat = wallet.balance().confirmedSat + 1_400_000n;
    await asOwner(line, { type: 'lockOut' });
    signer.crash();
    signer.start();
    await mesh.runFor(15_000);

    const api = apiOf(mesh, bob);
    expect((await api.getinfo({})).signer?.problem).toContain('locked this node out');
    expect((await api.overview({})).cover?.text).toContain('begin again with a new signer');
    await swept();
    await mineUntil(mesh, 'the wallet is empty', () => signer.signer.context.wallet.listUnspent().length === 0);
    await mesh.mine(1);
    expect(hadSat - ownerSat()).toBeLessThan(20_000n);
    expect(hadSat - ownerSat()).toBeGreaterThan(0n);
  });

  it('refuses every request of a thief that is still connected, and any approval', async () => {
    const { bench, ours } = await Bench.withChannels();
    await asOwner(bench, { type: 'lockOut' });
    expect(await bench.spend(bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat: 50_000n }]))).toBe('locked_out');
    expect(await bench.ask({ type: 'keys', channelIndex: ours, firstPoint: 0, numPoints: 1 })).toBe('locked_out');
    expect(await asOwner(bench, { type: 'approve', kind: 'withdrawal', subject: THIEFS_ADDRESS, amountMsat: 1n })).toBe(
      'locked_out',
    );
  });

  it('frees a wallet that the thief has tied up at a low fee, and claims a forward with it', async () => {
    const { bench, ours, theirs } = await Bench.withChannels();
    const stuck = bench.walletPayment([{ script: THIEFS_ADDRESS, amountSat: 90_000n }], 150n);
    expect(await bench.spend(stuck)).toBe('done');
    const htlc = bench.htlc(500_000n, 40);
    await bench.offer(theirs, 'peer', [htlc]);
    await bench.ask({ type: 'preimage', channelIndex: theirs, id: 0n, paymentPreimage: bench.preimageOf(htlc) });
    await asOwner(bench, { type: 'lockOut' });
    expect(bench.channel(ours).lifecycle).toBe('failed');
    await bench.mine(30);

    expect(bench.context.wallet.listUnspent()).toEqual([]);
    expect(bench.ownerSat - WALLET_SAT).toBeGreaterThan(480_000n);
  });

  it('moves a deposit that arrives later', async () => {
    const bench = await Bench.start();
    const script = bench.context.wallet.payoutScript();
    await asOwner(bench, { type: 'lockOut' });
    await bench.mine(2);
    bench.confirmNext(bench.outsidePayment({ script, amountSat: 5_000_000n }));
    await bench.mine(3);
    expect(bench.context.wallet.listUnspent()).toEqual([]);
    expect(WALLET_SAT + 5_000_000n - bench.ownerSat).toBeLessThan(1_000n);
  });
});
