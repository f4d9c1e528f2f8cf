/** Doing what the message of a failed payment advises makes the payment succeed, or brings another cause to light. */
// @module-tag long
import { expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { maxOf, toMsat } from '../../protocols/units.ts';
import { scaled, Seeded } from '../../src/devnet/testing/seeded.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { MESH_POLICY, type MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { PaymentError } from '../../src/lightning/payments/errors.ts';
import { nodeApi } from '../../src/node/node-api.ts';
import { askedCases } from '../harness/effort.ts';
import {
  causesIn,
  COMMON_CAUSES,
  confirm,
  followAdvice,
  rest,
  setDustLimit,
  type Wish,
} from '../harness/mesh/advice.ts';

const NAMES = ['alice', 'bob', 'carol', 'dave', 'erin'];
/** These meshes reach all of `COMMON_CAUSES`. With `RUNNEL_CASES=100`, the seeds are 0 to 99. */
const MESHES = askedCases ?? 0;
const SEEDS = MESHES > 0 ? Array.from({ length: MESHES }, (_, seed) => seed) : [9, 16, 19, 21, 28, 31];
const PAYMENTS_PER_MESH = 10;
/** A payment that still fails after this much advice has met as many different causes. */
const MAX_STEPS = 6;

async function randomMesh(random: Seeded, seed: number): Promise<Mesh> {
  const policies = new Map(
    NAMES.map((name) => [
      name,
      {
        ...(random.chance(20) && { htlcMinimumMsat: BigInt(scaled(random, 1_000, 300_000)) }),
        ...(random.chance(30) && { maxHtlcValueInFlightPpm: BigInt(random.between(100_000, 500_000)) }),
        ...(random.chance(25) && { maxAcceptedHtlcs: 1 }),
      },
    ]),
  );
  const policyOf = (name: string) => policies.get(name) ?? {};
  const mesh = await Mesh.create({
    seed: `advice ${seed}`,
    nodes: NAMES,
    policyOf,
    coinSat: 100_000_000n,
    isStrict: false,
  });
  const publicPercent = random.pick([0, 70, 100, 100]);
  const order = random.shuffled(mesh.nodes);
  const line = order.slice(1, random.between(4, 5)).map((node, index) => [order[index], node]);
  const more = Array.from({ length: random.below(4) }, () => random.shuffled(mesh.nodes));
  for (const ends of [...line, ...more]) {
    const [a, b] = random.shuffled(ends.slice(0, 2)) as [MeshNode, MeshNode];
    const amountSat = BigInt(scaled(random, 40_000, 600_000));
    // With the last share, the opener keeps little more than its reserve and the commitment fee.
    const keptSat = maxOf(amountSat / 100n, 1_000n) + 1_800n;
    const pushMsat = random.pick([
      ...[0n, 300n, 500n, 500n, 850n].map((share) => amountSat * share),
      toMsat(amountSat - keptSat),
    ]);
    await mesh.outcome(mesh.openChannel(a, b, amountSat, { pushMsat, announce: random.chance(publicPercent) }));
  }
  await confirm(mesh);
  for (const { node } of mesh.nodes.filter(({ node }) => [...node.channels.all()].length > 0)) {
    const feeBaseMsat = BigInt(scaled(random, 1, 20_000));
    const policy = { feeProportionalMillionths: scaled(random, 10, 20_000), cltvExpiryDelta: random.between(34, 300) };
    await mesh.outcome(nodeApi(node).setpolicy({ feeBaseMsat, ...policy }));
  }
  await rest(mesh);
  return mesh;
}

/** Draws a payment, and the troubles that it meets. */
async function randomWish(mesh: Mesh, random: Seeded): Promise<Wish> {
  const [payer, payee, other] = random.shuffled(mesh.nodes) as [MeshNode, MeshNode, MeshNode];
  const peersOf = ({ node }: MeshNode) => mesh.nodes.filter(({ nodeId }) => node.channels.ofPeer(nodeId).length > 0);
  const amountMsat = BigInt(random.chance(25) ? scaled(random, 100, 400_000) : scaled(random, 3e6, 300e6));
  const held: (() => Promise<unknown>)[] = [];
  const isDusty = amountMsat < 354_000n && random.chance(30);
  if (isDusty) await setDustLimit(mesh, payer, (amountMsat * 3n) / 2n);
  for (const peer of isDusty || random.chance(25) ? peersOf(payer) : []) {
    const paymentHash = await mesh.outcome(mesh.pay(payer, peer, amountMsat, {}));
    held.push(() => peer.node.payments.cancelInvoice(paymentHash));
    await mesh.runFor(61_000);
  }
  if (random.chance(10))
    await mesh.outcome(mesh.openChannel(payer, random.pick([payee, other]), 400_000n, { announce: false }));
  const cutOff = random.pick([payer, payee, other]);
  if (random.chance(30)) {
    for (const peer of peersOf(cutOff)) if (random.chance(70)) mesh.cut(cutOff, peer);
    // After half an hour, gossip knows of the outage.
    await mesh.runFor(random.pick([60_000, 30 * 60_000]));
  }
  return {
    mesh,
    payer,
    payee,
    amountMsat,
    isKeysend: random.chance(30),
    ...(random.chance(30) && { maxFeeMsat: BigInt(random.below(3_000)) }),
    ...(random.chance(20) && { maxCltvExpiryDelta: random.between(10, 200) }),
    ...(random.chance(30) && { maxParts: 1 }),
    ...(random.chance(8) && { budgetMsat: amountMsat + BigInt(random.between(-90, 3_000)) }),
    async endHeld() {
      mesh.links.heal();
      for (const cancel of held.splice(0)) await mesh.outcome(cancel());
      await rest(mesh);
    },
  };
}

let tokens = 0;

/** Returns the message that `runnel pay` or `runnel keysend` would print, or undefined if the payment succeeds. */
async function attempt(wish: Wish): Promise<string | undefined> {
  const { mesh, payer, payee, isKeysend, budgetMsat, ...terms } = wish;
  const { payments, tokens: store } = payer.node;
  const budget = budgetMsat === undefined ? undefined : ({ amountMsat: budgetMsat, per: 'day' } as const);
  const tokenId =
    budget && store.create({ name: `app${tokens++}`, can: ['pay'], budget, expiresAtMs: undefined }).token.id;
  const begin = async () => {
    if (isKeysend) return payments.keysend({ nodeId: payee.nodeId, ...terms }, tokenId);
    const { invoice = '' } = await payee.node.payments.createInvoice({ amountMsat: terms.amountMsat });
    return payments.pay({ invoice, ...terms }, tokenId);
  };
  try {
    const { paymentHash } = await mesh.outcome(begin());
    await mesh.until('the payment ends', () => payments.getPayment(paymentHash).status !== 'inFlight');
    await mesh.runFor(1_000);
    return (await mesh.outcome(nodeApi(payer.node).payment({ paymentHash: hexOf(paymentHash) }))).failure?.message;
  } catch (error) {
    if (error instanceof PaymentError) return error.message;
    throw error;
  }
}

/** Makes random payments in one mesh, and returns the causes of each message that was followed. */
async function followAllAdvice(seed: number): Promise<string[][]> {
  const random = new Seeded(`advice ${seed}`);
  const mesh = await randomMesh(random, seed);
  const followed: string[][] = [];
  try {
    for (let count = 0; count < PAYMENTS_PER_MESH; count++) {
      const wish = await randomWish(mesh, random);
      let message = await attempt(wish);
      for (let step = 0; message !== undefined && step < MAX_STEPS; step++) {
        const causes = causesIn(message);
        followed.push(causes);
        // The first alternative has the figure. The others add channels, after which fewer payments fail.
        await followAdvice(wish, message, (alternatives) => (random.chance(80) ? 0 : alternatives - 1));
        const next = await attempt(wish);
        expect.soft(next && causesIn(next), `mesh ${seed}: ${message}\nwas followed by\n${next}\n`).not.toEqual(causes);
        message = next;
      }
      await wish.endHeld();
      const { payer } = wish;
      if (payer.options.channelPolicy !== undefined)
        await setDustLimit(mesh, payer, MESH_POLICY.maxDustHtlcExposureMsat);
      if ([...payer.node.channels.all()].some(({ lifecycle }) => lifecycle === 'confirming')) await confirm(mesh);
    }
  } finally {
    mesh.end();
  }
  return followed;
}

it('the advice for a failed payment makes it succeed, or changes the cause', async () => {
  const followed: string[][] = [];
  for (const seed of SEEDS) followed.push(...(await followAllAdvice(seed)));
  const reached = new Set(followed.flat().map((cause) => cause.split(':')[0]));
  if (MESHES > 0) process.stdout.write(`${followed.length} messages named ${reached.size} causes\n`);
  expect(COMMON_CAUSES.filter((cause) => !reached.has(cause))).toEqual([]);
});
