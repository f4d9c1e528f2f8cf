/** The signer refuses a revoked commitment of ours. The outbox gets the effect that a faulty chart would give it. */
import { afterEach, expect, it } from 'vitest';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { ChannelOutbox, type ChannelEffectHandlers } from '../../../../src/lightning/channels/channel-outbox.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { benches, benchWith } from '../../../harness/node/bench.ts';
import { preimage, Remote } from '../../../harness/node/remote.ts';

afterEach(() => {
  for (const database of new Set(benches.splice(0).map((bench) => bench.database))) database.close();
});

/** Returns the effect that broadcasts the channel's present commitment. */
function broadcastOf({ data, htlcs, keys }: LiveChannel) {
  const pointOf = (number: number): Uint8Array => keys.channel.perCommitmentPoint(number);
  const commitment = localCommitment(negotiated(data), htlcs, pointOf, 'latest');
  return { type: 'broadcastCommitment', commitment, remoteSignature: data.localSignatures!.signature } as const;
}

/** Returns how many transactions leave for the effect, or the code of the refusal. */
function perform(channel: LiveChannel, effect: ReturnType<typeof broadcastOf>): number | string {
  let broadcasts = 0;
  const outbox = new ChannelOutbox({ broadcastChannelTx: () => void broadcasts++ } as unknown as ChannelEffectHandlers);
  try {
    outbox.put(channel, effect, undefined, { dispatch: () => {}, afterCommit: (action) => action() });
  } catch (error) {
    return (error as { code: string }).code;
  }
  return broadcasts;
}

/** Returns a channel that has revoked its commitment 0, and the effect that would have broadcast that one. */
function afterOneRevocation() {
  const bench = benchWith('alice');
  const alice = new Remote(bench, { fundingSatoshis: 1_000_000n });
  alice.reachNormal({ pushMsat: 500_000_000n });
  const first = broadcastOf(bench.channelOf('alice'));
  const at = bench.left.length;
  const add = {
    type: 'addHtlc',
    reference: '1',
    amountMsat: 50_000_000n,
    paymentHash: sha256(preimage(1)),
    cltvExpiry: 500,
    onionRoutingPacket: new Uint8Array(1366),
  } as const;
  bench.run((turn) => turn.dispatch({ to: 'channel', channelIndex: 0, event: add }));
  alice.settle(at);
  const channel = bench.channelOf('alice');
  const sent = bench.left.flatMap((each) => (typeof each === 'string' ? [] : each.message.type));
  expect(sent).toContain('revoke_and_ack');
  expect([first.commitment.commitmentNumber, channel.data.localCommitmentNumber]).toEqual([0, 1]);
  return { channel, first };
}

it('signs and broadcasts our latest commitment', () => {
  const { channel } = afterOneRevocation();
  expect(perform(channel, broadcastOf(channel))).toBe(1);
});

it('refuses to sign a commitment of ours whose secret the peer has', () => {
  const { channel, first } = afterOneRevocation();
  expect(perform(channel, first)).toBe('commitment_revoked');
});
