/** What an app learns about its connection: the Lightning address and the extensions. */
import { expect, it } from 'vitest';
import type { Token } from '../../../../src/api/tokens/token.ts';
import { tagOf } from '../../../../src/features/nwc/envelope.ts';
import { defaultAddress, lightningAddress } from '../../../../src/features/nwc/lud16.ts';
import { fake } from '../../../harness/chain/fakes.ts';
import { albyApp, connected, rawApp } from '../../../harness/nwc/apps.ts';

it.each([
  ['https://example.com', 'alice@example.com'],
  [`http://${'a'.repeat(56)}.onion`, `alice@${'a'.repeat(56)}.onion`],
  ['https://example.com:8443', undefined],
  ['https://203.0.113.5', undefined],
  ['https://[2001:db8::1]', undefined],
  ['http://localhost', undefined],
  ['https://umbrel.local', undefined],
  [undefined, undefined],
])('takes the default address from the URL %s', (url, address) => {
  const token = fake<Token>({ can: ['invoice'] });
  expect(defaultAddress({ url, names: ['alice', 'tips'] }, token)).toBe(address);
  expect(defaultAddress({ url, names: [] }, token)).toBeUndefined();
});

it.each(['alice', 'alice@example.com:8443', 'a&b@example.com', '₿alice@example.com'])(
  'refuses the address %s',
  (text) => {
    expect(lightningAddress.safeParse(text).error?.message).toContain('such as alice@example.com');
  },
);

it("gives Alby's client the named address, or else the one in the node's settings", async () => {
  const { host, alice, relay, uri: older, restart } = await connected({});
  const seenBy = async (uri: string) => {
    const app = albyApp(uri);
    return [app.lud16, (await app.getInfo()).lud16];
  };
  const named = await alice.createnwc({ relays: [relay.url], lightningAddress: ' Tips+nostr@Shop.example ' });
  expect(await seenBy(older)).toEqual([undefined, undefined]);

  const node = host.simulated('alice');
  node.options = { ...node.options, publicPort: { url: 'https://example.com', names: ['alice', 'tips'] } };
  await restart();
  const usual = await alice.createnwc({ relays: [relay.url] });
  const payer = await alice.createnwc({ relays: [relay.url], can: ['pay'], budgetSat: 1n });
  expect(await seenBy(older)).toEqual([undefined, 'alice@example.com']);
  expect(await seenBy(named.uri)).toEqual(['tips+nostr@shop.example', 'tips+nostr@shop.example']);
  expect(await seenBy(usual.uri)).toEqual(['alice@example.com', 'alice@example.com']);
  expect(await seenBy(payer.uri)).toEqual([undefined, undefined]);
  expect((await alice.nwcs()).connections.map((each) => each.lightningAddress)).toEqual([
    'alice@example.com',
    'tips+nostr@shop.example',
    'alice@example.com',
    undefined,
  ]);
});

it('names the extensions that the permissions allow, in the info event and in get_info', async () => {
  const { alice, relay } = await connected({});
  for (const [limits, extensions] of [
    [{ can: ['read'] }, '02 05 06'],
    [{ can: ['invoice'] }, '02 03 05 06'],
    [{ can: ['pay'], budgetSat: 1n }, '02 04 05 06'],
    [{ budgetSat: 1n }, '02 03 04 05 06'],
  ] satisfies [Parameters<typeof alice.createnwc>[0], string][]) {
    const { uri, walletPubkey } = await alice.createnwc({ ...limits, relays: [relay.url] });
    const info = relay.events.find(({ kind, pubkey }) => kind === 13_194 && pubkey === walletPubkey)!;
    expect(tagOf(info, 'extensions')).toBe(extensions);
    expect((await rawApp(uri, relay).call('get_info')).result.extensions).toEqual(extensions.split(' '));
  }
});

it("drops a keysend's records where they would exceed the 4,096 characters of NWC-06", async () => {
  const { alice, bob, app } = await connected({ can: ['read'] });
  const metadataOf = async (length: number): Promise<unknown> => {
    const records = Array.from({ length }, (_, index) => `${65_537 + 2 * index}=`);
    const { paymentHash } = await bob.keysend({ nodeId: alice.nodeId, amountMsat: 1_000n, records });
    const { result } = await app.call('lookup_invoice', { payment_hash: paymentHash });
    expect(result.state).toBe('settled');
    return result.metadata;
  };
  expect(await metadataOf(1)).toEqual({ tlv_records: [{ type: 65_537, value: '' }] });
  expect(await metadataOf(165)).toBeUndefined();
});
