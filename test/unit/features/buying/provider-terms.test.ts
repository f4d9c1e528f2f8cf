/** Providers of other implementations demand tokens, ask no reserve, and accept only short delays. */
// @module-tag long
import { expect, it, vi } from 'vitest';
import { encodeJson } from '../../../../protocols/json.ts';
import { decodeMessage, encodeMessage } from '../../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { renderQuotes } from '../../../../src/features/buying/commands.ts';
import { lie } from '../../../harness/liquidity/cheats.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

it("sends a token to its provider alone, at the owner's address, and shows it nowhere", async () => {
  const street = await Street.create({}, ['rival']);
  const { shop, provider, mesh } = street;
  const [token, address] = ['s3cret', '/memory/provider'];
  await street.configure({ addresses: new Map([[provider.nodeId, address]]) });
  shop.options = { ...shop.options, providerTokens: new Map([[provider.nodeId, token]]) };
  await street.restart(shop);
  await mesh.runFor(2_000);
  const { peers } = shop.node;
  const dial = peers.connect.bind(peers);
  const connect = vi.spyOn(peers, 'connect').mockImplementation((nodeId) => dial(nodeId));
  const send = vi.spyOn(peers, 'send');
  lie(provider, /unrecognized.or.stale.token/i, `${token} is stale`);

  const quotes = await street.quotes();
  expect(quotes).toMatchObject([
    { alias: 'rival' },
    { alias: 'provider', refusal: '[token] is stale', jitRefusal: '[token] is stale' },
  ]);
  expect(connect).toHaveBeenCalledWith(provider.nodeId, address);
  const told = send.mock.calls.flatMap(([to, messages]) =>
    messages
      .map((bytes) => Buffer.from(bytes).toString())
      .filter((text) => text.includes(`"token":"${token}"`))
      .map((text) => [to, /lsps[12]\.\w+/.exec(text)?.[0]]),
  );
  expect(told).toEqual([
    [provider.nodeId, 'lsps2.get_info'],
    [provider.nodeId, 'lsps1.create_order'],
  ]);
  expect(encodeJson([quotes, await street.api.liquidityPurchases({})])).not.toContain(token);
});

it('names a delay that is too short, and takes it from the chosen provider alone, without a reserve', async () => {
  const street = await Street.create();
  const { shop, provider, mesh } = street;
  await street.configure({ providers: [provider.nodeId] });
  provider.options = {
    ...provider.options,
    channelPolicy: { ...provider.node.options.channelPolicy, maxToSelfDelay: 432 },
  };
  await street.restart(provider);
  const askFor = async (delays: ReadonlyMap<string, number>): Promise<void> => {
    const { buying, channelPolicy } = shop.node.options;
    shop.options = { buying: { ...buying!, delays }, channelPolicy: { ...channelPolicy, toSelfDelay: 1_008 } };
    await street.restart(shop);
    await mesh.runFor(2_000);
  };
  await askFor(new Map());
  const reason = /at most 432 blocks.* 1008.*liquidity.provider_delays/;
  expect((await street.invoice(50_000n)).inboundWarning).toMatch(reason);
  const quotes = await street.quotes();
  expect(quotes[0]).not.toHaveProperty('jit');
  expect(renderQuotes({ quotes })).toMatch(reason);

  await askFor(new Map([[provider.nodeId, 432]]));
  expect((await street.quotes())[0]).toHaveProperty('jit');
  const { peers } = provider.node;
  const send = peers.send.bind(peers);
  const withoutReserve = (bytes: Uint8Array): Uint8Array => {
    const message = decodeMessage(bytes);
    return message.type === 'open_channel' ? encodeMessage({ ...message, channelReserveSatoshis: 0n }) : bytes;
  };
  peers.send = (nodeId, messages) => send(nodeId, messages.map(withoutReserve));
  const made = await street.invoice(50_000n);
  expect(await street.pay(made)).toEqual(['succeeded']);
  await street.mine(3);
  expect((await street.api.channels({})).channels).toMatchObject([{ spendableMsat: street.receivedMsat(made) }]);
  await street.giveBalance();
  await askFor(new Map());
  expect([...shop.node.channels.all()].map(({ data }) => data.local.toSelfDelay)).toEqual([432, 1_008]);
  expect(journalFaults(mesh)).toEqual([]);
});
