// @module-tag long
import { beforeAll, describe, expect, it } from 'vitest';
import { journalFaults } from '../../../../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import { isThorough } from '../../../../harness/effort.ts';
import { linkedMesh } from '../../../../harness/mesh/blinded.ts';

/** The payer chooses between the paths of Carol and Dave, so the one that it takes is killed. */
const VICTIMS = ['alice', 'bob', 'carol or dave', 'erin'];
/** A node is killed at every so many of its effects. A thorough run kills it at each. */
const STEP = isThorough ? 1 : 6;

let mesh: Mesh;

/** Alice pays Erin, who is behind Carol and behind Dave. Both have a channel with Bob. */
beforeAll(async () => {
  mesh = await linkedMesh('kills', [
    ['alice', 'bob'],
    ['bob', 'carol'],
    ['bob', 'dave'],
    ['carol', 'erin', { announce: false }],
    ['dave', 'erin', { announce: false, pushMsat: 600_000_000n }],
  ]);
});

const balanceOf = ({ node }: MeshNode): bigint =>
  [...node.channels.all()].reduce((sum, { data }) => sum + data.toLocalMsat, 0n);

/** Pays a blinded invoice, lets all come to rest, and checks that each node has what its books say. */
async function pay(amountMsat: bigint, isCancelled: boolean, befall: () => void = () => {}) {
  const [alice, erin] = [mesh.named('alice'), mesh.named('erin')];
  const before = mesh.nodes.map(balanceOf);
  const { invoice = '', paymentHash } = await mesh.outcome(
    erin.node.payments.createInvoice({ amountMsat, blind: true }),
  );
  if (isCancelled) await mesh.outcome(erin.node.payments.cancelInvoice(paymentHash));
  await mesh.outcome(alice.node.payments.pay({ invoice }));
  befall();
  await mesh.runFor(3_000);
  await mesh.settle();
  expect([mesh.isAtRest, mesh.problems]).toEqual([true, []]);

  const payment = alice.node.payments.getPayment(paymentHash);
  const { status, receivedMsat = 0n } = erin.node.payments.getInvoice(paymentHash);
  const isPaid = status === 'paid';
  expect(payment.status).toBe(isPaid ? 'succeeded' : 'failed');
  expect(receivedMsat).toBeGreaterThanOrEqual(isPaid ? amountMsat : 0n);
  const earned = mesh.nodes.slice(1, -1).map(({ node }) =>
    node.payments
      .listForwards({ limit: 100, status: 'settled' })
      .forwards.filter((forward) => Buffer.from(forward.paymentHash).equals(paymentHash))
      .reduce((sum, { feeMsat }) => sum + feeMsat, 0n),
  );
  const gains = mesh.nodes.map((node, index) => balanceOf(node) - before[index]!);
  expect(gains).toEqual([isPaid ? -amountMsat - payment.feeMsat : 0n, ...earned, receivedMsat]);
  return payment;
}

describe('a blinded payment between whole nodes', () => {
  describe.each([
    ['that can succeed', false],
    ['that the payee refuses', true],
  ])('%s', (_, isCancelled) => {
    // Refused payments are slow to simulate, so a default run kills only Bob, who is in each of their attempts.
    it.each(isCancelled && STEP > 1 ? ['bob'] : VICTIMS)(
      'loses no millisatoshi wherever %s is killed',
      async (name) => {
        const victims = name.split(' or ').map((each) => mesh.named(each));
        const crashes = (): number => victims.reduce((sum, { mishaps }) => sum + mishaps.crashes, 0);
        const before = crashes();
        const statuses = new Set<string>();
        for (let effects = 1; effects <= 12; effects += STEP) {
          const befall = (): void => victims.forEach((node) => node.crashAfter(effects));
          statuses.add((await pay(1_234_567n, isCancelled, befall)).status);
        }
        expect([crashes() > before, statuses.has('succeeded')]).toEqual([true, !isCancelled]);
      },
    );
  });

  if (isThorough)
    it('leaves journals that an auditor can replay', () => {
      expect(journalFaults(mesh)).toEqual([]);
    });
});

it('a blinded payment that no channel of the payee carries alone comes over two', async () => {
  mesh = await linkedMesh('parts', [
    ['alice', 'bob', { pushMsat: 0n }],
    ['bob', 'carol'],
    ['bob', 'dave'],
    ['carol', 'erin', { announce: false }],
    ['dave', 'erin'],
  ]);
  const { status, attempts } = await pay(700_000_001n, false);
  const paths = attempts
    .filter((attempt) => attempt.status === 'succeeded')
    .map(({ route }) => route.blindedPath?.index);
  expect([status, new Set(paths).size > 1]).toEqual(['succeeded', true]);
});

it('a blinded HTLC that the chain gives back is failed as any other', async () => {
  mesh = await linkedMesh('chain', [
    ['alice', 'bob'],
    ['bob', 'carol'],
  ]);
  const [alice, carol] = [mesh.named('alice'), mesh.named('carol')];
  const terms = { amountMsat: 50_000_000n, blind: true, hold: { blocks: 1 } };
  const { invoice = '', paymentHash } = await mesh.outcome(carol.node.payments.createInvoice(terms));
  await mesh.outcome(alice.node.payments.pay({ invoice }));
  await mesh.until('Carol holds it', () => carol.node.payments.getInvoice(paymentHash).status === 'accepted');
  carol.crash();
  const payment = () => alice.node.payments.getPayment(paymentHash);
  for (let blocks = 0; blocks < 60 && payment().status === 'inFlight'; blocks++) {
    await mesh.mine(1);
    await mesh.runFor(2_000);
  }
  expect(payment()).toMatchObject({ status: 'failed', attempts: [{ failure: { code: 'invalid_onion_blinding' } }] });
  const { forwards } = mesh.named('bob').node.payments.listForwards({ limit: 9 });
  expect(forwards).toMatchObject([{ failureCode: 'permanent_channel_failure' }]);
});

it('an invoice that no peer can hide says so, and is paid', async () => {
  mesh = await linkedMesh('alone', [['alice', 'erin']]);
  const { paymentHash, status } = await pay(1_000_000n, false);
  expect([status, mesh.named('erin').node.payments.getInvoice(paymentHash).isHidden]).toEqual(['succeeded', false]);
});
