/** The books, the wallet's history, the feed and the total balance follow a splice through each of its states. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, toMsat } from '../../../../protocols/units.ts';
import { channelBalances } from '../../../../src/api/answers/channels/channel-balances.ts';
import { pendingApi } from '../../../../src/api/answers/closing/pending-api.ts';
import { feedApi } from '../../../../src/api/answers/feed-api.ts';
import { transactionsApi } from '../../../../src/api/answers/transactions-api.ts';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import {
  replacementOrder,
  spliceOrder,
  spliceWays,
  type SpliceWay,
} from '../../../../src/devnet/testing/simulated/splices.ts';
import { signedCommitment } from '../../../../src/lightning/channels/channel-wire.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import type { SpliceOrder } from '../../../../src/lightning/channels/splicing/splicer.ts';
import { channelsOf, walletSat } from '../../../harness/backup/lossy-mesh.ts';
import { bookFaults, netsOf, summaryOf } from '../../../harness/books/books.ts';

const AMOUNT_SAT = 100_000n;
const channelOf = (node: MeshNode) => channelsOf(node)[0]!;

function commitmentOf({ data, htlcs, keys }: LiveChannel) {
  const request = localCommitment(
    negotiated(data),
    htlcs,
    (number) => keys.channel.perCommitmentPoint(number),
    'latest',
  );
  return signedCommitment(request, data.localSignatures!.signature, keys, request.commitmentNumber);
}

function totalMsat(node: MeshNode): bigint {
  const { localMsat, openingMsat, closingMsat } = channelBalances(node.node);
  return toMsat(walletSat(node)) + localMsat + openingMsat + closingMsat;
}

/** Alice has opened a channel with Bob, and paid him a fraction of a satoshi more than she pushed. A lock takes three blocks. */
async function setUp() {
  const policyOf = () => ({ minimumDepth: 3, toSelfDelay: 6, irrevocableDepth: 6 });
  const mesh = await Mesh.create({ seed: 'spliced books', nodes: ['alice', 'bob'], policyOf, hasBlockNotices: true });
  onTestFinished(() => mesh.end());
  mesh.allowsHardship = true;
  const [alice, bob] = mesh.nodes as [MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 300_000_000n }));
  await mesh.settle();
  const pay = async () => {
    await mesh.outcome(mesh.pay(alice, bob, 1_234n));
    await mesh.runFor(1_000);
  };
  const send = async (order: SpliceOrder) => {
    const { splice } = await mesh.outcome(alice.node.splicer.splice(channelOf(alice), order));
    await mesh.runFor(1_000);
    const { transaction } = mesh.chain.embedded.mempool.get(displayTxid(splice.funding.txid))!.transaction;
    return { transaction, txid: transaction.getId(), feeSat: splice.feeSat };
  };
  await pay();
  return {
    mesh,
    alice,
    bob,
    pay,
    splice: (way: SpliceWay) => send(spliceOrder(alice.node, channelOf(alice), way, AMOUNT_SAT, 1_000)),
    replace: () => send(replacementOrder(channelOf(alice), 500)),
    async mine(count: number) {
      await mesh.mine(count);
      await mesh.runFor(1_000);
    },
    /** Checks both nodes' books, and returns what splices have booked in the wallet and in the channel. */
    async booked(node = alice) {
      expect(await bookFaults(mesh, 2)).toEqual([]);
      return (await summaryOf(mesh, node)).accounts.map((account) => {
        const nets = Object.entries(netsOf(account));
        return Object.fromEntries(nets.filter(([kind]) => /^splice|^withdrawal/.test(kind)));
      });
    },
  };
}

const NOTHING = [{}, {}];

function entriesFor(way: SpliceWay, feeSat: bigint) {
  const [amountMsat, spliceFee] = [toMsat(AMOUNT_SAT), -toMsat(feeSat)];
  return {
    in: [{ spliceIn: spliceFee - amountMsat }, { spliceIn: amountMsat - spliceFee, spliceFee }],
    toWallet: [{ spliceOut: amountMsat }, { spliceOut: -amountMsat, spliceFee }],
    toAddress: [{}, { withdrawal: -amountMsat, spliceFee }],
  }[way];
}

describe.each(spliceWays)('a splice (%s)', (way) => {
  it('is booked from its block, through a replacement, a reorg and its lock', async () => {
    const { mesh, alice, bob, pay, splice, replace, mine, booked } = await setUp();
    const [beforeMsat, bobsMsat] = [totalMsat(alice), totalMsat(bob)];
    const opening = netsOf((await summaryOf(mesh, alice)).accounts[1]!);
    const costs = (feeSat: bigint, isInBlock: boolean) =>
      expect(beforeMsat - totalMsat(alice)).toBe(
        toMsat(way !== 'toAddress' ? feeSat : isInBlock ? AMOUNT_SAT + feeSat : 0n),
      );
    const first = await splice(way);
    expect(await booked()).toEqual(NOTHING);
    costs(first.feeSat, false);
    expect((await pendingApi(alice.node).pending({})).transactions).toEqual([]);
    const second = await replace();
    costs(second.feeSat, false);
    await mine(1);
    expect(await booked()).toEqual(entriesFor(way, second.feeSat));
    costs(second.feeSat, true);
    await mesh.reorg(1);
    expect(await booked()).toEqual(NOTHING);
    costs(second.feeSat, false);
    await mesh.reorg(1, [first.transaction]);
    expect(await booked()).toEqual(entriesFor(way, first.feeSat));
    costs(first.feeSat, true);
    await mine(1);
    expect(channelOf(alice).data.formerFundings).toHaveLength(1);
    costs(first.feeSat, true);
    expect(totalMsat(bob)).toBe(bobsMsat);
    await pay();
    expect([await booked(), await booked(bob)]).toEqual([entriesFor(way, first.feeSat), NOTHING]);
    const books = await summaryOf(mesh, alice);
    const { channelOpen, openFee, push } = opening;
    expect(netsOf(books.accounts[1]!)).toMatchObject({ channelOpen, openFee, push });
    expect([books.closingMsat, faultsOf(mesh)]).toEqual([totalMsat(alice), []]);
  });

  it('is booked if the channel ends on it before its lock, and not if a reorg puts a commitment in its place', async () => {
    const { mesh, alice, splice, mine, booked } = await setUp();
    const old = commitmentOf(channelOf(alice));
    const { feeSat } = await splice(way);
    await mine(1);
    alice.node.dispatcher.submit({
      to: 'channel',
      channelIndex: channelOf(alice).index,
      event: { type: 'forceClose' },
    });
    await mesh.runFor(1_000);
    await mine(1);
    expect(channelOf(alice).data).toMatchObject({ unlockedSplice: {}, ending: { owner: 'local' } });
    expect(await booked()).toEqual(entriesFor(way, feeSat));
    await mesh.reorg(2, [old]);
    expect(await booked()).toEqual(NOTHING);
    await mesh.settle();
    expect([await booked(), faultsOf(mesh)]).toEqual([NOTHING, []]);
  });
});

it('three splices and a close leave a history of their own kinds, and an empty account', async () => {
  const { mesh, alice, splice, mine, booked } = await setUp();
  const made = [];
  for (const way of spliceWays) {
    made.push(await splice(way));
    await mine(3);
  }
  await mesh.reorg(3);
  expect((await booked())[1]).not.toHaveProperty('withdrawal');
  await mesh.settle();
  await mesh.outcome(mesh.close(alice, channelOf(alice).index));
  await mesh.settle();
  expect((await booked())[1]).toMatchObject({ spliceFee: -toMsat(sumOf(made.map(({ feeSat }) => feeSat))) });
  expect((await summaryOf(mesh, alice)).accounts[1]!.closingMsat).toBe(0n);
  const [added, taken] = made;
  const { transactions } = await mesh.outcome(transactionsApi(alice.node).transactions({}));
  expect(transactions).toMatchObject([
    { kind: 'channelClose' },
    { kind: 'spliceOut', txid: taken!.txid, inSat: AMOUNT_SAT, feeSat: taken!.feeSat, channels: [{}] },
    { kind: 'spliceIn', txid: added!.txid, outSat: AMOUNT_SAT + added!.feeSat, feeSat: added!.feeSat },
    { kind: 'channelOpen' },
    { kind: 'deposit' },
  ]);
  const { events } = await mesh.outcome(
    feedApi(alice.node).feed({ after: 0, types: ['onchain.sent', 'onchain.received'] }),
  );
  expect(events.map(({ type, data }) => `${type} ${'kind' in data && data.kind}`).slice(2, 4)).toEqual([
    'onchain.sent spliceIn',
    'onchain.received spliceOut',
  ]);
  expect(faultsOf(mesh)).toEqual([]);
});
