/** Tries the default limits on a hub with more channels than a simulated mesh could run. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { variedType } from '../../../../machines/channel/opening/channel-type.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import type { CircuitData, OutgoingHtlc } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { NodeOptions } from '../../../../src/features/all/node.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { FeeReserve, type FeeReserveOptions } from '../../../../src/lightning/fees/fee-reserve.ts';
import type { AcceptedHtlc } from '../../../../src/lightning/payments/switch/accepted-htlcs.ts';
import { RiskAccount } from '../../../../src/lightning/risk/risk-account.ts';
import { channelLookups } from '../../../harness/channel-lookups.ts';

const CONFIRMED = { confirmation: { blockHeight: 1 } };
const SIDE = {
  dustLimitSatoshis: 1_000n,
  maxAcceptedHtlcs: 483,
  maxHtlcValueInFlightMsat: 2n ** 60n,
  htlcMinimumMsat: 1n,
};
const ZERO_CONF = { isZeroConf: true, toLocalMsat: 5_000_000_000n };

class Hub {
  walletSat = 1_000_000_000n;
  /** The account has listed all HTLCs of the node so many times. */
  listings = 0;
  readonly risk: RiskAccount;
  readonly #channels: { readonly channel: LiveChannel; readonly rows: HtlcRow[] }[] = [];
  readonly #accepted: AcceptedHtlc[] = [];

  constructor() {
    const logger = { info: () => {} } as unknown as NodeOptions['logger'];
    const channels = {
      all: () => this.#channels.map(({ channel }) => channel).values(),
      get: (index: number) => this.#channels[index]?.channel,
      ofPeer: (peer: string) => this.#channels.flatMap(({ channel }) => (channel.nodeId === peer ? channel : [])),
      ...channelLookups(() => this.#channels.map(({ channel }) => channel)),
    };
    const accepted = () => (this.listings++, this.#accepted);
    const utxos = () => [{ amountSat: this.walletSat }];
    const wallet = () => ({ reserve: { utxos }, availableForFeesSat: () => this.walletSat });
    this.risk = new RiskAccount(
      { channelPolicy: defaultPolicy, logger },
      {
        channels,
        reserve: new FeeReserve({
          channels,
          accepted,
          wallet,
          clock: { now: () => 0 },
          maxUnbackedSat: () => 250_000n,
        } as unknown as FeeReserveOptions),
        blockHeight: () => 100,
        accepted,
        purchases: () => [],
        mayCarryDust: () => true,
      },
    );
  }

  open(nodeId: string, funding: object = CONFIRMED): LiveChannel {
    const [index, rows] = [this.#channels.length, [] as HtlcRow[]];
    const data = { channelIndex: index, local: SIDE, remote: SIDE, localReady: true, toLocalMsat: 0n, ...funding };
    const htlcs = {
      rows: () => rows,
      get size() {
        return rows.length;
      },
    };
    const channel = { index, nodeId, lifecycle: 'normal', data, htlcs } as unknown as LiveChannel;
    this.#channels.push({ channel, rows });
    return channel;
  }

  /** The node accepts a forward and asks a channel for its HTLC. The channel has not answered yet. */
  forward(from: LiveChannel, to: LiveChannel, amountSat: bigint): void {
    this.receive(from, 1, amountSat);
    const outgoing = { channelIndex: to.index, amountMsat: amountSat * 1_000n } as OutgoingHtlc;
    this.#accepted.push({ ...this.#accepted.pop()!, outgoing });
  }

  /** The peer settles the last HTLC of a channel. */
  settle({ index }: LiveChannel): void {
    this.#channels[index]!.rows.pop();
    this.#accepted.splice(
      this.#accepted.findLastIndex(({ incoming }) => incoming.channelIndex === index),
      1,
    );
  }

  /** The peer offers HTLCs one by one, and those that are accepted stay. Returns their number. */
  receive(channel: LiveChannel, count: number, amountSat: bigint): number {
    const { rows } = this.#channels[channel.index]!;
    const [before, amountMsat] = [rows.length, amountSat * 1_000n];
    for (let each = 0; each < count; each++) {
      const details = { direction: 'received', id: BigInt(rows.length), amountMsat } as HtlcDetails;
      rows.push({ details, state: 'RCVD_ADD_ACK_REVOCATION', removal: undefined });
      const incoming = { channelIndex: channel.index, id: details.id, amountMsat };
      const asked = () => this.#accepted.flatMap(({ outgoing }) => outgoing ?? []);
      if (this.risk.mayAccept(channel, details, { purpose: 'invoice' }, asked))
        this.#accepted.push({ incoming, valueMsat: amountMsat });
      else rows.pop();
    }
    return rows.length - before;
  }

  /** The peer fills seven channels with dust, which is all that its own limit allows. */
  jam(nodeId: string): void {
    for (let each = 0; each < 7; each++) this.receive(this.open(nodeId), 50, 999n);
  }
}

describe('the default limits of a hub', () => {
  it('refuse no micropayment of 300 peers, and look at no single HTLC for that', () => {
    const hub = new Hub();
    const channels = Array.from({ length: 300 }, (_, place) => hub.open(`peer ${place}`));
    expect(new Set(channels.map((channel) => hub.receive(channel, 10, 900n)))).toEqual(new Set([10]));
    expect(hub.listings).toBe(0);
  });

  it('keep room for the micropayments of others while peers hold all the dust that they can', () => {
    const hub = new Hub();
    for (let peer = 0; peer < 11; peer++) hub.jam(`jammer ${peer}`);
    expect(hub.receive(hub.open('honest'), 30, 100n)).toBe(30);
    for (let peer = 0; peer < 120; peer++) hub.receive(hub.open(`small ${peer}`), 3, 999n);
    expect(hub.risk.totalSat()).toBeLessThanOrEqual(3_500_000n);
  });

  it('look at no single HTLC while a trusted channel with a large balance is unconfirmed', () => {
    const hub = new Hub();
    expect(hub.receive(hub.open('trusted', ZERO_CONF), 483, 5_000n)).toBe(483);
    expect(hub.receive(hub.open('other'), 483, 100n)).toBe(483);
    expect(hub.listings).toBe(0);
  });

  it('look at no single HTLC while the fee reserve is short', () => {
    const hub = new Hub();
    const channel = hub.open('peer');
    hub.receive(channel, 1, 5_000_000n);
    hub.walletSat = 0n;
    expect([hub.receive(channel, 482, 100n), hub.listings]).toEqual([482, 0]);
  });

  it('look at no single HTLC for dust that leaves together with large forwards', () => {
    const hub = new Hub();
    const channel = hub.open('peer');
    const large = { channelIndex: channel.index, amountMsat: 900_000_000n } as OutgoingHtlc;
    const small = { incoming: { channelIndex: 1, id: 0n, amountMsat: 1_000n }, outgoing: { amountMsat: 1_000n } };
    expect([hub.risk.mayForward(channel, small as CircuitData, () => [large]), hub.listings]).toEqual([true, 0]);
  });
});

it('keeps the reserve of a forward that its outgoing channel has yet to offer', () => {
  const hub = new Hub();
  hub.walletSat = 440_000n;
  hub.forward(hub.open('payer'), hub.open('payee'), 900_000n);
  expect(hub.receive(hub.open('other'), 1, 300_000n)).toBe(0);
});

it('takes the backing from no HTLC when peers settle others', () => {
  const hub = new Hub();
  hub.walletSat = 300_000n;
  const cheap = ['a', 'b', 'c'].map((peer) =>
    hub.open(peer, { ...CONFIRMED, ...variedType([], 'zero_fee'), local: { ...SIDE, maxAcceptedHtlcs: 114 } }),
  );
  expect(cheap.map((channel) => hub.receive(channel, 2, 240_000n))).toEqual([2, 2, 2]);
  expect(hub.receive(hub.open('expensive'), 1, 245_000n)).toBe(1);
  for (const channel of cheap) hub.settle(channel);
  expect(hub.risk.report().partsSat).toMatchObject({ unbacked: 245_000n, htlcs: 720_000n });
});
