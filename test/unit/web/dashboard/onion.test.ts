/** Compares what the mesh view shows of a payment with the HTLCs on the wire, whose onions each node's key peels. */
// @module-tag long
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { unblind } from '../../../../protocols/onion/blinding.ts';
import { peelOnion } from '../../../../protocols/onion/sphinx.ts';
import { decode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream } from '../../../../protocols/wire/tlv.ts';
import { outputJson } from '../../../../src/api/output-json.ts';
import type { Token } from '../../../../src/api/tokens/token.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { contract } from '../../../../src/features/all/contract.ts';
import { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import type { Output } from '../../../../src/web/dashboard/api/types.ts';
import { satText } from '../../../../src/web/dashboard/lib/text.ts';
import { recordsOf, type Layer } from '../../../../src/web/dashboard/views/mesh/onion-words.ts';
import { drawnRoute, type DrawnRoute } from '../../../../src/web/dashboard/views/mesh/route.ts';
import { linkedMesh } from '../../../harness/mesh/blinded.ts';
import { apiOf } from '../../../harness/offers/offer-mesh.ts';

type Payment = Output<'payment'>;

let mesh: Mesh;
/** A journal has only the digest of an onion. */
const given = vi.spyOn(LiveChannel.prototype, 'send');
afterAll(() => given.mockRestore());
const api = (name: string) => apiOf(mesh, mesh.named(name));
const idOf = (name: string): string => mesh.named(name).nodeId;
const nameOf = (id: string): string => mesh.nodes.find(({ nodeId }) => nodeId === id)?.name ?? id;

/** Alice's shortest route to Carol leads over Bob, who has nothing in that channel. Erin hides behind Carol. */
beforeAll(async () => {
  mesh = await linkedMesh('onions', [
    ['alice', 'bob'],
    ['carol', 'bob', { pushMsat: 0n }],
    ['carol', 'erin', { announce: false }],
    ['dave', 'carol'],
    ['bob', 'dave'],
    ['alice', 'frank'],
    ['frank', 'dave'],
  ]);
});

async function ended(payer: string, { paymentHash }: { readonly paymentHash: string }): Promise<Payment> {
  await mesh.runFor(5_000);
  return outputJson(contract.payment.output, await api(payer).payment({ paymentHash })) as Payment;
}

async function pay(payer: string, payee: string, amountMsat: bigint, blind = false): Promise<Payment> {
  const { invoice } = await api(payee).invoice({ amountMsat, blind });
  return ended(payer, await api(payer).pay({ invoice }));
}

const layersOf = async (payer: string, { paymentHash }: Payment, attempt: number): Promise<Layer[]> =>
  (outputJson(contract.onion.output, await api(payer).onion({ paymentHash, attempt })) as Output<'onion'>).layers;

/** Returns each `update_add_htlc` of a payment that a node has received. */
const receivedBy = ({ node }: MeshNode, { paymentHash }: Payment) =>
  given.mock.calls.flatMap(([event], call) =>
    event.type === 'message' &&
    event.message.type === 'update_add_htlc' &&
    hexOf(event.message.paymentHash) === paymentHash &&
    [...node.channels.all()].includes(given.mock.contexts[call] as LiveChannel)
      ? [event.message]
      : [],
  );

const numberOf = (bytes: Uint8Array): bigint => BigInt(`0x0${hexOf(bytes)}`);
const NAMES: Record<string, string> = {
  10: 'encrypted_recipient_data',
  12: 'current_path_key',
  16: 'payment_metadata',
  5482373484: 'keysend_preimage',
};

/** Reads every record by the table of BOLT 4, without the product's codec for payloads. */
const textsOf = (payload: Uint8Array): string[] =>
  decode(rawTlvStream, payload).flatMap(({ type, value }) => {
    if (type === 2n) return `amt_to_forward ${satText(numberOf(value))}`;
    if (type === 4n) return `outgoing_cltv_value block ${numberOf(value)}`;
    if (type === 6n) return `short_channel_id ${formatScid(numberOf(value))}`;
    if (type === 8n) return ['payment_secret 32 bytes', `total_msat ${satText(numberOf(value.slice(32)))}`];
    if (type === 18n) return `total_amount_msat ${satText(numberOf(value))}`;
    return `${NAMES[String(type)] ?? type} ${value.length} bytes`;
  });

/** Tries every node's key on each layer. Exactly one must open it. */
function peeled(
  packet: Uint8Array | undefined,
  hash: Uint8Array,
  pathKey?: Uint8Array,
): { node: MeshNode; packet: Uint8Array; payload: Uint8Array }[] {
  if (packet === undefined) return [];
  const opened = mesh.nodes.flatMap((node) => {
    const ecdh = (point: Uint8Array): Uint8Array => node.node.options.signer.node.ecdh(point);
    try {
      return [{ node, ecdh, ...peelOnion(packet, hash, pathKey ? unblind(pathKey, ecdh).onionEcdh : ecdh) }];
    } catch {
      return [];
    }
  });
  expect(opened).toHaveLength(1);
  const { node, ecdh, payload, next } = opened[0]!;
  const record = (wanted: bigint) => decode(rawTlvStream, payload).find(({ type }) => type === wanted)?.value;
  const key = pathKey ?? record(12n);
  const keys = key && unblind(key, ecdh);
  return [{ node, packet, payload }, ...peeled(next, hash, keys?.nextPathKey(keys.decrypt(record(10n)!)!))];
}

/** Checks the layers and the arrows of each attempt, and returns who could open its layers. */
async function checked(payer: string, payment: Payment): Promise<string[]> {
  const readers: string[] = [];
  for (const [number, { route }] of payment.attempts.entries()) {
    const sent = receivedBy(mesh.named(nameOf(route.hops[0]!.nodeId)), payment).find(
      ({ amountMsat }) => String(amountMsat) === route.totalMsat,
    )!;
    const real = peeled(sent.onionRoutingPacket, sent.paymentHash, sent.pathKey);
    const layers = await layersOf(payer, payment, number);
    const shown = layers.map((layer) =>
      recordsOf(layer, layer === layers.at(-1))
        .map(({ name, value }) => `${name} ${value}`)
        .sort(),
    );
    expect(shown).toEqual(real.map(({ payload }) => textsOf(payload).sort()));
    expect(layers.map(({ sizeBytes }) => sizeBytes)).toEqual(real.map(({ payload }) => 1 + payload.length + 32));

    const { legs } = drawnRoute(payment.attempts, idOf(payer), number);
    for (const [index, { to, look, lines }] of legs.slice(0, route.hops.length).entries()) {
      const { node, packet } = real[index]!;
      const htlc = receivedBy(node, payment).find((each) => hexOf(each.onionRoutingPacket) === hexOf(packet));
      expect(to).toBe(node.nodeId);
      expect(look === 'beyond' ? undefined : lines.map(({ text }) => text)).toEqual(
        htlc && [satText(htlc.amountMsat), `until block ${htlc.cltvExpiry}`],
      );
    }
    readers.push(real.map(({ node }) => node.name).join(' '));
  }
  return readers;
}

const notesAt = ({ notes }: DrawnRoute, name: string) => notes.get(idOf(name))?.map(({ text }) => text);

it('shows an attempt that failed, where and why, and the one that arrived', async () => {
  const payment = await pay('alice', 'carol', 25_000_000n);
  expect(await checked('alice', payment)).toEqual(['bob carol', expect.stringMatching(/ dave carol$/)]);
  const all = drawnRoute(payment.attempts, idOf('alice'));
  expect(notesAt(all, 'bob')?.slice(-2)).toEqual(['attempt 1 failed here', 'temporary_channel_failure']);
  expect(all.legs.filter(({ isFault }) => isFault)).toMatchObject([{ from: idOf('bob'), to: idOf('carol') }]);
  expect(notesAt(all, 'dave')).toEqual([`fee ${satText(mesh.named('dave').node.payments.earnedSince(0))}`]);
  const { legs } = drawnRoute(payment.attempts, idOf('alice'), 1, 1);
  expect(legs).toMatchObject([{ look: 'unseen', lines: [] }, { look: 'carried' }, { look: 'carried' }]);
});

it('shows the layers of a blinded path, and names no node behind its first', async () => {
  const payment = await pay('alice', 'erin', 40_000_000n, true);
  expect((await checked('alice', payment)).at(-1)).toMatch(/dave carol erin/);
  const route = drawnRoute(payment.attempts, idOf('alice'));
  expect(route.legs.at(-1)).toMatchObject({ to: 'hidden payee', shortChannelId: undefined });
  expect(JSON.stringify([route, await layersOf('alice', payment, 0)])).not.toContain(idOf('erin'));
});

it('shows a blinded path that begins at the payer', async () => {
  expect(await checked('carol', await pay('carol', 'erin', 1_000_000n, true))).toEqual([
    expect.stringMatching(/^erin/),
  ]);
});

it('blames no single node for a failure in a blinded path', async () => {
  const { invoice, paymentHash } = await api('erin').invoice({ amountMsat: 1_000_000n, blind: true });
  await api('erin').cancelinvoice({ paymentHash });
  const { attempts } = await ended('alice', await api('alice').pay({ invoice }));
  // The invoice has a second blinded path, which begins at Bob.
  const atCarol = attempts.findIndex(({ failure }) => failure?.nodeId === idOf('carol'));
  const route = drawnRoute(attempts, idOf('alice'), atCarol);
  expect(notesAt(route, 'carol')).toEqual([
    expect.stringMatching(/failed here or further on$/),
    'invalid_onion_blinding',
  ]);
  expect(route.legs.some(({ isFault }) => isFault)).toBe(false);
});

it("keeps a keysend's preimage to itself, and the onion from a token that did not pay", async () => {
  const payment = await ended(
    'alice',
    await api('alice').keysend({ nodeId: idOf('dave'), amountMsat: 1_000n, records: ['65537=c0ffee'] }),
  );
  const { paymentHash, preimage } = payment;
  expect(await checked('alice', payment)).toHaveLength(1);
  expect(JSON.stringify(await layersOf('alice', payment, 0))).not.toContain(preimage!);
  const other = { id: 7, name: 'other', can: ['pay'] } as unknown as Token;
  await expect(api('alice').onion({ paymentHash, attempt: 0 }, other)).rejects.toMatchObject({
    code: 'payment_unknown',
  });
  await expect(api('alice').onion({ paymentHash, attempt: 1 })).rejects.toThrow(
    'expected an attempt from 0 to 0, got 1',
  );
});

it('shows each part, and adds up those that share a channel', async () => {
  const payment = await pay('alice', 'dave', 600_000_000n);
  expect(new Set(await checked('alice', payment))).toEqual(new Set(['bob dave', 'frank dave']));
  const part = payment.attempts[0]!;
  expect(drawnRoute([part, part], idOf('alice')).legs[0]?.lines[0]?.text).toBe(
    `${satText(2n * BigInt(part.route.totalMsat))} in 2 parts`,
  );
});

it('blames no node and no channel for a failure that was garbled', () => {
  const [attempt] = contract.payment.example.output.attempts;
  const failure = { ...attempt!.failure!, code: 'unreadable_failure' };
  for (const [failedHop, words] of [
    [0, 'failed here or further on'],
    [undefined, 'failed at an unknown node'],
  ] as const) {
    const { legs, notes } = drawnRoute([{ ...attempt!, failure, failedHop }], 'payer');
    expect([...notes.values()].flat().map(({ text }) => text)).toContain(words);
    expect(legs.some(({ isFault }) => isFault)).toBe(false);
  }
});
