// @module-tag long
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import type { PayablePath } from '../../../../../protocols/onion/blinded-path.ts';
import { blindPath } from '../../../../../protocols/onion/blinding.ts';
import { encodePayload } from '../../../../../protocols/onion/payload.ts';
import { encodeRecipientData, type RecipientData } from '../../../../../protocols/onion/recipient-data.ts';
import { journalFaults } from '../../../../../src/devnet/testing/simulated/invariants.ts';
import type { Mesh } from '../../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import type { InvoiceRequest } from '../../../../../src/lightning/payments/receiving/invoice-maker.ts';
import {
  channelOf,
  hopsOver,
  idOf,
  linkedMesh,
  offerByHand,
  type HandMadeHtlc,
} from '../../../../harness/mesh/blinded.ts';

const AMOUNT = 10_000_000n;
const MASKED = 'hop 0: invalid_onion_blinding';
const MALFORMED = 'malformed c018';

let mesh: Mesh;
let alice: MeshNode, bob: MeshNode, carol: MeshNode, dave: MeshNode;

beforeAll(async () => {
  mesh = await linkedMesh('hops', [
    ['alice', 'bob'],
    ['bob', 'carol'],
    ['carol', 'dave', { announce: false }],
  ]);
  [alice, bob, carol, dave] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode];
});

afterEach(async () => {
  vi.restoreAllMocks();
  await mesh.settle();
  expect([mesh.isAtRest, mesh.problems]).toEqual([true, []]);
});

const height = (): number => alice.node.feed.height;

async function ended(outcome: () => string | undefined): Promise<string | undefined> {
  await mesh.until('the HTLC has ended', () => outcome() !== undefined);
  return outcome();
}
const send = (htlc: HandMadeHtlc, from = alice, to = bob) => ended(offerByHand(mesh, from, to, htlc));

/** Returns the HTLC that pays so much of a total over a path. */
function over({ path, payInfo }: PayablePath, paymentHash: Uint8Array, partMsat = AMOUNT, totalAmountMsat = AMOUNT) {
  return {
    hops: hopsOver(path, { amtToForwardMsat: partMsat, outgoingCltvValue: height(), totalAmountMsat }),
    paymentHash,
    amountMsat: partMsat + payInfo.feeBaseMsat + (partMsat * BigInt(payInfo.feeProportionalMillionths)) / 1_000_000n,
    cltvExpiry: height() + payInfo.cltvExpiryDelta,
  };
}

/** Dave's invoice has a short path that begins at Carol, and a long one that begins at Bob. */
async function invoice(terms: InvoiceRequest = {}) {
  const made = await mesh.outcome(dave.node.payments.createInvoice({ amountMsat: AMOUNT, blind: true, ...terms }));
  const [short, long] = decodeInvoice(made.invoice ?? '').blindedPaths as [PayablePath, PayablePath];
  const { paymentHash } = made;
  return {
    short,
    long,
    paymentHash,
    htlc: over(long, paymentHash),
    now: () => dave.node.payments.getInvoice(paymentHash),
  };
}

const forwardsOf = (node: MeshNode, paymentHash: Uint8Array) =>
  node.node.payments
    .listForwards({ limit: 1_000 })
    .forwards.filter((forward) => Buffer.from(forward.paymentHash).equals(paymentHash));

describe('an invoice with blinded paths', () => {
  it('is paid over two forwarders, which keep all that the payee does not get', async () => {
    const { htlc, paymentHash, now } = await invoice();
    expect(await send(htlc)).toBe('fulfilled');
    await mesh.settle();
    const fees = [bob, carol].flatMap((node) => forwardsOf(node, paymentHash)).map(({ feeMsat }) => feeMsat);
    const { status, receivedMsat = 0n } = now();
    expect([status, fees.length]).toEqual(['paid', 2]);
    expect(receivedMsat + fees[0]! + fees[1]!).toBe(htlc.amountMsat);
    expect(receivedMsat).toBeGreaterThanOrEqual(AMOUNT);
  });

  it('is paid in two parts, one of them through a dummy hop', async () => {
    const { short, long, paymentHash, now } = await invoice();
    const first = offerByHand(mesh, alice, bob, over(long, paymentHash, AMOUNT - 3_000_000n));
    await mesh.until('a part is held', () => now().status === 'accepted');
    expect(await send(over(short, paymentHash, 3_000_000n), bob, carol)).toBe('fulfilled');
    expect(await ended(first)).toBe('fulfilled');
  });

  it('fails an incomplete payment with the same message as any other failure', async () => {
    const { long, paymentHash } = await invoice();
    expect(await send(over(long, paymentHash, AMOUNT / 2n))).toBe(MASKED);
  });

  it('is refused outside its paths just as an unknown hash is', async () => {
    const { paymentHash, now } = await invoice();
    const final = { amtToForwardMsat: AMOUNT, outgoingCltvValue: height() + 100 };
    const paymentData = { paymentSecret: paymentHash, totalMsat: AMOUNT };
    const own = blindPath(
      [{ nodeId: idOf(dave), data: encodeRecipientData({ pathId: paymentHash }) }],
      sha256(paymentHash),
    );
    const onions = [
      [{ nodeId: idOf(dave), payload: encodePayload(final) }],
      [{ nodeId: idOf(dave), payload: encodePayload({ paymentData, ...final }) }],
      hopsOver(own, { totalAmountMsat: AMOUNT, ...final }),
    ];
    for (const hops of onions) {
      for (const hash of [paymentHash, sha256(paymentHash)]) {
        const htlc = { hops, paymentHash: hash, amountMsat: AMOUNT, cltvExpiry: final.outgoingCltvValue };
        expect(await send(htlc, carol, dave)).toBe('hop 0: incorrect_or_unknown_payment_details');
      }
    }
    expect(now().status).toBe('open');
  });

  it('does not give its payee away to a keysend with its preimage', async () => {
    const { htlc, paymentHash, now } = await invoice();
    expect(await send(htlc)).toBe('fulfilled');
    await mesh.settle();
    const paid = now();
    const keysendTwice = async (from: MeshNode, to: MeshNode) => {
      const final = { amtToForwardMsat: 5_000n, outgoingCltvValue: height() + 100, keysendPreimage: paid.preimage! };
      const hops = [{ nodeId: idOf(to), payload: encodePayload(final) }];
      const keysend = { hops, paymentHash, amountMsat: 5_000n, cltvExpiry: final.outgoingCltvValue };
      return [await send(keysend, from, to), await send(keysend, from, to)];
    };
    const once = ['fulfilled', 'hop 0: incorrect_or_unknown_payment_details'];
    expect([await keysendTwice(bob, carol), await keysendTwice(carol, dave)]).toEqual([once, once]);
    expect(now()).toEqual(paid);
    const keysends = dave.node.payments.listInvoices({ limit: 100 }).invoices.filter((each) => !each.invoice);
    expect(keysends).toMatchObject([{ status: 'paid', receivedMsat: 5_000n }]);
  });

  it("is refused over another invoice's path, and over its own path cut short", async () => {
    const [one, other] = [await invoice(), await invoice()];
    expect(await send(over(other.long, one.paymentHash))).toBe(MASKED);
    const cut = { ...one.short, path: { ...one.short.path, hops: one.short.path.hops.slice(0, 2) } };
    expect(await send(over(cut, one.paymentHash), bob, carol)).toBe(MASKED);
  });

  it('takes the text that its maker writes, and is not made if that fails', async () => {
    const { payments } = dave.node;
    let paths: readonly PayablePath[] = [];
    const write: InvoiceRequest['write'] = (terms) => ((paths = terms.paths), `written ${terms.expirySeconds}`);
    const made = await mesh.outcome(payments.createInvoice({ amountMsat: AMOUNT, expirySeconds: 99, write }));
    expect(await send(over(paths[1]!, made.paymentHash))).toBe('fulfilled');
    expect(payments.getInvoice(made.paymentHash)).toMatchObject({
      invoice: 'written 99',
      status: 'paid',
      isHidden: true,
    });
    const { total } = payments.listInvoices({ limit: 0 });
    const failing = payments.createInvoice({ write: () => decodeInvoice('no invoice').currency });
    await expect(mesh.outcome(failing)).rejects.toThrow();
    expect(payments.listInvoices({ limit: 0 }).total).toBe(total);
  });
});

describe('a node in a blinded path', () => {
  const paymentRelay = { cltvExpiryDelta: 40, feeProportionalMillionths: 1_003, feeBaseMsat: 1_001n };

  /** Returns an HTLC over a path that the test has made, from Bob over Carol to Dave, who knows nothing of it. */
  function through(ofBob: RecipientData, ofCarol: RecipientData = {}, amountMsat = AMOUNT): HandMadeHtlc {
    const hops = [
      { node: bob, data: { nextNodeId: idOf(carol), paymentRelay, ...ofBob } },
      { node: carol, data: { nextNodeId: idOf(dave), paymentRelay, ...ofCarol } },
      { node: dave, data: { pathId: new Uint8Array(32) } },
    ].map(({ node, data }) => ({ nodeId: idOf(node), data: encodeRecipientData(data) }));
    const final = { amtToForwardMsat: 1n, outgoingCltvValue: height(), totalAmountMsat: 1n };
    const path = blindPath(hops, mesh.random.bytes(32));
    return { hops: hopsOver(path, final), paymentHash: mesh.random.bytes(32), amountMsat, cltvExpiry: height() + 200 };
  }
  const isPassedOn = (node: MeshNode, { paymentHash }: HandMadeHtlc): boolean =>
    forwardsOf(node, paymentHash).some(({ outgoingHtlcId }) => outgoingHtlcId !== undefined);

  it('finds the next node by its id', async () => {
    const htlc = through({});
    expect([await send(htlc), isPassedOn(bob, htlc), isPassedOn(carol, htlc)]).toEqual([MASKED, true, true]);
  });

  it("takes its channel's fee rounded either way", async () => {
    // At this amount the path's formula leaves Bob a millisatoshi less than that of BOLT 7.
    const htlc = through({}, {}, 1_001n + 998n);
    expect(await send(htlc)).toBe(MASKED);
    expect(forwardsOf(bob, htlc.paymentHash)).toMatchObject([
      { outgoingMsat: 998n, outgoingHtlcId: expect.anything() },
    ]);
  });

  const faults: [string, () => object][] = [
    [
      'an expiry above its limit',
      () => ({ paymentConstraints: { maxCltvExpiry: height() + 159, htlcMinimumMsat: 1n } }),
    ],
    ['an amount below its limit', () => ({ paymentConstraints: { maxCltvExpiry: 1e6, htlcMinimumMsat: AMOUNT + 1n } })],
    ['an odd feature', () => ({ allowedFeatures: Uint8Array.of(2) })],
    ['both a channel and a node', () => ({ shortChannelId: channelOf(bob, carol).data.shortChannelId })],
    ['neither a channel nor a node', () => ({ nextNodeId: undefined })],
    [
      'a node that is no peer',
      () => ({ nextNodeId: blindPath([{ nodeId: idOf(bob), data: idOf(bob) }], sha256(idOf(bob))).firstPathKey }),
    ],
    ['no fee at all', () => ({ paymentRelay: undefined })],
    ["less than the channel's fee", () => ({ paymentRelay: { ...paymentRelay, feeBaseMsat: 990n } })],
    ['a fee above the amount', () => ({ paymentRelay: { ...paymentRelay, feeBaseMsat: 2n * AMOUNT } })],
    ['too few blocks', () => ({ paymentRelay: { ...paymentRelay, cltvExpiryDelta: 33 } })],
    ['more blocks than there are', () => ({ paymentRelay: { ...paymentRelay, cltvExpiryDelta: 65_535 } })],
  ];
  it.each(faults)('refuses %s, in the same words at both places', async (_, fault) => {
    const [atBob, atCarol] = [through(fault()), through({}, fault())];
    expect([await send(atBob), await send(atCarol)]).toEqual([MASKED, MASKED]);
    expect([isPassedOn(bob, atBob), isPassedOn(bob, atCarol), isPassedOn(carol, atCarol)]).toEqual([
      false,
      true,
      false,
    ]);
    expect(forwardsOf(bob, atCarol.paymentHash)).toMatchObject([{ failureCode: 'invalid_onion_blinding' }]);
  });

  it('sends no path key to a peer that does not know it', async () => {
    vi.spyOn(bob.node.peers, 'features').mockReturnValue(Uint8Array.of(1));
    const htlc = through({});
    expect([await send(htlc), isPassedOn(bob, htlc)]).toEqual([MASKED, false]);
  });

  it('answers an HTLC with a path key as malformed, also where the onion is an ordinary one', async () => {
    const payload = encodePayload({ amtToForwardMsat: 1n, outgoingCltvValue: 1 });
    const htlc = { ...through({}), hops: [{ nodeId: idOf(bob), payload }], pathKey: idOf(carol) };
    expect(await send(htlc)).toBe(MALFORMED);
  });

  it('fails after delays that differ by more than its links explain', async () => {
    const took: number[] = [];
    for (let count = 0; count < 8; count++) {
      const startMs = mesh.clock.now();
      await send(through({ allowedFeatures: Uint8Array.of(1) }));
      took.push(mesh.clock.now() - startMs);
    }
    expect(Math.max(...took) - Math.min(...took)).toBeGreaterThan(300);
  });

  it.each(['killed', 'unable to write'])('still masks a failure when it is %s during the delay', async (fate) => {
    const htlc = through({});
    const outcome = offerByHand(mesh, alice, bob, htlc);
    await mesh.until('Bob knows', () => forwardsOf(bob, htlc.paymentHash)[0]?.state === 'failing');
    expect(outcome()).toBeUndefined();
    if (fate === 'killed') bob.crash();
    else bob.failCommit(1, 'storage_constraint');
    bob.start();
    expect(await ended(outcome)).toBe(MASKED);
  });

  it('forwards an onion once, also after the first HTLC with it has expired', async () => {
    const paymentConstraints = { maxCltvExpiry: height() + 1_000, htlcMinimumMsat: 1n };
    const htlc = { ...through({ paymentConstraints }), sessionKey: mesh.random.bytes(32), cltvExpiry: height() + 54 };
    expect([await send(htlc), isPassedOn(bob, htlc)]).toEqual([MASKED, true]);
    await mesh.settle();
    await mesh.mine(56);
    expect(await send({ ...htlc, cltvExpiry: height() + 200 })).toBe(MASKED);
    expect(forwardsOf(bob, htlc.paymentHash)).toHaveLength(1);
  });
});

describe('an HTLC in a blinded path', () => {
  it('is retransmitted with its path key by a node that was killed', async () => {
    const { htlc } = await invoice();
    let isLost = false;
    bob.loses = (type, to) => (isLost ||= type === 'update_add_htlc') && to === carol.nodeId;
    const outcome = offerByHand(mesh, alice, bob, htlc);
    await mesh.until('Bob has signed it', () => isLost);
    bob.crash();
    bob.loses = () => false;
    bob.start();
    expect(await ended(outcome)).toBe('fulfilled');
  });

  it.each([
    ['settleInvoice', 'fulfilled'],
    ['cancelInvoice', MASKED],
  ] as const)('is held while the whole path restarts, until %s', async (decide, expected) => {
    const { htlc, paymentHash, now } = await invoice({ hold: {} });
    const outcome = offerByHand(mesh, alice, bob, htlc);
    await mesh.until('Dave holds it', () => now().status === 'accepted');
    for (const node of [bob, carol, dave]) node.crash();
    mesh.mend();
    await mesh.runFor(10_000);
    const before = mesh.story().length;
    await mesh.outcome(dave.node.payments[decide](paymentHash));
    expect(await ended(outcome)).toBe(expected);
    const failures =
      mesh
        .story()
        .slice(before)
        .match(/\w+ sends update_fail\w+/g) ?? [];
    const inside = ['dave', 'carol'].map((name) => `${name} sends update_fail_malformed_htlc`);
    expect(failures).toEqual(expected === MASKED ? [...inside, 'bob sends update_fail_htlc'] : []);
  });

  it('leaves journals that an auditor can replay', () => {
    expect(journalFaults(mesh)).toEqual([]);
  });
});
