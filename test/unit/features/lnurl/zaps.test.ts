// @module-tag long
/** Zaps of whole nodes on virtual time, with relays in memory. */
import { createHash } from 'node:crypto';
import { npubEncode } from 'nostr-tools/nip19';
import { verifyEvent } from 'nostr-tools/pure';
import { expect, it, onTestFinished, vi } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { encodePayload } from '../../../../protocols/onion/payload.ts';
import { createOnion } from '../../../../protocols/onion/sphinx.ts';
import { onDamagedRow } from '../../../../src/common/storage/damaged-rows.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { archiveBefore } from '../../../../src/features/history/archiver.ts';
import { MAX_LARGE_REQUESTS } from '../../../../src/features/lnurl/zaps/store.ts';
import { tagOf } from '../../../../src/features/nwc/envelope.ts';
import { render } from '../../../harness/cli/render.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { MemoryRelays, SENDER, TAKES, zapRequestFor } from '../../../harness/lnurl/zaps.ts';

const [A, B] = ['wss://a.test', 'wss://b.test'];
const address = 'bob@shop.test';

async function setUp(numChannels = 1) {
  const mesh = await Mesh.create({ seed: 'zaps', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
  for (let left = numChannels; left > 0; left--) await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  const relays = new MemoryRelays(mesh.clock);
  bob.options = { zapRelays: relays };
  bob.crash();
  await mesh.settle();
  const ask = (zapRequest = zapRequestFor([A, B]), amountMsat = 21_000n) =>
    mesh.outcome(nodeApi(bob.node).zapinvoice({ amountMsat, zapRequest, address }));
  async function pay({ invoice }: { invoice: string }): Promise<void> {
    await mesh.outcome(nodeApi(alice.node).pay({ invoice }));
    await mesh.runFor(1_000);
  }
  const numRows = (): number => bob.database.all('SELECT 1 FROM zaps').length;
  return { mesh, alice, bob, relays, ask, pay, numRows };
}

it('sends the receipt to the first 20 usable relays after the payment, and shows sender and comment', async () => {
  const { mesh, bob, relays, ask, pay, numRows } = await setUp();
  const usable = Array.from({ length: 30 }, (_, n) => `wss://r${n}.test`);
  const request = zapRequestFor(
    ['ws://localhost:4869', 'ftp://files.test', ...usable],
    `thanks\n\u001b[2J${'🎉'.repeat(600)}`,
  );
  const made = await ask(request);
  expect(made.descriptionHash).toBe(createHash('sha256').update(request).digest('hex'));
  expect(made.description).toBe(`Zap from ${npubEncode(SENDER)} to ${address}: thanks [2J${'🎉'.repeat(489)}…`);
  await mesh.runFor(60_000);
  expect(relays.dials).toEqual([]);
  await pay(made);
  expect([relays.dials, numRows()]).toEqual([usable.slice(0, 20), 0]);
  const { event } = relays.offers[0]!;
  const api = nodeApi(bob.node);
  expect([verifyEvent(event), { nostrPubkey: event.pubkey }]).toEqual([true, await api.zapkey({})]);
  expect([tagOf(event, 'description'), tagOf(event, 'bolt11')]).toEqual([request, made.invoice]);
  await ask(zapRequestFor([], 'psst', ['anon']));
  const list = render('invoices', await mesh.outcome(api.invoices({})));
  expect(list).toMatch(/Zap from npub1\w+…\w+: thanks/);
  expect([list.includes('Anonymous zap: psst'), numRows()]).toEqual([true, 0]);
});

it('sends the same receipt after a crash at any step of the payment', async () => {
  const { mesh, alice, bob, relays, ask, numRows } = await setUp();
  for (let effect = 1; effect <= 12; effect++) {
    const { invoice } = await ask();
    bob.crashAfter(effect);
    await mesh.outcome(nodeApi(alice.node).pay({ invoice }));
    await mesh.runFor(1_000);
    bob.crash();
    await mesh.settle();
    await mesh.runFor(1_000);
    const offers = relays.offers.filter(({ event }) => tagOf(event, 'bolt11') === invoice);
    const [urls, ids] = [offers.map(({ url }) => url), offers.map(({ event }) => event.id)];
    expect([new Set(urls), new Set(ids).size, numRows()]).toEqual([new Set([A, B]), 1, 0]);
  }
});

it('waits for a relay that is down, through a restart and the archiving, which keeps sender and comment', async () => {
  const { mesh, bob, relays, ask, pay, numRows } = await setUp();
  relays.mannerOf = (url) => (url === B ? 'down' : TAKES);
  await pay(await ask(zapRequestFor([A, B], 'thanks')));
  bob.crash();
  await mesh.settle();
  const lines: string[] = [];
  const archive = () =>
    mesh.outcome(archiveBefore(bob.node, { append: (_, text) => void lines.push(text) }, mesh.clock.now()));
  await archive();
  expect([relays.offers.map(({ url }) => url), numRows()]).toEqual([[A], 1]);
  relays.mannerOf = () => TAKES;
  await mesh.runFor(400_000);
  expect([relays.offers.map(({ url }) => url), numRows()]).toEqual([[A, B], 0]);
  await archive();
  const archived = lines
    .join('')
    .split('\n')
    .filter((line) => line.includes(`${npubEncode(SENDER)} to ${address}: thanks`));
  expect(archived.map((line) => JSON.parse(line).type)).toEqual(expect.arrayContaining(['entry', 'invoice']));
});

it('sends no receipt if a part of the payment is lost on chain after the preimage is out', async () => {
  const { mesh, alice, bob, relays, ask, numRows } = await setUp(2);
  const totalMsat = 600_000n;
  const made = await ask(undefined, totalMsat);
  const { paymentHash, paymentSecret } = decodeInvoice(made.invoice);
  const cltvExpiry = mesh.chain.height + 100;
  const paymentData = { paymentSecret: paymentSecret!, totalMsat };
  const payload = encodePayload({ amtToForwardMsat: totalMsat / 2n, outgoingCltvValue: cltvExpiry, paymentData });
  const hops = [{ nodeId: bytesOf(bob.nodeId), payload }];
  const channels = alice.node.channels.ofPeer(bob.nodeId);
  // The payer takes the preimage from one channel, and closes the other, in which its part is dust.
  mesh.allowsHardship = true;
  const invoice = () => bob.node.payments.getInvoice(paymentHash);
  for (const [place, { index: channelIndex }] of channels.entries()) {
    const sessionKey = new Uint8Array(32).fill(place + 1);
    const { packet: onionRoutingPacket } = createOnion({ sessionKey, associatedData: paymentHash, hops });
    const add = { reference: 'part', amountMsat: totalMsat / 2n, paymentHash, cltvExpiry, onionRoutingPacket };
    alice.node.dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'addHtlc', ...add } });
  }
  await mesh.until('the preimage is out', () => invoice().status === 'paid');
  mesh.cut(alice, bob);
  await mesh.runFor(5_000);
  alice.node.dispatcher.submit({ to: 'channel', channelIndex: channels[0]!.index, event: { type: 'forceClose' } });
  await mesh.runFor(5_000);
  await mesh.mine(3);
  expect(relays.dials).toEqual([]);
  await mesh.settle();
  await mesh.runFor(120_000);
  expect([invoice().status, invoice().receivedMsat, relays.dials, numRows()]).toEqual(['paid', totalMsat / 2n, [], 0]);
});

it('looks at no more than 100 of the relays that a request names', async () => {
  const { relays, ask, numRows } = await setUp(0);
  const mayReach = vi.spyOn(relays, 'mayReach');
  await ask(zapRequestFor(Array.from({ length: 500 }, (_, n) => `localhost:${n + 1}`).concat(A)));
  expect([mayReach.mock.calls.length, numRows()]).toEqual([100, 0]);
});

it("takes no stored zap for damaged because of a relay's odd URL", async () => {
  const { bob, relays, ask, pay } = await setUp();
  const damaged = vi.fn();
  onDamagedRow(bob.node.options.database, damaged);
  await pay(await ask(zapRequestFor([A, "wss://1.2.3.4.5'/"])));
  expect([damaged.mock.calls, relays.dials]).toEqual([[], [A, "wss://1.2.3.4.5'"]]);
});

it('signs no damaged request', async () => {
  const { bob, relays, ask, pay, numRows } = await setUp();
  const made = await ask(zapRequestFor([A], 'yes'));
  bob.database.run("UPDATE zaps SET request = replace(request, 'yes', 'no')");
  await pay(made);
  expect([relays.dials, numRows()]).toEqual([[], 0]);
});

it('refuses only large requests in a flood of them, and forgets them when they expire', async () => {
  const { mesh, bob, ask, numRows } = await setUp();
  const large = zapRequestFor([A], 'x'.repeat(3_000));
  await ask(large);
  const terms = { amountMsat: 1_000n, expirySeconds: 900, isTemporary: true };
  const { payments, features } = bob.node;
  const add = () =>
    payments.createInvoice(terms, ({ paymentHash }) => features.lnurl.zaps.store.add(paymentHash, large, [A]));
  await mesh.outcome(Promise.all(Array.from({ length: MAX_LARGE_REQUESTS - 1 }, add)));
  await expect(ask(large)).rejects.toMatchObject({ code: 'zap_request_too_large' });
  await ask();
  await mesh.runFor(16 * 60_000);
  expect(numRows()).toBe(0);
});

it('warns as `invoice` does', async () => {
  const { ask } = await setUp(0);
  expect(await ask()).toMatchObject({ unpayable: true, inboundWarning: expect.stringContaining('cannot be paid') });
});

it('sends the receipt of a zap that has bought a channel', async () => {
  const street = await Street.create();
  const { mesh, shop } = street;
  const relays = new MemoryRelays(mesh.clock);
  shop.options = { ...shop.options, zapRelays: relays };
  await mesh.outcome(shop.stop());
  await street.restart(shop);
  await mesh.runFor(2_000);
  const input = { amountMsat: 250_000_000n, zapRequest: zapRequestFor([A]), address };
  const made = await mesh.outcome(street.api.zapinvoice(input));
  expect([made.jit?.alias, await street.pay(made)]).toEqual(['provider', ['succeeded']]);
  await mesh.runFor(1_000);
  expect(relays.offers.map(({ event }) => tagOf(event, 'bolt11'))).toEqual([made.invoice]);
});
