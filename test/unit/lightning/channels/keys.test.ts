import { describe, expect, it, vi } from 'vitest';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { encodeWitness } from '../../../../machines/interactive/witnesses.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { ChannelIndexes } from '../../../../src/lightning/channels/channel-indexes.ts';
import { ChannelManager } from '../../../../src/lightning/channels/channel-manager.ts';
import { JournalKeys } from '../../../../src/lightning/channels/journal-keys.ts';
import { ChannelReplay } from '../../../../src/lightning/channels/replay.ts';
import { backupChannel } from '../../../harness/backup/fixtures.ts';
import { fake, fakeTurn, filled, thrownBy } from '../../../harness/fakes.ts';
import { benchWith } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';

describe('the index of a channel', () => {
  it('is used again, with its derived keys, only if it was the last one', () => {
    const channel = vi.fn((channelIndex: number) => ({ channelIndex }));
    const saveNextIndex = vi.fn();
    const indexes = new ChannelIndexes(fake({ store: { nextIndex: () => 5, saveNextIndex }, signer: { channel } }));
    const [first, second] = [indexes.keysOf(indexes.take()), indexes.keysOf(indexes.take())];
    indexes.takeBack(5, first);
    indexes.takeBack(6, second);
    indexes.skipTo(3);
    expect([indexes.keysOf(indexes.take()), channel.mock.calls, indexes.keysOf(7).channel]).toEqual([
      second,
      [[5], [6], [7]],
      { channelIndex: 7 },
    ]);
    for (let turn = 0; turn < 2; turn++) {
      indexes.persist();
      indexes.committed();
    }
    expect(saveNextIndex.mock.calls).toEqual([[7]]);
  });

  it('stays used after a restore whose turn is discarded, while the channel is gone', () => {
    const store = { indexes: () => [], nextIndex: () => 0, load: () => undefined };
    const channels = new ChannelManager(
      fake({ store, signer: signerOf('alice'), policy: defaultPolicy, clock: new VirtualClock() }),
    );
    channels.start(fake({ releaseFunding: () => {}, disconnect: () => {} }));
    channels.recover([backupChannel('alice', 2)], filled(1), 50, fakeTurn());
    expect(channels.get(2)?.data.isRecovered).toBe(true);
    channels.reset();
    expect([channels.get(2), channels.nextIndex]).toEqual([undefined, 50]);
  });
});

describe('a replay of the journal', () => {
  const point = secp256k1.publicKey(filled(1));

  it.each([
    ['no witness', []],
    ['a witness without a signature', [encodeWitness([filled(1, 71), point])]],
  ])('reports a mismatch for a tx_signatures with %s', (_, witnesses) => {
    const bytes = encodeMessage(fake({ type: 'tx_signatures', channelId: filled(1), txid: filled(2), witnesses }));
    const { onchain } = fake(new JournalKeys(() => fake({})).forMessage(bytes));
    expect(thrownBy(() => onchain.signInput(filled(3))).code).toBe('replay_mismatch');
  });

  it('reports a mismatch for two points of one commitment, also in a copy', () => {
    const keys = new JournalKeys(() => fake({}));
    keys.notePoint(1, point);
    const copy = keys.copy(() => fake({}));
    expect([point, filled(2, 33)].map((each) => thrownBy(() => copy.notePoint(1, each))?.code)).toEqual([
      undefined,
      'replay_mismatch',
    ]);
  });

  it('gives each message that the channel sent, signed or not', () => {
    const bench = benchWith('alice');
    new Remote(bench).reachNormal();
    bench.disconnect('alice');
    bench.connect('alice');
    const replay = new ChannelReplay();
    const sent = bench.store.journal(0, 0, 100).flatMap((entry) => replay.step(entry).sent.map(({ type }) => type));
    expect(sent).toEqual(
      expect.arrayContaining(['accept_channel', 'funding_signed', 'channel_ready', 'channel_reestablish']),
    );
  });
});
