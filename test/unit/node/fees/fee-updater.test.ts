// @module-tag long
import { beforeEach, describe, expect, it } from 'vitest';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { Alarms } from '../../../../src/common/alarms/alarms.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { FeeUpdater } from '../../../../src/lightning/fees/fee-updater.ts';
import { commitmentFeerate } from '../../../../src/lightning/fees/feerates.ts';
import { fakeChannels } from '../../../harness/fakes.ts';
import { silentLog } from '../../../harness/node/node-parts.ts';

const chainAt = (estimate: number, floor = 253) => ({
  feeratePerKw: async () => estimate,
  floorFeeratePerKw: async () => floor,
});

describe("a commitment's feerate", () => {
  it.each([
    ['the estimate', 1_000, 253, 1_000],
    ['10 sat/vB at most', 50_000, 253, 2_500],
    ['above what the mempool takes, however much that is', 50_000, 10_000, 12_500],
    ['above what the mempool takes where blocks have room', 253, 253, 317],
  ])('is %s', async (_name, estimate, floor, expected) => {
    expect(await commitmentFeerate(chainAt(estimate, floor))).toBe(expected);
  });
});

describe.each(['legacy', 'simple'])('what the chain asks for today, before a %s close', (kind) => {
  let mesh: Mesh;
  let [alice, bob]: MeshNode[] = [];

  beforeEach(async () => {
    mesh = await Mesh.create({ seed: 'feerates', nodes: ['alice', 'bob'], legacyClose: kind === 'legacy' });
    [alice, bob] = ['alice', 'bob'].map((name) => mesh.named(name));
    await mesh.outcome(mesh.openChannel(alice!, bob!, 1_000_000n));
    await mesh.mine(8);
  });

  const channelOf = (node: MeshNode) => node.node.channels.ofPeer((node === alice ? bob! : alice!).nodeId)[0]!;
  const close = (node: MeshNode, input: { readonly feeratePerKw?: number } = {}) =>
    nodeApi(node.node).close({ channel: formatScid(channelOf(node).data.shortChannelId!), ...input });

  /** The feerate of the transaction that closes the channel, once it is in a block. */
  async function closedAt(): Promise<number> {
    const before = mesh.chain.transactions.length;
    await mesh.until('both agree on a fee', () => mesh.chain.hasUnconfirmed);
    await mesh.mine(1);
    const [closing] = mesh.chain.transactions.slice(before);
    return (Number(mesh.chain.feeSat(closing!.transaction)) * 1_000) / closing!.transaction.weight();
  }

  it('locks little of the opener in commitments, and closes the channel when the peer asks', async () => {
    await mesh.chain.setFees({ estimate: 20_000 });
    await mesh.mine(1);
    await mesh.until('both commit to it', () => channelOf(bob!).data.feeratePerKw === 2_500);
    await mesh.outcome(close(bob!));
    const feeratePerKw = await closedAt();
    expect(feeratePerKw).toBeGreaterThan(19_900);
    expect(feeratePerKw).toBeLessThan(20_200);
  });

  it('takes no more than half of a small balance when the peer asks for a close in a spike', async () => {
    await mesh.outcome(mesh.pay(alice!, bob!, 960_000_000n));
    await mesh.runFor(1_000);
    await mesh.chain.setFees({ estimate: 200_000 });
    await mesh.mine(1);
    await mesh.runFor(1_000);
    const before = alice!.node.wallet.balance().confirmedSat;
    await mesh.outcome(close(bob!, { feeratePerKw: 1_000 }));
    await closedAt();
    expect(alice!.node.wallet.balance().confirmedSat - before).toBeGreaterThanOrEqual(20_000n);
  });

  it('gives way to what the opener names, also once the close has begun', async () => {
    mesh.cut(alice!, bob!);
    await mesh.until('the link is down', () =>
      [alice!, bob!].every((node) => channelOf(node).value.connection === 'offline'),
    );
    for (const node of kind === 'legacy' ? [alice!, bob!] : [alice!]) await mesh.outcome(close(node));
    await expect(close(alice!)).rejects.toMatchObject({ code: 'channel_closing' });
    if (kind === 'legacy')
      await expect(close(bob!, { feeratePerKw: 7_000 })).rejects.toMatchObject({ code: 'closing_fee_of_peer' });
    await mesh.outcome(close(alice!, { feeratePerKw: 7_000 }));
    mesh.heal(alice!, bob!);
    const feeratePerKw = await closedAt();
    expect(feeratePerKw).toBeGreaterThan(6_900);
    expect(feeratePerKw).toBeLessThan(7_100);
  });
});

describe('a feerate that the peer refused', () => {
  type Closing = Partial<ChannelData['closing']>;

  /** One channel with these data, and what it is told block by block. */
  function updating(data: Omit<Partial<ChannelData>, 'closing'>, closing: Closing, estimate: number) {
    const told: unknown[] = [];
    const alarms = new Alarms({ logger: silentLog });
    const channel = {
      index: 7,
      lifecycle: 'normal',
      isUsable: true,
      data: {
        isOpener: true,
        shortChannelId: 1n,
        toLocalMsat: 1_000_000_000n,
        localShutdownScript: new Uint8Array(22),
        feeratePerKw: 1_000,
        closing: { feeratePerKw: estimate, ...closing },
        ...data,
      },
    } as unknown as LiveChannel;
    const updater = new FeeUpdater({
      chain: chainAt(estimate),
      channels: fakeChannels([channel]),
      dispatcher: { submit: (event) => void told.push('event' in event && event.event) },
      alarms,
    });
    const at = async (height: number) => {
      await updater.update(height);
      return told.splice(0);
    };
    return { at, codes: () => alarms.list().map(({ code }) => code), channel };
  }

  it('for commitments is put off for hours, and the owner told', async () => {
    const { at, codes, channel } = updating({ refusedFeeratePerKw: 2_400 }, {}, 2_500);
    expect(await at(100)).toEqual([]);
    expect(codes()).toEqual(['feerate_refused']);
    expect(await at(135)).toEqual([]);
    expect(await at(136)).toEqual([{ type: 'setFeerate', feeratePerKw: 2_500 }]);
    expect(await at(137)).toEqual([]);
    Object.assign(channel.data, { feeratePerKw: 2_500 });
    expect(await at(138)).toEqual([]);
    expect(codes()).toEqual([]);
  });

  it('for a mutual close is put off until the estimate moves or hours have passed', async () => {
    const refused = { feeratePerKw: 1_000, refusedFeeratePerKw: 1_000 };
    const { at, codes } = updating({}, refused, 1_100);
    expect(await at(100)).toEqual([]);
    expect(codes()).toEqual(['closing_fee_refused']);
    expect(await at(136)).toEqual([{ type: 'closingFeerate', feeratePerKw: 1_000 }]);
    const moved = updating({}, refused, 2_000);
    expect(await moved.at(100)).toContainEqual({ type: 'closingFeerate', feeratePerKw: 2_000 });
  });
});
