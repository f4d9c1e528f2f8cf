// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { defaultPolicy } from '../../machines/channel/policy.ts';
import { encodeFeatures } from '../../protocols/wire/features.ts';
import { Seeded } from '../../src/devnet/testing/seeded.ts';
import { settled } from '../../src/devnet/testing/virtual-clock.ts';
import { Inbound } from '../../src/features/buying/inbound.ts';
import { Rooms } from '../../src/features/buying/room.ts';
import { Trust } from '../../src/features/buying/trust.ts';
import { ChannelTable } from '../../src/lightning/channels/channel-table.ts';
import { FeeEstimate } from '../../src/lightning/fees/fee-estimate.ts';
import { FeeReserve } from '../../src/lightning/fees/fee-reserve.ts';
import { FeeUpdater } from '../../src/lightning/fees/fee-updater.ts';
import { chooseInboundRoutes } from '../../src/lightning/payments/blinding/path-choice.ts';
import { routeHints } from '../../src/lightning/payments/receiving/route-hints.ts';
import { channelDirectory } from '../../src/lightning/payments/switch/channel-directory.ts';
import { RiskAccount } from '../../src/lightning/risk/risk-account.ts';
import { ChannelGraph } from '../../src/lightning/routing/graph/channel-graph.ts';
import { TowerKnowledge } from '../../src/lightning/towers/own/tower-knowledge.ts';
import { fake, fakeAlarms, fakeChannel, fakeLogger, filled, type Fake } from '../harness/fakes.ts';

const SIDE = {
  dustLimitSatoshis: 354n,
  channelReserveSatoshis: 10_000n,
  htlcMinimumMsat: 1n,
  maxAcceptedHtlcs: 483,
  maxHtlcValueInFlightMsat: 1_000_000_000n,
};
const POLICY = {
  timestamp: 1,
  disabled: false,
  cltvExpiryDelta: 40,
  htlcMinimumMsat: 1n,
  htlcMaximumMsat: 900_000_000n,
  feeBaseMsat: 0,
  feeProportionalMillionths: 0,
};
const idOf = (index: number) => `02${index.toString(16).padStart(64, '0')}`;
const [FAR, SELF] = [idOf(0), idOf(1_000_000)];

/** Channel `index` has the peer `idOf(index)`. `seen` has the channels whose data was read. */
class Channels extends ChannelTable {
  readonly seen = new Set<number>();
  isFrozen = () => false;
  withId = (id: bigint) => [this.get(Number(id)) ?? []].flat();
  ofPeer = (nodeId: string) => this.withId(BigInt(`0x${nodeId.slice(2)}`));
  close = (index: number) => this.remove(index);

  set(index: number, { isPublic = false, isOnline = true, toRemoteMsat = 400_000_000n, ...more }: Fake = {}) {
    const { data, ...channel } = fakeChannel(index, {
      nodeId: idOf(index),
      isFunded: true,
      isConfirmed: true,
      isUsable: isOnline,
      takesPayments: isOnline,
      value: { connection: isOnline ? 'online' : 'offline', announcement: isPublic ? 'announced' : 'private' },
      data: {
        local: SIDE,
        remote: SIDE,
        toRemoteMsat,
        announce: isPublic,
        feeratePerKw: 2_500,
        feeUpdates: [],
        feeEstimatePerKw: 2_500,
        localShutdownScript: filled(0, 22),
        closing: { feeratePerKw: 2_500 },
        remoteRevocations: 0,
        localCommitmentNumber: 0,
        ...more,
      },
    });
    this.put(Object.defineProperty(channel, 'data', { get: () => (this.seen.add(index), data) }));
  }
}

function hubOf(count: number, termsOf: (index: number) => Fake = () => ({}), minReserveSat?: bigint) {
  const [channels, graph] = [new Channels(), new ChannelGraph()];
  for (let index = 1; index <= count; index++) channels.set(index, termsOf(index));
  const walletSat = 100_000_000n;
  const wallet = {
    reserve: { utxos: () => [{ amountSat: walletSat }] },
    availableForFeesSat: () => walletSat,
    feeReserve: () => ({ neededSat: parts.reserve.neededSat(), availableSat: walletSat }),
  };
  const submit = vi.fn();
  const parts: Fake = {
    channels,
    graph,
    submit,
    minReserveSat,
    dispatcher: { submit },
    channelPolicy: defaultPolicy,
    logger: fakeLogger(),
    alarms: fakeAlarms(),
    chain: { feeratePerKw: async () => 2_500, floorFeeratePerKw: async () => 253 },
    clock: { now: () => 0 },
    waking: {},
    settings: { maxPriceSat: 0n, maxTrustedSat: 0n },
    wallet: () => wallet,
    maxUnbackedSat: 250_000n,
    accepted: () => [],
    purchases: () => [],
    mayCarryDust: () => true,
    blockHeight: () => 500,
    delayedUpdate: () => undefined,
    policies: { of: () => ({}), olderFees: () => [] },
    updates: { theirs: ({ index }: Fake) => graph.policy(BigInt(index), 0) ?? POLICY },
    featuresOf: () => encodeFeatures({ option_route_blinding: 'optional' }),
  };
  parts.reserve = new FeeReserve({ ...parts, maxUnbackedSat: () => parts.maxUnbackedSat });
  parts.risk = new RiskAccount(parts, parts);
  const trust = new Trust(parts, fake({ watched: () => [], damage: () => undefined }));
  const rooms = new Rooms(parts, fake({}), fake({ cheated: () => undefined }), trust);
  const inbound = new Inbound(parts, rooms, fake({}), fake({ buys: () => false }), trust);
  return { ...parts, rooms, inbound, directory: channelDirectory(parts) };
}

/** Returns how many channels a job reads after one channel has changed, with 200 and with 2,000 channels. */
async function readsOf(terms: Fake, jobOf: (hub: Fake) => () => unknown) {
  const reads: number[] = [];
  for (const count of [200, 2_000]) {
    const hub = hubOf(count, () => terms);
    const job = jobOf(hub);
    await job();
    hub.channels.seen.clear();
    hub.channels.set(1, terms);
    await job();
    reads.push(hub.channels.seen.size);
  }
  return reads;
}

const pathsOf = (directory: Fake, amountMsat: bigint) =>
  (['required', 'wanted', 'useless'] as const).map((hiding) =>
    chooseInboundRoutes(directory, { self: SELF, amountMsat, hiding }),
  );

describe("a hub's invoice", () => {
  it.each([
    ['private channels', {}],
    ['public channels', { isPublic: true }],
    ['no inbound liquidity', { toRemoteMsat: 0n }],
  ])('reads six channels, with %s', async (_, terms) => {
    const invoice =
      ({ directory, inbound }: Fake) =>
      () => [routeHints(directory), pathsOf(directory, 300_000_000n), inbound.obstacleOfNew(filled(1), 300_000_000n)];
    expect(await readsOf(terms, invoice)).toEqual([6, 6]);
  });

  it('has the hints and paths that a look at every channel finds, while channels and gossip change', () => {
    const random = new Seeded('hub invoices');
    const terms = () => ({
      isPublic: random.chance(97),
      isOnline: random.chance(70),
      toRemoteMsat: BigInt(random.between(0, 50)) * 10_000_000n,
    });
    const { channels, graph, directory } = hubOf(80, terms);
    const thorough = { ...directory, inboundCandidates: (fits: Fake) => directory.channels().filter(fits) };
    const gossip = (id: number, nodeId1: string, nodeId2: string) => {
      graph.addChannel({ shortChannelId: BigInt(id), nodeId1, nodeId2, capacityMsat: 1_000_000_000n, usable: true });
      graph.applyUpdate(BigInt(id), 0, { ...POLICY, disabled: random.chance(50) });
    };
    for (let step = 0; step < 200; step++) {
      const index = random.between(1, 80);
      if (channels.get(index) === undefined) continue;
      if (random.chance(5)) channels.close(index);
      else if (random.chance(10)) gossip(1_000 + index, FAR, idOf(index));
      else if (random.chance(20)) gossip(index, idOf(index), SELF);
      else channels.set(index, { ...terms(), isPublic: random.chance(100 - step / 2) });
      const amountMsat = 5n * 10n ** BigInt(random.between(3, 10));
      expect([routeHints(directory), pathsOf(directory, amountMsat)]).toEqual([
        routeHints(thorough),
        pathsOf(thorough, amountMsat),
      ]);
    }
  });

  it('counts on all public channels, on the private ones that it names, and on no others', () => {
    const obstacle = (isPublic: boolean, amountMsat: bigint, hinted?: Set<bigint>) =>
      hubOf(200, () => ({ isPublic })).inbound.obstacleTo(amountMsat, '', hinted)?.kind;
    const eachMsat = 390_000_000n;
    expect([obstacle(true, 200n * eachMsat), obstacle(true, 200n * eachMsat + 1n)]).toEqual([undefined, 'lasting']);
    expect([obstacle(false, 4n * eachMsat), obstacle(false, 4n * eachMsat + 1n)]).toEqual([undefined, 'lasting']);
    expect([1n, 2n].map((n) => obstacle(false, n * eachMsat, new Set([150n])))).toEqual([undefined, 'lasting']);
  });
});

describe("a hub's checks", () => {
  it('of risk and the fee reserve read only the channels of a forward', async () => {
    const forward =
      ({ risk, reserve, channels }: Fake) =>
      () => {
        for (const amountMsat of [1_000n, 300_000_000n]) {
          const incoming = { channelIndex: 1, id: 0n, amountMsat };
          expect(risk.mayAccept(channels.get(1), incoming, { purpose: 'forward' })).toBe(true);
          expect(risk.mayForward(channels.get(2), { incoming, outgoing: { amountMsat } }, () => [])).toBe(true);
        }
        expect([risk.mayUseUnconfirmed(FAR, 0n, false), reserve.couldCloseAnotherZeroFee(253)]).toEqual([true, true]);
      };
    expect(await readsOf({}, forward)).toEqual([2, 2]);
  });

  it('of fees and towers read only the channels that have changed', async () => {
    const block = (hub: Fake) => {
      const [updater, estimate, tower] = [new FeeUpdater(hub), new FeeEstimate(hub), new TowerKnowledge(hub)];
      return () =>
        Promise.all([hub.reserve.update(), updater.update(500), estimate.refresh(), tower.batch(), settled()]);
    };
    expect(await readsOf({}, block)).toEqual([1, 1]);
  });

  it('of fees reach every channel when the estimate changes', async () => {
    const hub = hubOf(20);
    const updater = new FeeUpdater(hub);
    await updater.update(500);
    hub.chain.feeratePerKw = async () => 500;
    await updater.update(501);
    expect(new Set(hub.submit.mock.calls.map(([{ channelIndex }]: Fake) => channelIndex)).size).toBe(20);
  });

  it('keep a fee reserve that grows with the funded channels, unless it is set', () => {
    const needed = (...hub: Parameters<typeof hubOf>) => hubOf(...hub).reserve.neededSat();
    expect([3, 40, 41, 2_000].map((count) => needed(count))).toEqual([30_000n, 100_000n, 102_500n, 5_000_000n]);
    expect(needed(100, () => ({ isOpener: false, confirmation: undefined }))).toBe(100_000n);
    expect([needed(100, undefined, 7n), needed(0, undefined, 7n)]).toEqual([7n, 0n]);
  });
});
