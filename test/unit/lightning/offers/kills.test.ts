// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { meshOf } from '../../../harness/messages/message-mesh.ts';
import { apiOf, balanceOf, killedDuring, paid } from '../../../harness/offers/offer-mesh.ts';

let mesh: Mesh;
let payer: MeshNode;
let payee: MeshNode;
const terms = { amountMsat: 1_000_001n, description: 'coffee' };

beforeAll(async () => {
  mesh = await meshOf('ab', 'kills');
  [payer, payee] = [mesh.named('a'), mesh.named('b')];
});

/** Runs a flow once for each of its steps, with a kill at that step. Each run must move the amount exactly once. */
async function atEachStep(flow: (boundary: number) => Promise<boolean>): Promise<void> {
  let boundary = 0;
  for (let wasKilled = true; wasKilled;) {
    const before = [payer, payee].map(balanceOf);
    wasKilled = await flow(++boundary);
    // A request that has outlived the kill is still repeated, and has its answer by now.
    await mesh.runFor(12_000);
    await mesh.settle();
    const moved = [before[0]! - balanceOf(payer), balanceOf(payee) - before[1]!];
    expect({ boundary, moved }).toEqual({ boundary, moved: [terms.amountMsat, terms.amountMsat] });
  }
  expect(boundary).toBeGreaterThan(6);
  expect(faultsOf(mesh)).toEqual([]);
}

describe.each(['a', 'b'])('with a kill of node %s at each step', (name) => {
  it('an offer is paid once by a client that repeats its call', async () => {
    const { offer, offerId } = await apiOf(mesh, payee).offer(terms);
    await atEachStep(async (boundary) => {
      const input = { invoice: offer, idempotencyKey: `${name} ${boundary}` };
      const wasKilled = await killedDuring(mesh, mesh.named(name), boundary, () => nodeApi(payer.node).pay(input));
      expect(await paid(mesh, payer, input)).toMatchObject({ status: 'succeeded' });
      const sums = { uses: boundary, receivedMsat: BigInt(boundary) * terms.amountMsat };
      expect((await apiOf(mesh, payee).offers({ offerId })).offers).toMatchObject([sums]);
      return wasKilled;
    });
  });

  it('a payout is paid once to a payee who asks again', async () => {
    await atEachStep(async (boundary) => {
      const { request = '', payoutId } = await apiOf(mesh, payer).payout(terms);
      const send = () => nodeApi(payee.node).sendinvoice({ request });
      const wasKilled = await killedDuring(mesh, mesh.named(name), boundary, send);
      await mesh.runFor(6_000);
      const { paymentHash } = await mesh.outcome(send());
      await mesh.settle();
      expect((await apiOf(mesh, payer).payouts({ payoutId })).payouts).toMatchObject([{ status: 'paid', paymentHash }]);
      return wasKilled;
    });
  });
});
