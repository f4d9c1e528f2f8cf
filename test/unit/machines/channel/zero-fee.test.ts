import { describe, expect, it } from 'vitest';
import { spendableMsat } from '../../../../machines/channel/commitments/balances.ts';
import { staticChannelOf } from '../../../../machines/channel/connection/recovering.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { commitmentWeight } from '../../../../machines/commitment/fees.ts';
import { channelTypeAnchors, featureBits } from '../../../../protocols/wire/features.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import { addHtlc, ChannelPair, reachNormal, type PairOptions, type Party } from '../../../harness/channel/pair.ts';

function open(options: PairOptions = {}): ChannelPair {
  const pair = new ChannelPair({ format: 'zero_fee', ...options });
  reachNormal(pair);
  return pair;
}

/** Changes fields of the message that the party is about to send. */
function alter(party: Party, changes: object): void {
  party.outbox = party.outbox.map((bytes) => encodeMessage({ ...decodeMessage(bytes), ...changes } as Message));
}

describe('the opening of a channel with zero-fee commitments', () => {
  it('names bit 40 alone, no feerate, and 114 HTLCs', () => {
    const { alice } = new ChannelPair({ format: 'zero_fee' });
    alice.send({ type: 'open', pushMsat: 0n });
    expect(decodeMessage(alice.outbox[0]!)).toMatchObject({ feeratePerKw: 0, maxAcceptedHtlcs: 114 });
    expect(featureBits(alice.data.channelType!)).toEqual([40]);
    expect(commitmentWeight('zero_fee', 2 * 114)).toBeLessThanOrEqual(40_000);
  });

  it.each([
    ['open_channel', { feeratePerKw: 253 }, 'feerate_out_of_bounds'],
    ['open_channel', { maxAcceptedHtlcs: 115 }, 'max_accepted_htlcs'],
    ['accept_channel', { maxAcceptedHtlcs: 115 }, 'max_accepted_htlcs'],
    ['accept_channel', { channelType: channelTypeAnchors }, 'channel_type'],
  ])('refuses an %s with %o', (name, changes, code) => {
    const pair = new ChannelPair({ format: 'zero_fee' });
    pair.alice.send({ type: 'open', pushMsat: 0n });
    const sender = name === 'open_channel' ? pair.alice : pair.bob;
    if (sender === pair.bob) pair.deliverOne(pair.alice);
    alter(sender, changes);
    pair.settle();
    expect(pair.other(sender).data.failure?.code).toBe(code);
  });
});

describe('a channel with zero-fee commitments', () => {
  it('neither proposes nor takes a feerate, and stays open', () => {
    const { alice, bob } = open();
    alice.send({ type: 'setFeerate', feeratePerKw: 2_000 });
    expect(alice.outbox).toEqual([]);
    bob.send({ type: 'message', message: { type: 'update_fee', channelId: bob.data.channelId!, feeratePerKw: 0 } });
    expect(bob.told('disconnect')).toMatchObject([{ reason: expect.stringContaining('expected no update_fee') }]);
    expect([bob.state('lifecycle'), bob.data.feeUpdates]).toEqual(['normal', []]);
  });

  it('lets the opener spend all but its reserve', () => {
    const pair = open();
    const { data, htlcs } = pair.alice.actor.getSnapshot().context;
    expect(spendableMsat(negotiated(data), htlcs, 'local')).toBe(990_000_000n);
    addHtlc(pair.alice, 990_000_000n);
    pair.settle();
    expect(pair.bob.told('htlcReceived')).toHaveLength(1);
  });

  it('lets the accepter pay an opener that has less than its reserve', () => {
    const pair = new ChannelPair({ format: 'zero_fee' });
    reachNormal(pair, { pushMsat: 1_000_000_000n });
    addHtlc(pair.bob, 1_000_000n);
    pair.settle();
    expect(pair.alice.told('htlcReceived')).toHaveLength(1);
  });

  it("keeps its own limit on dust, and takes the peer's 114 HTLCs of dust without hanging up", () => {
    const policy = { dustLimitSatoshis: 1_000n };
    const own = open({ policy });
    for (let count = 0; count < 51; count++) addHtlc(own.alice, 999_000n);
    expect(own.alice.told('htlcRefused')).toHaveLength(1);
    const pair = open({ policy, policies: { alice: { maxDustHtlcExposureMsat: 10n ** 12n } } });
    for (let count = 0; count < 115; count++) addHtlc(pair.alice, 999_000n);
    pair.settle();
    expect([pair.alice.told('htlcRefused').length, pair.bob.told('disconnect')]).toEqual([1, []]);
  });

  it('names its type in a backup, as no channel with anchors does', () => {
    expect(featureBits(staticChannelOf(open().bob.data)!.channelType!)).toEqual([40]);
    expect(staticChannelOf(open({ format: 'anchors', isZeroConf: true }).bob.data)).not.toHaveProperty('channelType');
  });
});
