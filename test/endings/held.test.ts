// @module-tag long
import { beforeEach, describe, expect, it } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { isClosed, mine, mineUntil, openBetween, quiet, settled, tell } from '../harness/endings/endings.ts';

const CAPACITY_SAT = 1_000_000n;
const PUSHED_MSAT = 400_000_000n;
const AMOUNT_MSAT = 50_000_000n;
const preimage = new Uint8Array(32).fill(9);
const paymentHash = sha256(preimage);

let mesh: Mesh;
let payer: MeshNode;
let payee: MeshNode;

/** The payee holds a payment, and the channel that brought it is closed by force. */
beforeEach(async () => {
  mesh = await Mesh.create({ seed: 'held', nodes: ['payer', 'payee'] });
  [payer, payee] = [mesh.named('payer'), mesh.named('payee')];
  await openBetween(mesh, payer, payee, CAPACITY_SAT, PUSHED_MSAT);
  const { invoice } = await mesh.outcome(
    payee.node.payments.createInvoice({ amountMsat: AMOUNT_MSAT, hold: { paymentHash, blocks: 30 } }),
  );
  await mesh.outcome(payer.node.payments.pay({ invoice: invoice! }));
  await mesh.until('the payment is held', () => payee.node.payments.getInvoice(paymentHash).status === 'accepted');
  await settled(mesh, payer, payee);
});

const walletSat = ({ node }: MeshNode): bigint => node.wallet.balance().confirmedSat;
const payment = () => payer.node.payments.getPayment(paymentHash);

describe.each(['payer', 'payee'])('a payment that is held while the %s closes the channel by force', (closer) => {
  beforeEach(async () => {
    const [by, peer] = closer === 'payer' ? [payer, payee] : [payee, payer];
    await tell(mesh, by, peer, { type: 'forceClose' });
    await mine(mesh);
    payee.crash();
    payee.start();
    await mesh.everybodySees();
    await quiet(mesh);
    expect(payee.node.payments.getInvoice(paymentHash).status).toBe('accepted');
  });

  it('is claimed on chain with the preimage that its owner gives then', async () => {
    const before = walletSat(payee);
    await mesh.outcome(payee.node.payments.settleInvoice(paymentHash, preimage));
    await mineUntil(mesh, 'the channel is closed', () => isClosed(payer, payee) && isClosed(payee, payer));
    expect(payment()).toMatchObject({ status: 'succeeded', preimage });
    expect(payee.node.payments.getInvoice(paymentHash)).toMatchObject({ status: 'paid', receivedMsat: AMOUNT_MSAT });
    // The fees of the claims are far below the amount that was held.
    const gainedSat = walletSat(payee) - before;
    expect(gainedSat).toBeGreaterThan((PUSHED_MSAT + AMOUNT_MSAT) / 1_000n - 10_000n);
    expect(gainedSat).toBeLessThanOrEqual((PUSHED_MSAT + AMOUNT_MSAT) / 1_000n);
    expect(payee.node.alarms.list()).toEqual([]);
    expect(journalFaults(mesh)).toEqual([]);
  });

  it('goes back to the payer if its owner does nothing, and the preimage is refused from then on', async () => {
    const { cancelHeight } = payee.node.payments.getInvoice(paymentHash).held!;
    await mineUntil(mesh, 'the invoice is canceled', () => {
      const { status } = payee.node.payments.getInvoice(paymentHash);
      expect(status).toBe(mesh.chain.height < cancelHeight ? 'accepted' : 'canceled');
      return status === 'canceled';
    });
    await expect(mesh.outcome(payee.node.payments.settleInvoice(paymentHash, preimage))).rejects.toMatchObject({
      code: 'invoice_not_accepted',
    });
    await mineUntil(mesh, 'the channel is closed', () => isClosed(payer, payee) && isClosed(payee, payer));
    expect(payment().status).toBe('failed');
    expect(payee.node.alarms.list()).toEqual([]);
    expect(journalFaults(mesh)).toEqual([]);
  });
});
