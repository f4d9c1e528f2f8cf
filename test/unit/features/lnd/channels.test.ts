// @module-tag long
import { randomBytes } from 'node:crypto';
import { Transaction } from 'bitcoinjs-lib';
import {
  ChannelCloseSummary_ClosureType as ClosureType,
  ChannelEventUpdate_UpdateType as UpdateType,
  CommitmentType,
  Initiator,
  Lightning,
  PeerEvent_EventType,
  ResolutionOutcome,
  ResolutionType,
} from 'lightning/generated/lightning_pb.js';
import { WalletKit, WitnessType } from 'lightning/generated/walletkit_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, displayHash, hexOf, txidOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { method } = Lightning;
const start = () =>
  startMesh({
    nodes: [
      'alice',
      'bob',
      'carol',
      { name: 'dave', channel: { zeroFee: true } },
      { name: 'hub', provider: { capitalSat: 5_000_000n } },
      { name: 'shop', empty: true, peers: ['hub'], liquidity: { maxPriceSat: 20_000n } },
    ],
    channels: [
      { from: 'alice', to: 'bob', capacitySat: 1_000_000n, pushMsat: 300_000_000n },
      { from: 'dave', to: 'bob', capacitySat: 1_000_000n },
      { from: 'hub', to: 'bob', capacitySat: 1_000_000n, contributionSat: 400_000n },
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
let carol: LndClient;
beforeAll(async () => {
  mesh = await start();
  [alice, carol] = [new LndClient(mesh.alice.lnd), new LndClient(mesh.carol.lnd)];
});
afterAll(() => mesh.stop());

const channelsOf = async (name: string) =>
  (await new LndClient(mesh.node(name).lnd).call(method.listChannels)).channels;
const pointOf = (text: string) => ({
  fundingTxid: { case: 'fundingTxidStr' as const, value: text.slice(0, 64) },
  outputIndex: Number(text.slice(65)),
});
const toCarol = () => ({ nodePubkey: bytesOf(mesh.carol.nodeId), localFundingAmount: 500_000n });
const withCarol = async () => (await alice.call(method.listChannels, { peer: bytesOf(mesh.carol.nodeId) })).channels;

/** Subscribes to alice's channel events, and returns a function that reads the types of the next ones. */
async function channelEvents() {
  const events = alice.stream(method.subscribeChannelEvents);
  await alice.call(method.listPeers);
  return async (count: number): Promise<string[]> => {
    const types: string[] = [];
    while (types.length < count) types.push(UpdateType[(await events.next()).type]!);
    return types;
  };
}

/** Checks lnd's figures of a node's first channel against the commitment that the node has really built. */
async function expectTrueFigures(name: string): Promise<void> {
  const [listed] = await channelsOf(name);
  const { commitments } = await mesh.node(name).channel({ channel: listed!.channelPoint });
  const amountOf = (kind: string) => commitments!.local.outputs.find((output) => output.kind === kind)?.amountSat;
  expect(listed).toMatchObject({
    localBalance: amountOf('to_local'),
    remoteBalance: amountOf('to_remote'),
    commitFee: commitments!.local.feeSat,
  });
}

test('ListChannels shows both ends alike, and takes the fee and the anchors off the balance of the opener', async () => {
  const { shortChannelId, fundingOutpoint, limits } = await mesh.alice.channel({ channel: 'bob' });
  const [ours] = (await alice.call(method.listChannels, { peerAliasLookup: true })).channels;
  expect(ours).toMatchObject({
    active: true,
    initiator: true,
    peerAlias: 'bob',
    chanId: parseScid(shortChannelId!),
    channelPoint: fundingOutpoint,
    localBalance: 700_000n - ours!.commitFee - 660n,
    remoteBalance: 300_000n,
    pushAmountSat: 300_000n,
    commitWeight: 1_116n,
    commitmentType: CommitmentType.ANCHORS,
    localConstraints: { csvDelay: limits.remote!.toSelfDelay, chanReserveSat: limits.remote!.channelReserveSat },
  });
  expect((await channelsOf('bob')).find(({ chanId }) => chanId === ours!.chanId)).toMatchObject({
    initiator: false,
    localBalance: 300_000n,
    remoteBalance: ours!.localBalance,
    pushAmountSat: 300_000n,
    localConstraints: ours!.remoteConstraints,
  });
  for (const filter of [{ inactiveOnly: true }, { privateOnly: true }, { peer: bytesOf(mesh.carol.nodeId) }])
    expect((await alice.call(method.listChannels, filter)).channels).toEqual([]);
});

test('HTLCs in flight and dust are counted as in the commitment, also of a zero-fee channel', async () => {
  for (const name of ['alice', 'dave']) {
    const hashes: string[] = [];
    for (const amountMsat of [5_000_123n, 100_456n]) {
      const paymentHash = hexOf(randomBytes(32));
      hashes.push(paymentHash);
      const { invoice = '' } = await mesh.bob.holdinvoice({ amountMsat, paymentHash });
      void mesh.node(name).pay({ invoice });
      await expect
        .poll(async () => (await channelsOf(name))[0]!.pendingHtlcs.filter((htlc) => htlc.lockedIn))
        .toHaveLength(hashes.length);
      await expectTrueFigures(name);
    }
    const client = new LndClient(mesh.node(name).lnd);
    const [channel] = await channelsOf(name);
    expect(channel!.unsettledBalance).toBe(5_100n);
    expect(await client.call(method.channelBalance)).toMatchObject({
      balance: channel!.localBalance,
      unsettledRemoteBalance: { msat: 5_100_579n },
      unsettledLocalBalance: { msat: 0n },
    });
    const closing = client.call(method.closeChannel, { channelPoint: pointOf(channel!.channelPoint) });
    await expect(closing).rejects.toThrow('cannot coop close channel with active htlcs (number of active htlcs: 2)');
    for (const paymentHash of hashes) await mesh.bob.cancelinvoice({ paymentHash });
  }
  expect((await channelsOf('dave'))[0]).toMatchObject({ feePerKw: 0n, commitmentType: 0 });
});

test('a dual-funded channel has no pushed amount, and a zero-conf channel goes by its alias until it confirms', async () => {
  await expectTrueFigures('hub');
  expect((await channelsOf('hub'))[0]).toMatchObject({ capacity: 1_000_000n, pushAmountSat: 0n });
  const { invoice = '' } = await mesh.shop.invoice({ amountMsat: 100_000_000n });
  await mesh.bob.pay({ invoice });
  const [fresh] = await channelsOf('shop');
  expect(fresh).toMatchObject({ active: true, zeroConf: true, zeroConfConfirmedScid: 0n, aliasScids: [fresh!.chanId] });
  const { invoices } = await new LndClient(mesh.shop.lnd).call(method.listInvoices);
  expect(invoices).toMatchObject([{ htlcs: [{ chanId: fresh!.chanId }] }]);
  await mesh.mine(6);
  const [confirmed] = await channelsOf('shop');
  expect(confirmed).toMatchObject({ zeroConfConfirmedScid: confirmed!.chanId, aliasScids: [fresh!.chanId] });
});

test('the totals count only fulfilled HTLCs and survive a restart, and the uptime leaves out time offline', async () => {
  await Promise.all([1, 2, 3].map(() => mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 1_000_500n })));
  await mesh.bob.keysend({ nodeId: mesh.alice.nodeId, amountMsat: 700_000n });
  await mesh.kill('alice');
  await mesh.restart('alice');
  await mesh.wait(100_000);
  await mesh.cut('alice', 'bob');
  await mesh.wait(1_000_000);
  const [channel] = await channelsOf('alice');
  expect(channel).toMatchObject({ active: false, totalSatoshisSent: 3_001n, totalSatoshisReceived: 700n });
  expect([channel!.uptime > 0n, channel!.lifetime - channel!.uptime > 800n]).toEqual([true, true]);
  await mesh.mend('alice', 'bob');
  await mesh.settle();
  expect((await alice.call(method.listPeers)).peers).toMatchObject([{ satSent: 3_001n, satRecv: 700n }]);
});

test('ChannelBalance tells a token that may not read only what it may spend', async () => {
  const { macaroon } = await mesh.alice.createmacaroon({ can: ['pay'], budgetSat: 1_234n });
  expect(await alice.with(macaroon).call(method.channelBalance)).toMatchObject({
    balance: 1_234n,
    localBalance: { msat: 1_234_000n },
    remoteBalance: { msat: 0n },
  });
  await expect(alice.with(macaroon).call(method.listChannels)).rejects.toThrow('permission denied');
});

test('a client connects with a uri from GetInfo, and only a permanent peer is dialled again', async () => {
  const [pubkey, host] = (await carol.call(method.getInfo)).uris[0]!.split('@');
  const events = alice.stream(method.subscribePeerEvents);
  await expect(alice.call(method.openChannelSync, toCarol())).rejects.toThrow(`peer ${pubkey} is not online`);
  await alice.call(method.connectPeer, { addr: { pubkey, host } });
  await expect(alice.call(method.connectPeer, { addr: { pubkey, host } })).rejects.toThrow('already connected to peer');
  const isCarol = ({ pubKey }: { pubKey: string }): boolean => pubKey === pubkey;
  expect((await alice.call(method.listPeers)).peers.find(isCarol)).toMatchObject({ address: host, inbound: false });
  await carol.call(method.disconnectPeer, { pubKey: mesh.alice.nodeId });
  expect([(await events.next()).type, (await events.next()).type]).toEqual([
    PeerEvent_EventType.PEER_ONLINE,
    PeerEvent_EventType.PEER_OFFLINE,
  ]);
  await mesh.wait(60_000);
  await expect(alice.call(method.disconnectPeer, { pubKey: pubkey })).rejects.toThrow('is not connected');
  await expect(alice.call(method.disconnectPeer, { pubKey: 'bob' })).rejects.toThrow('unable to parse pubkey');
  await alice.call(method.connectPeer, { addr: { pubkey, host }, perm: true });
  await carol.call(method.disconnectPeer, { pubKey: mesh.alice.nodeId });
  await mesh.wait(60_000);
  expect((await alice.call(method.listPeers)).peers.some(isCarol)).toBe(true);
});

test.each([
  ['min_htlc_msat', { minHtlcMsat: 5_000n }],
  ['remote_csv_delay', { remoteCsvDelay: 7 }],
  ['commitment_type', { commitmentType: CommitmentType.SIMPLE_TAPROOT }],
  ['scid_alias', { scidAlias: true, commitmentType: CommitmentType.ANCHORS }],
  ['max_local_csv', { maxLocalCsv: 200 }],
  ['fee_rate', { useFeeRate: true, feeRate: 2n ** 40n }],
  ['min_confs', { minConfs: 3_000 }],
  ['memo', { memo: 'for carol' }],
])('an open with a %s that cannot be honoured is refused before anything is spent', async (field, terms) => {
  await expect(alice.call(method.openChannelSync, { ...toCarol(), ...terms })).rejects.toThrow(`the field ${field}:`);
  expect((await alice.call(method.pendingChannels)).pendingOpenChannels).toEqual([]);
});

test('a channel is opened, spliced and closed, and the streams and lists follow it', async () => {
  const next = await channelEvents();
  const fees = { useBaseFee: true, baseFee: 7n, useFeeRate: true, feeRate: 42n };
  const opening = alice.stream(method.openChannel, { ...toCarol(), pushSat: 1_000n, minHtlcMsat: 1n, ...fees });
  const { update } = await opening.next();
  const { fundingOutpoint = '', policies } = await mesh.alice.channel({ channel: mesh.carol.nodeId });
  expect(update).toMatchObject({ case: 'chanPending', value: { txid: txidOf(fundingOutpoint.slice(0, 64)) } });
  expect(policies.local).toMatchObject({ feeBaseMsat: 7n, feeProportionalMillionths: 42 });
  expect((await carol.call(method.pendingChannels)).pendingOpenChannels).toMatchObject([
    { confirmationsUntilActive: 3, channel: { channelPoint: fundingOutpoint, initiator: Initiator.REMOTE } },
  ]);
  expect((await carol.call(method.channelBalance)).pendingOpenLocalBalance?.sat).toBe(1_000n);
  await mesh.mine(6);
  expect(await opening.all()).toMatchObject([{ update: { case: 'chanOpen' } }]);
  expect(await next(3)).toEqual(['PENDING_OPEN_CHANNEL', 'OPEN_CHANNEL', 'ACTIVE_CHANNEL']);

  const { txid } = await mesh.alice.spliceIn({ channel: fundingOutpoint, amountSat: 100_000n });
  expect(await withCarol()).toMatchObject([{ channelPoint: fundingOutpoint, capacity: 500_000n, active: true }]);
  await mesh.mine(8);
  expect(await next(3)).toEqual(['INACTIVE_CHANNEL', 'OPEN_CHANNEL', 'ACTIVE_CHANNEL']);
  const [{ channelPoint = '', ...spliced } = {}] = await withCarol();
  expect([channelPoint.slice(0, 64), spliced]).toMatchObject([txid, { capacity: 600_000n, pushAmountSat: 1_000n }]);

  const closing = alice.stream(method.closeChannel, { channelPoint: pointOf(channelPoint), noWait: true });
  expect((await closing.next()).update.case).toBe('closeInstant');
  const pending = (await closing.next()).update;
  const closingTxid = pending.case === 'closePending' ? displayHash(pending.value.txid) : '';
  const [waiting] = (await alice.call(method.pendingChannels, { includeRawTx: true })).waitingCloseChannels;
  expect([waiting!.closingTxid, Transaction.fromHex(waiting!.closingTxHex).getId()]).toEqual([
    closingTxid,
    closingTxid,
  ]);
  expect(await withCarol()).toEqual([]);
  await mesh.mine(1);
  expect(await closing.all()).toMatchObject([
    { update: { value: { success: true, remoteCloseOutput: { amountSat: 1_000n } } } },
  ]);
  expect(await next(3)).toEqual(['INACTIVE_CHANNEL', 'CLOSED_CHANNEL', 'FULLY_RESOLVED_CHANNEL']);
  const closed = { channelPoint, closingTxHash: closingTxid, settledBalance: 1_000n, closeInitiator: Initiator.REMOTE };
  expect((await carol.call(method.closedChannels)).channels).toMatchObject([closed]);
  expect((await carol.call(method.closedChannels, { breach: true })).channels).toEqual([]);
  expect(await carol.call(method.pendingChannels)).toMatchObject({
    totalLimboBalance: 0n,
    pendingForceClosingChannels: [],
  });
});

test('only a force close works while the peer is offline, and it is pending until its output is swept', async () => {
  const [{ channelPoint: point = '', localBalance = 0n, csvDelay = 0 } = {}] = await channelsOf('alice');
  const channelPoint = pointOf(point);
  const next = await channelEvents();
  await mesh.shutDown('bob');
  await expect(alice.call(method.closeChannel, { channelPoint })).rejects.toThrow('while peer is offline');
  const closing = alice.stream(method.closeChannel, { channelPoint, force: true });
  expect((await closing.next()).update.case).toBe('closePending');
  expect((await alice.call(method.pendingChannels)).waitingCloseChannels).toMatchObject([
    { limboBalance: localBalance },
  ]);
  await mesh.mine(1);
  expect((await closing.next()).update.case).toBe('chanClose');
  expect(await next(2)).toEqual(['INACTIVE_CHANNEL', 'CLOSED_CHANNEL']);
  const [forced] = (await alice.call(method.pendingChannels)).pendingForceClosingChannels;
  expect(forced).toMatchObject({ limboBalance: localBalance, blocksTilMaturity: csvDelay });
  expect((await alice.call(method.closedChannels, { localForce: true })).channels).toEqual([]);
  const pendingSweeps = async () => (await alice.call(WalletKit.method.pendingSweeps)).pendingSweeps;
  await mesh.mine(csvDelay - 1);
  const sweep = (await pendingSweeps()).find(({ witnessType }) => witnessType === WitnessType.COMMITMENT_TIME_LOCK);
  expect(sweep).toMatchObject({
    amountSat: Number(localBalance),
    outpoint: { txidStr: forced!.closingTxid },
    broadcastAttempts: 1,
  });
  expect(sweep!.satPerVbyte).toBeGreaterThan(0n);
  await mesh.mine(11);
  expect(await pendingSweeps()).toEqual([]);
  expect(await next(1)).toEqual(['FULLY_RESOLVED_CHANNEL']);
  const [closed] = (await alice.call(method.closedChannels, { localForce: true })).channels;
  expect(closed).toMatchObject({ closeType: ClosureType.LOCAL_FORCE_CLOSE, timeLockedBalance: localBalance });
  expect(closed!.resolutions.find(({ resolutionType }) => resolutionType === ResolutionType.COMMIT)).toMatchObject({
    outcome: ResolutionOutcome.CLAIMED,
    amountSat: localBalance,
  });
  await expect(alice.call(method.closeChannel, { channelPoint })).rejects.toThrow('channel not found');
});
