// @module-tag long
import { expect, it } from 'vitest';
import { complaintsOf } from '../../../../harness/streams/complaints.ts';
import { connected } from '../../../../harness/streams/connected.ts';
import { PeerPair } from '../../../../harness/streams/peer-pair.ts';
import { walletSat } from '../../../../harness/streams/stream-pair.ts';

const TYPES = [
  ['control: stream_payment', 'stream_payment'],
  ['close_stream', 'close_stream'],
] as const;

it.each(TYPES)('%s is no payment while no block has the funding', async (_name, type) => {
  const { pair, payee, heardMsat, offer, send } = await connected('unconfirmed');
  const purse = await pair.fund();
  await offer(purse);
  await send(type, purse, 49_000_000n);
  expect((await pair.shown(payee, purse)).state).toBe('funding');
  expect(heardMsat).toEqual([]);
});

it.each(TYPES)('%s is no payment once a block has the closing', async (_name, type) => {
  const { pair, mesh, payee, heardMsat, offer, send } = await connected('closed');
  const beforeSat = walletSat(payee);
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('stream_payment', purse, 2_000_000n);
  await pair.ask(payee, 'closestream', { channel: purse.channel });
  await mesh.runFor(1_000);
  await mesh.mine(1);
  await send(type, purse, 49_000_000n);
  await mesh.mine(10);
  const { paidMsat } = await pair.shown(payee, purse);
  expect({ heardMsat, paidMsat }, `the wallet gained ${walletSat(payee) - beforeSat} sat`).toEqual({
    heardMsat: [2_000_000n],
    paidMsat: 2_000_000n,
  });
});

it.each([
  ['control: with a total of 0', 0n],
  ['with a total above 0', 19_000_000n],
])('%s, a stranger cannot offer a channel that is about to expire', async (_name, totalMsat) => {
  const { pair, mesh, payee, offer } = await connected('expiring');
  // On regtest the payee wants 60 blocks.
  const purse = await pair.fund(20_000n, 4);
  await mesh.mine(1);
  await offer(purse, totalMsat);
  await mesh.mine(1);
  const { streams } = await pair.ask(payee, 'streams', { all: true });
  expect({ states: streams.map(({ state }) => state), alarms: complaintsOf(mesh) }).toEqual({ states: [], alarms: [] });
});

it.each(TYPES)('%s is no payment while the closing waits for a block', async (_name, type) => {
  const { pair, mesh, payee, heardMsat, offer, send } = await connected('closing');
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('stream_payment', purse, 2_000_000n);
  await pair.ask(payee, 'closestream', { channel: purse.channel });
  await send(type, purse, 49_000_000n);
  expect(heardMsat).toEqual([2_000_000n]);
  expect(await pair.shown(payee, purse)).toMatchObject({ paidMsat: 2_000_000n });
});

it('close_stream is a payment while the channel is open', async () => {
  const { pair, mesh, payee, heardMsat, offer, send } = await connected('last payment');
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('close_stream', purse, 9_000_000n);
  expect(heardMsat).toEqual([9_000_000n]);
  expect(await pair.shown(payee, purse)).toMatchObject({ state: 'closing', paidMsat: 9_000_000n });
});

it('a node that lacks the latest blocks takes a payment only once it has them', async () => {
  const pair = await PeerPair.create('old chain');
  let isOld = false;
  Object.assign(pair.payee.node.options, { isChainOld: () => isOld });
  await pair.open();
  isOld = true;
  const paid = pair.begin(pair.payer, 'paystream', pair.payment(5_000n));
  await pair.mesh.runFor(1_000);
  expect(pair.heard).toEqual([]);
  isOld = false;
  await pair.mesh.mine(1);
  expect(await pair.mesh.outcome(paid)).toMatchObject({ totalMsat: 5_000n });
  expect(pair.heard).toMatchObject([{ amountMsat: 5_000n }]);
});

it('an offer with a total is refused until the funding is deep enough', async () => {
  const { pair, mesh, payee, offer } = await connected('shallow', { confirmations: 3 });
  const purse = await pair.fund();
  for (let depth = 0; depth < 3; depth++) {
    await offer(purse, 49_000_000n);
    expect(payee.node.streams.all()).toEqual([]);
    await mesh.mine(1);
  }
  await offer(purse, 49_000_000n);
  expect(await pair.shown(payee, purse)).toMatchObject({ state: 'open', paidMsat: 49_000_000n });
});

it('neither a peer nor a paywall can pass the longest life of a channel by a total', async () => {
  const { pair, mesh, payee, offer } = await connected('long');
  const purse = await pair.fund(20_000n, 200);
  Object.assign(payee.node.streams.steps.margins, { mostBlocks: 100 });
  await mesh.mine(1);
  await offer(purse, 1_000n);
  await expect(pair.offer(purse, 1_000n, true)).rejects.toThrow('at most 100 blocks');
  expect(payee.node.streams.all()).toEqual([]);
});

it.each([
  ['that the node does not know', false],
  ['that is closing', true],
])('a late total of a channel %s is in no sum and no shared closing until a block has it', async (_name, isKnown) => {
  const { pair, mesh, payee, heardMsat, offer } = await connected('late');
  const [purse, other] = [await pair.fund(), await pair.open(9_000_000n, undefined, 100)];
  if (isKnown) await offer(purse);
  await mesh.mine(55);
  await pair.ask(payee, 'closestream', { channel: other.channel });
  await offer(purse, 19_000_000n);
  await offer(purse, 20_000_000n);
  const [late, timely] = [await pair.shown(payee, purse), await pair.shown(payee, other)];
  expect(late).toMatchObject({ state: 'closing', paidMsat: 0n, closingTxid: expect.any(String) as string });
  expect(late.closingTxid).not.toBe(timely.closingTxid);
  expect((await pair.ask(payee, 'overview', {})).streams).toMatchObject({ earnedMsat: 9_000_000n });
  await mesh.mine(1);
  expect(await pair.shown(payee, purse)).toMatchObject({ paidMsat: 19_000_000n });
  expect({ heardMsat, alarms: complaintsOf(mesh) }).toEqual({ heardMsat: [], alarms: [] });
});

it.each([
  ['does not know the channel', 'before', 40],
  ['does not know the channel, whose closing is due', 'before', 10],
  ['knows a lower total, and sells nothing more', 'after', 25],
  ['knows a lower total, and closes with it', 'after', 10],
])('a payee with an old copy that %s takes all that was paid', async (_name, copied, leftBlocks) => {
  const pair = await PeerPair.create('old copy', { mostBlocks: 80 });
  const { mesh, payer, payee } = pair;
  const before = payee.copyDatabase();
  const { expiryHeight } = await pair.open();
  await pair.pay(3_000_000n);
  const after = payee.copyDatabase();
  await pair.pay(27_000_000n);
  payee.crash();
  payee.database = copied === 'before' ? before : after;
  await mesh.mine(expiryHeight - leftBlocks - payer.node.height);
  await pair.resume(payee);
  await pair.ask(payee, 'closestream', { channel: pair.channel });
  await mesh.runFor(1_000);
  await mesh.mine(1);
  expect(await pair.totals()).toEqual([30_000_000n, 30_000_000n]);
  expect(await pair.shown(payer)).toMatchObject({ returnedSat: 20_000n });
});

it('a payment is none while a reorg has removed the funding', async () => {
  const { pair, mesh, payee, heardMsat, offer, send } = await connected('reorg');
  const purse = await pair.fund();
  await mesh.mine(1);
  await offer(purse);
  await send('stream_payment', purse, 2_000_000n);
  await mesh.reorg(1);
  await mesh.everybodySees();
  for (const type of ['stream_payment', 'close_stream'] as const) await send(type, purse, 49_000_000n);
  await offer(purse, 49_000_000n);
  expect(heardMsat).toEqual([2_000_000n]);
  expect(await pair.shown(payee, purse)).toMatchObject({ state: 'funding', paidMsat: 2_000_000n });
});
