import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isDisabled } from '../../../../protocols/gossip/channel-update.ts';
import { decodeInboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import { decodeMessage, type Message, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { RateLimiter, type Rate } from '../../../../src/common/runtime/rate-limiter.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { Announcer, type AnnouncedChannel } from '../../../../src/lightning/gossip/announcer.ts';
import { defaultGossipLimits } from '../../../../src/lightning/gossip/limits.ts';
import { CHAIN_HASH, keysOf, scid, START } from '../../../harness/graph/gossip.ts';

const [alice, bob] = [keysOf(1), keysOf(2)];
const LND: Rate = { burst: 10, perSecond: 1 / 60 };
const CHANNEL: AnnouncedChannel = {
  shortChannelId: scid(100),
  peer: bob.nodeId,
  announced: true,
  isPublic: true,
  online: true,
  capacityMsat: 1_000_000n,
  maxHtlcValueInFlightMsat: 900_000n,
  policy: { cltvExpiryDelta: 40, feeBaseMsat: 0, feeProportionalMillionths: 0, htlcMinimumMsat: 1n },
};

/** An announcer that can restart, and a neighbour that drops the messages beyond its rate. */
function setUp(rate: Rate) {
  const clock = new VirtualClock(START * 1000);
  const limiter = new RateLimiter(clock, rate, 2);
  const [sent, taken]: [Message[], Message[]] = [[], []];
  const last = <Type extends Message['type']>(messages: Message[], type: Type) =>
    messages.findLast((message) => message.type === type) as MessageOf<Type> | undefined;
  let lastNode: Uint8Array | undefined;
  const start = (alias = 'alice') =>
    new Announcer({
      self: alice.nodeId,
      chainHash: CHAIN_HASH,
      clock,
      sign: () => new Uint8Array(64),
      profile: () => ({ alias, rgbColor: new Uint8Array(3), features: new Uint8Array(), addresses: [] }),
      lastPolicy() {
        const update = last(sent, 'channel_update');
        const inboundFee = decodeInboundFee(update?.extension);
        return update && { ...update, disabled: isDisabled(update), ...(inboundFee && { inboundFee }) };
      },
      lastNodeAnnouncement: () => lastNode,
      lastNodeTimestamp: () => last(sent, 'node_announcement')?.timestamp,
      publish(bytes) {
        const message = decodeMessage(bytes);
        if (message.type === 'node_announcement') lastNode = bytes;
        sent.push(message);
        if (limiter.take(message.type)) taken.push(message);
      },
      sendToPeer: (_, bytes) => void sent.push(decodeMessage(bytes)),
    });
  return { clock, start, sent, taken, last };
}

describe('our updates of a channel', () => {
  const move = fc.constantFrom('fee', 'fee', 'discount', 'switch', 'connection', 'forward', 'restart');
  const moves = fc.array(fc.tuple(move, fc.constantFrom(0, 0, 1_000, 6_000, 20_000)), {
    minLength: 60,
    maxLength: 200,
  });

  it("never exceed lnd's rate, and end with the latest policy", async () => {
    const property = fc.property(moves, (steps) => {
      const { clock, start, sent, taken, last } = setUp(LND);
      let [announcer, channel] = [start(), CHANNEL];
      announcer.setChannel(channel);
      for (const [index, [kind, waitMs]] of steps.entries()) {
        if (kind === 'fee') channel = { ...channel, policy: { ...channel.policy, feeBaseMsat: index } };
        if (kind === 'discount')
          channel = { ...channel, inboundFee: { baseMsat: -1 - index, proportionalMillionths: 0 } };
        if (kind === 'switch') channel = { ...channel, isSwitchedOff: !channel.isSwitchedOff };
        if (kind === 'connection') channel = { ...channel, online: !channel.online };
        if (kind === 'restart') announcer.stop();
        if (kind === 'restart') announcer = start();
        announcer.setChannel(channel);
        if (kind === 'forward') announcer.disableNow(channel.shortChannelId);
        clock.advance(waitMs);
      }
      clock.advance(8 * 60_000);
      expect(taken).toEqual(sent);
      const update = last(taken, 'channel_update')!;
      expect(update.feeBaseMsat).toBe(channel.policy.feeBaseMsat);
      expect(decodeInboundFee(update.extension)).toEqual(channel.inboundFee);
      expect(isDisabled(update)).toBe(!channel.online || channel.isSwitchedOff === true);
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });

  it('are paced for the peer of a private channel too, whose reconnections cost nothing', () => {
    const { clock, start, sent, last } = setUp(LND);
    const announcer = start();
    const channel = { ...CHANNEL, announced: false, isPublic: false };
    for (let round = 0; round < 20; round++)
      for (const online of [false, true]) announcer.setChannel({ ...channel, online });
    expect(sent.splice(0)).toHaveLength(20);
    for (let fee = 1; fee <= 25; fee++)
      announcer.setChannel({ ...channel, policy: { ...channel.policy, feeBaseMsat: fee } });
    expect(sent).toHaveLength(5);
    clock.advance(60_000);
    expect([sent.length, last(sent, 'channel_update')?.feeBaseMsat]).toEqual([6, 25]);
  });

  it('enable the channel at once, even if the burst is used up', () => {
    const { start, taken, last } = setUp(LND);
    const announcer = start();
    for (let fee = 0; fee < 5; fee++)
      announcer.setChannel({ ...CHANNEL, policy: { ...CHANNEL.policy, feeBaseMsat: fee } });
    announcer.setChannel({ ...CHANNEL, isSwitchedOff: true });
    expect(isDisabled(last(taken, 'channel_update')!)).toBe(true);
    announcer.setChannel(CHANNEL);
    expect(isDisabled(last(taken, 'channel_update')!)).toBe(false);
  });
});

describe("our node's announcements", () => {
  it('stay within the rate of other nodes while channel after channel is announced', () => {
    const { clock, start, sent, taken } = setUp(defaultGossipLimits.perOrigin);
    const announcer = start();
    announcer.setChannel(CHANNEL);
    for (let round = 0; round < 100; round++) {
      announcer.announceNode();
      clock.advance(10_000);
    }
    expect(taken).toEqual(sent);
  });

  it('end with the last profile after many restarts', () => {
    const { clock, start, taken, last } = setUp(defaultGossipLimits.perOrigin);
    for (let run = 0; run <= 30; run++) {
      const announcer = start(`run ${run}`);
      announcer.setChannel(CHANNEL);
      announcer.resumeNode();
      clock.advance(run < 30 ? 100 : 120_000);
      announcer.stop();
    }
    expect(new TextDecoder().decode(last(taken, 'node_announcement')?.alias)).toContain('run 30');
  });
});
