import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { formatOf } from '../../../machines/channel/opening/channel-type.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { STEPS_PER_SLICE } from '../../../src/common/runtime/slices.ts';
import { StorageError } from '../../../src/common/storage/database.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import {
  blockHandlers,
  channelWorld,
  networkHandlers,
  releasePeer,
  streamListener,
  turnHandlers,
} from '../../../src/node/handlers.ts';
import { NodeLifecycle } from '../../../src/node/node-lifecycle.ts';
import type { NodeParts } from '../../../src/node/node-parts.ts';
import { bytes, channelsOf, fake, fakeChannel, notedLog, OWN_KEY, PEER_KEY } from '../../harness/chain/fakes.ts';

/** Watches the method of this name in each part that has one. The result names the parts in which it was not called. */
function watchAll(node: object, method: string): () => string[] {
  const parts = Object.entries(node).filter(([, part]) => typeof part?.[method] === 'function');
  const spies = parts.map(([name, part]) => ({ name, spy: vi.spyOn(part as Record<string, () => void>, method) }));
  expect(spies.length).toBeGreaterThan(2);
  return () => spies.flatMap(({ name, spy }) => (spy.mock.calls.length === 0 ? `${name}.${method}` : []));
}

it('each part of a node hears of channels and blocks if it follows them, and is stopped with the node', async () => {
  const mesh = await Mesh.create({ seed: 'wiring', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  const { node } = alice;
  const methods = ['changed', 'blockConnected', 'watch', 'update', 'stop'].map((method) => watchAll(node, method));
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.settle();
  await mesh.outcome(node.stop());
  // That method is for stream channels.
  expect(methods.flatMap((unheard) => unheard())).toEqual(['peerStreams.changed']);
});

it('a node opens a channel with anchors by default, although its peer takes zero-fee commitments', async () => {
  const mesh = await Mesh.create({ seed: 'default format', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  expect(hasFeature(alice.node.peers.features(bob.nodeId), 'zero_fee_commitments')).toBe(true);
  expect(Array.from(alice.node.channels.all(), ({ data }) => formatOf(data))).toEqual(['anchors']);
});

/** Returns parts that note each call as "part.method". These members take the place of theirs. */
function notingParts(members: Record<string, object> = {}) {
  const calls: string[] = [];
  const partOf = (path: string, own: object = {}): object =>
    new Proxy(() => {}, {
      get: (_, name: string) =>
        name in own ? Reflect.get(own, name) : name === 'then' ? undefined : partOf(`${path}.${name}`),
      apply: () => void calls.push(path),
    });
  const parts = new Proxy(
    {},
    {
      get: (_, name: string) =>
        name === 'features' || name === 'peerLog' ? (members[name] ?? {}) : partOf(name, members[name]),
    },
  );
  return { parts: fake<NodeParts>(parts), calls };
}

it('a node knows its state and the chain before it meets a peer, and tells its features of each stage', async () => {
  const heard: string[] = [];
  const stages = ['loaded', 'beforePeers', 'afterPeers', 'chainCurrent', 'stop'];
  const feature = Object.fromEntries(stages.map((stage) => [stage, () => void heard.push(stage)]));
  const done = async () => {};
  const { parts, calls } = notingParts({
    features: { feature },
    tasks: { signal: new AbortController().signal },
    channels: channelsOf([]),
    options: { database: { all: () => [] } },
    reserve: { update: done },
    fees: { update: done },
    dualFundingWatch: { watch: done },
    zeroConfWatch: { watch: done },
    streamFunder: { resume: done },
  });
  const node = new NodeLifecycle(parts);
  await node.start();
  blockHandlers(parts).onCurrent();
  await node.stop();
  expect(heard).toEqual(stages);
  const order = [
    'payments.start',
    'unverifiedChannels.start',
    'towers.start',
    'follower.start',
    'options.network.start',
    'peers.dialNamed',
    'signingDelay.finish',
    'dispatcher.stop',
    'options.network.stop',
  ];
  expect(calls.filter((each) => order.includes(each))).toEqual(order);
});

describe('a node that is stopped while it starts', () => {
  it.each([
    ['backups', 'towers.start'],
    ['towers', 'waking.start'],
    ['follower', 'options.network.start'],
  ])('does not go on after its %s', async (part, next) => {
    const stopping = new AbortController();
    const { parts, calls } = notingParts({
      tasks: { signal: stopping.signal },
      channels: channelsOf([]),
      [part]: { start: () => stopping.abort(new Error('stopped')) },
    });
    await expect(new NodeLifecycle(parts).join()).rejects.toThrow('stopped');
    expect(calls).not.toContain(next);
  });

  it("dials a hub's peers in slices, and no further ones after a stop", async () => {
    const stopping = new AbortController();
    const schedule = (run: () => void): void => {
      stopping.abort(new Error('stopped'));
      run();
    };
    const { parts, calls } = notingParts({
      tasks: { signal: stopping.signal },
      channels: { all: () => Array.from({ length: 200 }, (_, index) => ({ index })) },
      options: { schedule },
    });
    await expect(new NodeLifecycle(parts).join()).rejects.toThrow('stopped');
    expect(calls.filter((call) => call === 'peers.want')).toHaveLength(STEPS_PER_SLICE);
  });

  it('stops a network that was still starting, and dials nobody', async () => {
    const stopping = new AbortController();
    const network = { start: () => stopping.abort(new Error('stopped')), stop: vi.fn() };
    const { parts, calls } = notingParts({
      tasks: { signal: stopping.signal },
      channels: channelsOf([]),
      options: { network },
    });
    await expect(new NodeLifecycle(parts).join()).rejects.toThrow('stopped');
    expect([network.stop.mock.calls.length, calls.includes('peers.dialNamed')]).toEqual([1, false]);
  });
});

describe('a stream channel that closes', () => {
  const stream = { role: 'payee', state: 'closing', voucher: 1 };

  it.each([
    ['is claimed anew when its payer pays more', stream, { voucher: 2 }, ['onchainResolver.update']],
    ['is not for any other change', stream, {}, []],
    ['is not by its payer', { ...stream, role: 'payer' }, { voucher: 2 }, []],
    ['unlike one that is open', { ...stream, state: 'open' }, { voucher: 2 }, []],
  ])('%s', (_name, before, change, expected) => {
    const { parts, calls } = notingParts();
    streamListener(parts)(fake({ ...before, ...change }), fake(before));
    expect(calls).toEqual(expected);
  });
});

describe('a peer', () => {
  it.each([
    ['with a channel is kept', [fakeChannel({ remoteNodeId: OWN_KEY }), fakeChannel()], true, []],
    [
      'without one is dropped, which is logged',
      [fakeChannel({ remoteNodeId: OWN_KEY })],
      false,
      [expect.stringContaining('forged gossip')],
    ],
  ])('that forges gossip %s', (_name, all, isKept, expected) => {
    const { logger, lines } = notedLog();
    const { parts, calls } = notingParts({
      channels: { ofPeer: (peer: string) => all.filter(({ data }) => hexOf(data.remoteNodeId) === peer) },
      peerLog: () => logger,
    });
    expect([networkHandlers(parts).onGossipDistrusted?.(hexOf(PEER_KEY)), lines, calls]).toEqual([
      isKept,
      expected,
      ['gossip.peerDistrusted'],
    ]);
  });

  it.each([
    ['a channel', [{}], false, false, []],
    ['a stream channel', [], true, false, []],
    ['a feature', [], false, true, []],
    ['nothing', [], false, false, ['peers.unwant']],
  ])('is dialled on if %s needs it, or else released', (_name, channels, isPaying, isNeeded, expected) => {
    const features = { idle: {}, other: { needsPeer: () => isNeeded } };
    const { parts, calls } = notingParts({
      channels: { ofPeer: () => channels },
      peerStreams: { isPaying: () => isPaying },
      features,
    });
    releasePeer(parts, 'peer');
    expect(calls).toEqual(expected);
  });

  it.each([
    ['neither', undefined, undefined, 0, false],
    ['our own messages', undefined, undefined, 1, true],
    ['its events', Promise.resolve(), undefined, 0, true],
    ['its gossip', undefined, Promise.resolve(), 0, true],
    ['both', Promise.resolve(), Promise.resolve(), 0, true],
  ])('gets more time for a pong if that waits behind a queue: %s', (_name, events, gossip, queued, isBusy) => {
    const { parts, calls } = notingParts({
      backlog: { waitFor: () => events },
      gossip: { waitFor: () => gossip },
      options: { network: { queuedBytes: () => queued } },
    });
    const pause = networkHandlers(parts).onMessage('peer', bytes(1));
    expect([calls.includes('peers.linkBusy'), pause !== undefined]).toEqual([isBusy, isBusy && queued === 0]);
  });

  it('is disconnected for a channel, and the estimate by which that may have refused its feerate is renewed', () => {
    const { parts, calls } = notingParts({ peerLog: () => undefined });
    const world = channelWorld(parts);
    world.disconnect('peer', 'a fault');
    world.requestDisconnect(fakeChannel(), 'a feerate');
    expect(calls).toEqual(['peers.disconnect', 'disconnectBackoff.request', 'feeEstimate.refresh']);
  });
});

describe('a failed turn', () => {
  it.each([
    [new StorageError('storage_full', 'full'), true],
    [new StorageError('storage_constraint', 'a row'), false],
    [new Error('a fault'), false],
  ])('restores channels and claims and ends openings, but stops the node only for the disk (%s)', (error, isFatal) => {
    const { parts, calls } = notingParts({ channels: { takeReloaded: () => [1] } });
    turnHandlers(parts).onDiscarded(error);
    expect(calls).toEqual(
      expect.arrayContaining([
        'dispatcher.submit',
        'onchainResolver.update',
        'opener.abortLost',
        'accepter.forgetLost',
      ]),
    );
    expect(calls.includes('options.onFatal')).toBe(isFatal);
  });

  it('stops the node if it was written, and its messages could not leave', () => {
    const { parts, calls } = notingParts();
    turnHandlers(parts).onReleaseFailed(new Error('a fault'));
    expect(calls).toContain('options.onFatal');
  });
});
