/** Makes single parts of a node as `src/node/create` does, with stand-ins for the earlier ones. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../protocols/hex.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import { Tasks } from '../../../src/common/runtime/tasks.ts';
import { signerOf } from '../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { ChannelStore } from '../../../src/lightning/channels/channel-store.ts';
import { feedMigrations } from '../../../src/lightning/feed/schema.ts';
import { Lanes, type LaneForward } from '../../../src/lightning/payments/forwarding/lanes.ts';
import type { PaymentService } from '../../../src/lightning/payments/payment-service.ts';
import { PaymentStore } from '../../../src/lightning/payments/storage/payment-store.ts';
import { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import { createNetwork } from '../../../src/node/create/network.ts';
import { createPayments } from '../../../src/node/create/payments.ts';
import {
  fake,
  fakeAlarms,
  fakeChannel,
  fakeChannels,
  fakeLogger,
  fakeTurn,
  filled,
  type Fake,
} from '../../harness/fakes.ts';

const database = openDatabase({ path: ':memory:' });
const signer = signerOf('alice');
const nodeId = hexOf(signer.node.nodeId);
let draws = 0;
const optionsOf = (rest: object): Fake => ({
  database,
  signer,
  clock: new VirtualClock(1_800_000_000_000),
  logger: fakeLogger(),
  randomBytes: (size: number) => filled(++draws, size),
  chainHash: filled(2),
  ...rest,
});

describe('the part that pays', () => {
  function paying(chainName = 'regtest') {
    void new ChannelStore(database);
    database.migrate('feed', feedMigrations);
    const [alarms, publish, handedOut, turn] = [fakeAlarms(), vi.fn(), vi.fn(), fakeTurn()];
    const hub: PaymentService = createPayments(
      optionsOf({ chainName, events: { publish } }),
      fake({
        nodeId,
        alarms,
        tasks: new Tasks(new VirtualClock()),
        channels: fakeChannels([]),
        feed: { height: 500 },
        gossip: { store: { graph: new ChannelGraph(), alias: () => undefined } },
        waking: { currentHeight: () => 500 },
        slots: { inbound: { handedOut }, jit: { invoiceChanged() {} } },
        moneyFeed: { add() {} },
        dispatcher: {
          async inTurn(work: (given: Fake) => unknown) {
            const result = work(turn);
            database.transaction(() => hub.persist());
            turn.commit();
            return result;
          },
        },
      }),
    );
    onTestFinished(() => hub.stop());
    return { hub, alarms, publish, handedOut };
  }

  it.each([
    ['main', 'lnbc1'],
    ['regtest', 'lnbcrt1'],
    ['signet', 'lntbs1'],
    ['testnet4', 'lntb1'],
  ])('makes invoices on %s that begin with %s', async (chainName, prefix) => {
    const { invoice } = await paying(chainName).hub.createInvoice({ description: 'tea' });
    expect(invoice?.slice(0, prefix.length)).toBe(prefix);
  });

  it.each([
    [{}, 0],
    [{ isTemporary: true }, 1],
    [{ tokenId: 1 }, 1],
  ])(
    'publishes an invoice with %o, and checks inbound liquidity only for the open invoices of others',
    async (terms, checks) => {
      const { hub, publish, handedOut } = paying();
      const { paymentHash } = await hub.createInvoice({ description: 'tea', ...terms });
      await hub.cancelInvoice(paymentHash);
      expect(publish.mock.calls).toMatchObject([[{ status: 'open' }], [{ status: 'canceled' }]]);
      expect(handedOut).toHaveBeenCalledTimes(checks);
    },
  );

  it('raises an alarm while a channel is jammed', () => {
    const { hub, alarms } = paying();
    const counts = vi.spyOn(Lanes.prototype, 'counts', 'get');
    expect(hub.laneCounts.waiting).toBe(0);
    const lanes = counts.mock.contexts[0] as Lanes<LaneForward>;
    counts.mockRestore();
    const lane = lanes.of(nodeId, 1, 1_000n);
    lanes.refused(lane, 'slots');
    expect(Object.keys(alarms.raised)).toEqual([`channel_jammed ${lane.key}`]);
    lanes.eased(lane);
    expect(alarms.raised).toEqual({});
  });

  it('raises an alarm for each damaged payment', () => {
    vi.spyOn(PaymentStore.prototype, 'damagedInFlight').mockReturnValueOnce([filled(1, 1)]);
    onTestFinished(() => void vi.restoreAllMocks());
    expect(Object.keys(paying().alarms.raised)).toEqual(['payment_damaged 01']);
  });
});

describe('the part that keeps peers', () => {
  const empty = { isOpener: false, toLocalMsat: 0n, shortChannelId: undefined };

  it.each([
    ['no channel', false, [], false, false],
    ['a stream channel', true, [], true, true],
    ['a channel, but not wanted', false, [{}], false, true],
    ['an unconfirmed channel without our funds', true, [empty], false, true],
    ['such a channel and a confirmed one', true, [empty, { ...empty, shortChannelId: 1n }], true, true],
    ['a zero-conf channel', true, [{ ...empty, isZeroConf: true }], true, true],
    ['a channel with our funds', true, [{ shortChannelId: undefined }], true, true],
  ])('gives a peer with %s its place', (_, isWanted, theirs, isKept, isNeeded) => {
    const channels = fakeChannels(theirs.map((data, index) => fakeChannel(index, { data })));
    const parts = createNetwork(
      optionsOf({ chain: {}, network: {} }),
      fake({
        nodeId,
        tasks: new Tasks(new VirtualClock()),
        channels,
        channelStore: { formerPeers: () => [] },
        feed: {},
        dispatcher: {},
      }),
    );
    vi.spyOn(parts.peers, 'isWanted').mockReturnValue(isWanted);
    expect([parts.isKept('peer'), parts.isNeeded('peer')]).toEqual([isKept, isNeeded]);
    parts.chosenPeers.add('peer');
    expect(parts.isNeeded('peer')).toBe(true);
  });
});
