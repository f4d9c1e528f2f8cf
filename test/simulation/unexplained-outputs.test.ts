/** alice publishes a revoked commitment with an HTLC of which bob has lost his record. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { negotiated } from '../../machines/channel/context.ts';
import { UNEXPLAINED_WATCH_BLOCKS, unexplainedOutputs } from '../../machines/channel/resolution/unexplained.ts';
import { p2wsh } from '../../machines/commitment/scripts.ts';
import { revealedHtlc } from '../../machines/onchain/commitment-outputs.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import type { ChainBackend } from '../../src/devnet/cluster/choices.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { expectSigned } from '../../src/features/audit/spend.ts';
import { verifyLines } from '../../src/features/audit/verify.ts';
import { watchedScripts } from '../../src/lightning/chain/watched-scripts.ts';
import { InvoiceStore } from '../../src/lightning/payments/storage/invoice-store.ts';
import { exportOf } from '../harness/audit/spliced-channel.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { fake } from '../harness/fakes.ts';
import { BusyMesh, restart } from '../harness/storage/busy-node.ts';

const AMOUNT_MSAT = 90_000_000n;

interface Terms {
  readonly chainBackend?: ChainBackend;
  readonly edition?: number;
  readonly zeroFee?: boolean;
  /** Whether bob forwards a second HTLC with the same payment hash, which is pending when alice cheats. */
  readonly isRetried?: boolean;
}

async function cheat({ chainBackend = 'bitcoind', edition, zeroFee = false, isRetried = false }: Terms = {}) {
  const nodes = ['alice', 'bob', 'carol'];
  const mesh = await Mesh.create({ seed: 'unexplained', nodes, isStrict: false, chainBackend, zeroFee });
  onTestFinished(() => mesh.end());
  const busy = new BusyMesh(mesh);
  const { alice, bob, carol } = busy;
  const depths = { reasonableDepth: 6, irrevocableDepth: 20 };
  const channelPolicy = { ...bob.node.options.channelPolicy, ...depths, ...(edition && { edition }) };
  bob.options = { ...bob.options, channelPolicy };
  await restart(busy);
  for (const peer of [alice, carol])
    await mesh.outcome(mesh.openChannel(bob, peer, 1_000_000n, { pushMsat: 500_000_000n }));
  await busy.mine(6);
  await mesh.runFor(70_000);

  const { invoice, paymentHash } = await busy.call(alice, 'holdinvoice', { amountMsat: AMOUNT_MSAT });
  await busy.pay(bob, invoice);
  const preimage = new InvoiceStore(alice.database).get(bytesOf(paymentHash))!.preimage!;
  const copy = copyCommitment(alice.node.channels.get(0)!, alice.node.options.signer, () => preimage);
  await busy.call(alice, 'cancelinvoice', { paymentHash });
  await mesh.runFor(1_000);
  await restart(busy, `DELETE FROM past_htlcs WHERE amount_msat = ${AMOUNT_MSAT}`);
  if (isRetried) {
    await mesh.outcome(alice.stop());
    alice.database.run('DELETE FROM invoices');
    alice.start();
    await mesh.runFor(5_000);
    await busy.pay(carol, (await busy.call(alice, 'holdinvoice', { amountMsat: 50_000_000n, paymentHash })).invoice);
    expect(bob.node.channels.get(0)!.htlcs.size).toBe(1);
  }
  alice.crash();
  return { busy, paymentHash, commitment: copy.commitment, htlcSuccess: copy.htlcTransactions[0]! };
}

async function confirm(busy: BusyMesh, ...transactions: readonly Transaction[]): Promise<void> {
  busy.mesh.chain.mineOnly(transactions);
  for (let count = 0; count < 3; count++) await busy.mine(1);
}

async function outcomeOf(busy: BusyMesh) {
  const { isBalanced, sums } = await busy.call(busy.bob, 'books', {});
  const lostMsat = sums.find(({ kind }) => kind === 'penaltyLoss')?.outMsat ?? 0n;
  const hasAlarm = busy.bob.node.alarms.list().some(({ code }) => code === 'penalty_incomplete');
  const outputs = busy.bob.node.channels.get(0)?.data.outputs ?? [];
  const punished = outputs.filter(({ amountSat, spend }) => amountSat === 90_000n && spend?.by === 'us');
  return { isBalanced, lostMsat, hasAlarm, punished: punished.map(({ kind }) => kind) };
}

const UNCLAIMED = { isBalanced: true, lostMsat: AMOUNT_MSAT, hasAlarm: true, punished: [] };
const PUNISHED = { isBalanced: true, lostMsat: 0n, hasAlarm: false, punished: ['revoked_second_stage'] };

async function auditFailureOf({ mesh, bob }: BusyMesh, channelId: string) {
  const lines = await mesh.outcome(exportOf(bob, channelId));
  return verifyLines(lines.map((text, place) => ({ text, number: place + 1, bytesRead: 0 })).values(), 0).failure;
}

const channelIdOf = async (busy: BusyMesh): Promise<string> =>
  (await busy.call(busy.bob, 'channels', {})).channels[0]!.channelId;

describe('the HTLC transaction that spends an unexplained output', () => {
  it.each(['bitcoind', 'p2p'] as const)('is punished after a restart, with the backend %s', async (chainBackend) => {
    const { busy, commitment, htlcSuccess } = await cheat({ chainBackend });
    const channelId = await channelIdOf(busy);
    await confirm(busy, commitment);
    expect(await outcomeOf(busy)).toEqual(UNCLAIMED);
    await restart(busy);
    expect(await outcomeOf(busy)).toEqual(UNCLAIMED);
    const { script } = commitment.outs[htlcSuccess.ins[0]!.index]!;
    const slots = fake({ outsideCoins: { watchedScripts: () => [] } });
    expect(watchedScripts({ ...busy.bob.node, slots })()?.map(hexOf)).toContain(hexOf(script));
    await confirm(busy, htlcSuccess);
    expect(await outcomeOf(busy)).toEqual(PUNISHED);
    expect(await auditFailureOf(busy, channelId)).toBeUndefined();
    // An audit file may also begin with a checkpoint of this state.
    expectSigned(busy.bob.node.channels.get(0)!.data);
    await busy.mine(20);
    expect(busy.bob.node.channels.get(0)).toBeUndefined();
    expect(await outcomeOf(busy)).toEqual({ ...PUNISHED, punished: [] });
  });

  it('is punished if it confirms with the commitment', async () => {
    const { busy, commitment, htlcSuccess } = await cheat({ zeroFee: true });
    await confirm(busy, commitment, htlcSuccess);
    expect(await outcomeOf(busy)).toEqual(PUNISHED);
  });

  it('is punished long after all other outputs are irrevocably resolved', async () => {
    const { busy, commitment, htlcSuccess } = await cheat();
    await confirm(busy, commitment);
    await busy.mine(30);
    await confirm(busy, htlcSuccess);
    expect(await outcomeOf(busy)).toEqual(PUNISHED);
  });

  it('makes the output claimable if a reorg removes it, and is punished if it confirms again', async () => {
    const { busy, commitment, htlcSuccess } = await cheat();
    await confirm(busy, commitment);
    busy.mesh.chain.mineOnly([htlcSuccess]);
    await busy.mesh.runFor(2_000);
    busy.mesh.chain.reorg(1);
    await restart(busy);
    const { outputs } = busy.bob.node.channels.get(0)!.data;
    expect(outputs.filter(({ amountSat }) => amountSat === 90_000n)).toMatchObject([
      { kind: 'revoked_htlc', state: 'claimable' },
      { kind: 'revoked_second_stage', state: 'unconfirmed' },
    ]);
    await confirm(busy, htlcSuccess);
    expect(await outcomeOf(busy)).toEqual(PUNISHED);
  });

  it('fulfills an upstream HTLC with the same payment hash', async () => {
    const { busy, paymentHash, commitment, htlcSuccess } = await cheat({ isRetried: true });
    busy.mesh.chain.mineOnly([commitment]);
    await confirm(busy, htlcSuccess);
    await busy.mine(6);
    expect(await busy.call(busy.carol, 'payment', { paymentHash })).toMatchObject({ status: 'succeeded' });
    expect(await outcomeOf(busy)).toEqual(PUNISHED);
  });

  it('explains nothing unless its script is that of the output, and has the revocation key', async () => {
    const { busy, commitment, htlcSuccess } = await cheat();
    await confirm(busy, commitment);
    const { data } = busy.bob.node.channels.get(0)!;
    const [output] = unexplainedOutputs(data);
    const kindOf = (witnessScript: Uint8Array, script = p2wsh(witnessScript)) =>
      revealedHtlc(negotiated(data), data.ending!.perCommitmentPoint!, { ...output!, script }, witnessScript, 0)?.kind;
    const own = htlcSuccess.ins[0]!.witness.at(-1)!;
    const withOtherKey = own.map((byte, place) => (place === 3 ? ~byte : byte));
    expect([kindOf(own, output!.script), kindOf(own.subarray(0, -1), output!.script), kindOf(withOtherKey)]).toEqual([
      'revoked_htlc',
      undefined,
      undefined,
    ]);
  });

  it('is not awaited for ever', async () => {
    const { busy, commitment } = await cheat();
    await confirm(busy, commitment);
    await busy.mine(UNEXPLAINED_WATCH_BLOCKS - 5);
    await busy.mesh.everybodySees();
    expect(busy.bob.node.channels.get(0)?.lifecycle).toBe('closing');
    await busy.mine(1);
    expect(busy.bob.node.channels.get(0)).toBeUndefined();
    expect(await outcomeOf(busy)).toMatchObject({ isBalanced: true, lostMsat: AMOUNT_MSAT });
  });

  it('is ignored under the rules of edition 5, as the journals of that edition record', async () => {
    const { busy, paymentHash, commitment, htlcSuccess } = await cheat({ edition: 5, isRetried: true });
    busy.mesh.chain.mineOnly([commitment]);
    await confirm(busy, htlcSuccess);
    expect(await outcomeOf(busy)).toEqual(UNCLAIMED);
    await busy.mine(20);
    expect(busy.bob.node.channels.get(0)).toBeUndefined();
    expect(await busy.call(busy.carol, 'payment', { paymentHash })).toMatchObject({ status: 'failed' });
  });
});
