import { describe, expect, it } from 'vitest';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import {
  addHtlc,
  ChannelPair,
  FUNDING_TXID,
  reachConfirming,
  reachNormal,
  type Party,
} from '../../../harness/channel/pair.ts';

describe('a channel that was opened without aliases', () => {
  it('gives the peer one while it is connected, once, and both keep it', () => {
    const pair = new ChannelPair();
    const { alice, bob } = pair;
    reachNormal(pair);
    addHtlc(alice, 5_000_000n);
    pair.settle();
    const { remoteNextPoint } = bob.data;
    pair.disconnect();
    alice.send({ type: 'giveAlias', alias: 1n });
    pair.reconnect();
    for (const alias of [2n, 3n]) alice.send({ type: 'giveAlias', alias });
    expect(alice.outbox.map(decodeMessage)).toMatchObject([{ type: 'channel_ready', shortChannelIdAlias: 2n }]);
    pair.settle();
    for (const party of [alice, bob]) party.restart();
    expect([alice.data.localAlias, bob.data]).toMatchObject([2n, { remoteAlias: 2n, remoteNextPoint }]);
  });

  it("keeps the peer's latest alias, also when a later channel_ready has none", () => {
    const pair = new ChannelPair();
    reachNormal(pair);
    const { bob } = pair;
    const secondPerCommitmentPoint = bob.data.remoteNextPoint!;
    const ready = { type: 'channel_ready', channelId: channelIdOf(bob.data), secondPerCommitmentPoint } as const;
    for (const message of [{ ...ready, shortChannelIdAlias: 5n }, { ...ready, shortChannelIdAlias: 6n }, ready])
      bob.send({ type: 'message', message });
    expect(bob.data.remoteAlias).toBe(6n);
  });
});

describe('the accepter of a zero-conf channel whose funding never confirms', () => {
  function accepter(pushMsat: bigint, hasHtlc: boolean): Party {
    const pair = new ChannelPair({ isZeroConf: true });
    reachConfirming(pair, { pushMsat });
    if (hasHtlc) for (const party of [pair.alice, pair.bob]) addHtlc(party, 5_000_000n);
    pair.settle();
    pair.bob.send({ type: 'fundingTimedOut' });
    return pair.bob;
  }

  it('forgets it if nothing in it is its own', () => {
    expect(accepter(0n, false).state('lifecycle')).toBe('abandoned');
  });

  it('keeps it with money in it until it has failed, and then gives its HTLCs up', () => {
    const bob = accepter(100_000_000n, true);
    expect(bob.state('lifecycle')).toBe('normal');
    bob.send({ type: 'forceClose' });
    bob.send({ type: 'fundingTimedOut' });
    expect(bob.state('lifecycle')).toBe('abandoned');
    expect([bob.told('htlcReturned'), bob.told('htlcEnded')]).toMatchObject([
      [{ code: 'permanent_channel_failure', htlc: { direction: 'offered' } }],
      [{ removal: { kind: 'failed' }, htlc: { direction: 'received' } }],
    ]);
  });
});

it('takes only the first channel_ready that overtakes funding_signed', () => {
  const pair = new ChannelPair({ isZeroConf: true });
  const { alice, bob } = pair;
  alice.send({ type: 'open', pushMsat: 0n });
  pair.settle();
  alice.send({ type: 'fundingReady', transaction: Uint8Array.of(1), txid: FUNDING_TXID, outputIndex: 1 });
  pair.deliverOne(alice);
  const message = decodeMessage(bob.outbox.at(-1)!);
  alice.send({ type: 'message', message });
  const { context } = alice.actor.getSnapshot();
  expect(context.data.remoteNextPoint).toBeDefined();
  alice.send({ type: 'message', message });
  expect(alice.actor.getSnapshot().context).toBe(context);
});

it('refuses zero-conf for a channel that the node did not make so', () => {
  const { alice } = new ChannelPair({ isZeroConf: true });
  const { bob } = new ChannelPair();
  alice.send({ type: 'open', pushMsat: 0n });
  bob.send({ type: 'message', message: decodeMessage(alice.outbox[0]!) });
  expect(bob.data.failure?.code).toBe('channel_type');
});
