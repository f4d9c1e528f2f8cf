import { afterEach, describe, expect, it } from 'vitest';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { channelIdOfFunding } from '../../../../machines/channel/opening/channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { findChannel } from '../../../../src/api/answers/refs/find-channel.ts';
import { channelAt } from '../../../../src/features/lnd/calls/channels-views.ts';
import { isAmong, knownAs } from '../../../../src/lightning/backup/restore.ts';
import { withoutFalseTwins } from '../../../../src/lightning/channels/twins.ts';
import { benches, benchWith, idOf, type Bench } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';

afterEach(() => {
  for (const database of new Set(benches.splice(0).map((bench) => bench.database))) database.close();
});

const nodeOf = ({ channels, store }: Bench) =>
  ({ channels, channelStore: store, gossip: { store: { alias: () => undefined } } }) as never;
const outpointOf = ({ funding }: Remote) => ({ txid: funding.getHash(), outputIndex: 0 });
const statesOf = (bench: Bench, name: string) => bench.channels.ofPeer(idOf(name)).map(({ lifecycle }) => lifecycle);
const namedBy = (bench: Bench, { funding, data }: Remote) =>
  [`${funding.getId()}:0`, hexOf(channelIdOf(data))].map((name) =>
    hexOf(findChannel(nodeOf(bench), name).snapshot.data.remoteNodeId),
  );
const ALICE = [idOf('alice'), idOf('alice')];

function withRealChannel() {
  const bench = benchWith('alice', 'carol');
  const alice = new Remote(bench);
  alice.reachNormal();
  return { bench, alice };
}

describe('a funding_created', () => {
  it.each([0, 1])('with the id of a confirmed channel is refused (output %i)', (outputIndex) => {
    const { bench, alice } = withRealChannel();
    const carol = new Remote(bench, { name: 'carol' });
    const txid = channelIdOfFunding(alice.funding.getHash(), outputIndex);
    carol.reachConfirming({ outpoint: { txid, outputIndex } });
    expect(carol.data.failure?.reason).toBe('expected a funding outpoint and a channel id that are not in use');
    expect([statesOf(bench, 'alice'), statesOf(bench, 'carol')]).toEqual([['normal'], []]);
  });

  it('is accepted after another peer has claimed its outpoint, and the confirmation ends the false channel', () => {
    const bench = benchWith('alice', 'carol');
    const alice = new Remote(bench);
    alice.propose();
    new Remote(bench, { name: 'carol' }).reachConfirming({ outpoint: outpointOf(alice) });
    alice.settle();
    const claimed = knownAs(bench.channelOf('carol').data);
    expect(isAmong([claimed])({ channelIndex: 7, funding: outpointOf(alice) })).toBe(false);
    alice.confirm();
    expect([statesOf(bench, 'alice'), statesOf(bench, 'carol')]).toEqual([['normal'], []]);
    expect(namedBy(bench, alice)).toEqual(ALICE);
  });
});

describe('the real channel keeps its names', () => {
  it('beside an older twin that an earlier version has stored', () => {
    const bench = benchWith('alice', 'carol');
    const [carol, alice] = [new Remote(bench, { name: 'carol' }), new Remote(bench)];
    carol.propose();
    alice.reachNormal();
    // The real outpoint is known only now, so a second bench with the same keys yields the message.
    const twin = new Remote(benchWith('carol'), { name: 'carol' });
    twin.propose({ outpoint: outpointOf(alice) });
    carol.outbox = twin.outbox;
    carol.fundUnchecked();
    const restarted = bench.restarted();
    expect(statesOf(restarted, 'carol')).toEqual(['confirming']);
    expect(namedBy(restarted, alice)).toEqual(ALICE);
    expect(channelAt(nodeOf(restarted), `${alice.funding.getId()}:0`)?.nodeId).toBe(idOf('alice'));
  });

  it('while a peer uses its id as a temporary id', () => {
    const { bench, alice } = withRealChannel();
    new Remote(bench, { name: 'carol', temporaryChannelId: channelIdOf(alice.data) }).propose();
    expect(statesOf(bench, 'carol')).toEqual(['opening']);
    expect(namedBy(bench, alice)).toEqual(ALICE);
  });

  it('after it has closed', () => {
    const { bench, alice } = withRealChannel();
    bench.database.run('UPDATE channels SET ended = 1');
    const later = bench.restarted();
    later.connect('carol');
    new Remote(later, { name: 'carol' }).reachConfirming({ outpoint: outpointOf(alice) });
    expect(statesOf(later, 'carol')).toEqual(['confirming']);
    expect(namedBy(later, alice)).toEqual(ALICE);
  });

  const [funding, other] = [1, 2].map((byte) => ({ txid: new Uint8Array(32).fill(byte), outputIndex: 0 }));
  it.each([
    ['we opened it', { funding, isOpener: true }],
    ['it is dual-funded', { funding, dualFunding: {} }],
    ['it is zero-conf', { funding, isZeroConf: true }],
    ['its splice is pending', { funding: other, shortChannelId: 1n, splices: [{ funding }] }],
    ['it was spliced', { funding: other, shortChannelId: 1n, formerFundings: [{ funding }] }],
  ])('if %s', (_case, real) => {
    const channels = [{ funding }, real].map((data, id) => ({ ...data, channelId: Uint8Array.of(id) }));
    expect(withoutFalseTwins(channels, (data) => data as unknown as ChannelData)).toEqual([channels[1]]);
  });
});
