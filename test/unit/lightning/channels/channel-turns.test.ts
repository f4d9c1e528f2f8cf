/** Takes the channel manager and its outbox through turns, with stand-ins for the store and for all that they tell. */
import { Transaction } from 'bitcoinjs-lib';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { staticChannelOf } from '../../../../machines/channel/connection/recovering.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { atOnce } from '../../../../src/common/runtime/slices.ts';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { ChannelManager } from '../../../../src/lightning/channels/channel-manager.ts';
import { ChannelOutbox } from '../../../../src/lightning/channels/channel-outbox.ts';
import { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { HEAD, liveAt, sceneOf, storedAt } from '../../../harness/channel/live.ts';
import { fulfil } from '../../../harness/channel/states.ts';
import { fake, fakeTurn, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';

afterEach(() => void vi.restoreAllMocks());

const CALLS =
  `send disconnect requestDisconnect broadcastFunding broadcastChannelTx broadcastSplice broadcastDualFunding spliceFailed
  fundChannel releaseFunding announce revoking abandoning changed`.split(/\s+/);

function notedWorld(): Fake {
  const told: string[] = [];
  return { told, ...Object.fromEntries(CALLS.map((name) => [name, vi.fn(() => void told.push(name))])) };
}

/** The store has channel 0 in the state of the scene. */
function managing(scene = 'normal', options: object = {}) {
  const { snapshot, signer } = storedAt(scene);
  const store: Fake = {
    indexes: (which: string) => (which === 'live' ? [0] : []),
    load: (index: number) => (index === 0 ? storedAt(scene).snapshot : undefined),
    headToContinue: () => HEAD,
    nextIndex: () => 1,
    htlcs: { save: vi.fn(), past: vi.fn() },
    ...Object.fromEntries(['save', 'append', 'forget', 'pruneJournal', 'saveNextIndex'].map((name) => [name, vi.fn()])),
  };
  const [world, turn, dropped] = [notedWorld(), fakeTurn(), [] as string[]];
  const onDropped = (_: number, what: string) => void dropped.push(what);
  const manager = new ChannelManager(
    fake({ store, signer, clock: { now: () => 0 }, policy: defaultPolicy, onDropped, ...options }),
  );
  atOnce(manager.load());
  manager.start(world);
  const send = (event: object, channelIndex = 0) =>
    manager.handle({ to: 'channel', channelIndex, event: fake(event) }, turn);
  const commit = () => {
    manager.endTurn(turn);
    manager.persist();
    manager.committed();
    turn.commit();
  };
  /** Leaves the channel running and connected, with nothing noted. */
  const start = () => {
    send({ type: 'restored' });
    commit();
    manager.get(0)!.rollBack(snapshot, HEAD);
    world.told.length = 0;
    vi.clearAllMocks();
    return tools;
  };
  const create = (members: object = {}) =>
    manager.create({ ...snapshot.data, funding: undefined, channelId: undefined, ...members } as Fake);
  const tools = { manager, store, world, turn, dropped, send, commit, create, data: snapshot.data };
  return { ...tools, start };
}

const failOnce = (error: unknown = new Error('a fault')) =>
  vi.spyOn(LiveChannel.prototype, 'send').mockImplementationOnce(() => {
    throw error;
  });

function frozen() {
  const tools = managing().start();
  failOnce();
  expect(thrownBy(() => tools.send(fulfil(0n)))?.code).toBe('channel_fault');
  tools.manager.reset(true);
  tools.send({ type: 'restored' });
  tools.commit();
  tools.world.told.length = 0;
  vi.clearAllMocks();
  return tools;
}

describe('the channel manager', () => {
  it('finds a channel only for its peer, and by its temporary id only during the opening', () => {
    const { manager, data, create } = managing();
    const peer = hexOf(data.remoteNodeId);
    const found = (id: Uint8Array, nodeId = peer) => manager.find(nodeId, id)?.index;
    expect([found(data.channelId!), found(data.channelId!, 'other'), found(data.temporaryChannelId)]).toEqual([
      0,
      undefined,
      undefined,
    ]);
    create();
    expect([found(data.temporaryChannelId), found(filled(9))]).toEqual([1, undefined]);
  });

  it('names as past only the HTLCs that the channel no longer has', () => {
    const { manager, store } = managing();
    const known = [0n, 7n].map((id) => ({ direction: 'offered', id }));
    store.htlcs.past.mockReturnValue(known);
    expect([manager.pastHtlcs(0, 1), manager.pastHtlcs(3, 1)]).toEqual([[known[1]], known]);
  });

  it("gives a new channel the owner's to_self_delay for its peer", () => {
    const peer = hexOf(storedAt('normal').snapshot.data.remoteNodeId);
    const { create } = managing('normal', { toSelfDelays: new Map([[peer, 333]]) });
    const delays = [create(), create({ remoteNodeId: filled(2, 33) })].map(({ data }) => data.local.toSelfDelay);
    expect(delays).toEqual([333, defaultPolicy.toSelfDelay]);
  });

  it('recovers a channel from a backup, skips the used indexes, and writes both in that turn', () => {
    const { manager, store, turn, data, commit, send } = managing();
    manager.recover([{ ...staticChannelOf(data)!, channelIndex: 4 }], data.chainHash, 9, turn);
    expect(turn.events).toEqual([{ to: 'channel', channelIndex: 4, event: { type: 'recover' } }]);
    send({ type: 'recover' }, 4);
    commit();
    commit();
    expect([manager.get(4)?.data.isRecovered, store.saveNextIndex.mock.calls]).toEqual([true, [[9]]]);
    expect(store.save).toHaveBeenCalledOnce();
  });

  it.each([true, false])('signs at the end of the turn unless the signature is delayed (%s)', (isDelayed) => {
    const { send, commit, world } = managing().start();
    world.delaysSignature = () => isDelayed;
    send(fulfil(0n));
    commit();
    expect(world.send.mock.calls[0][1]).toHaveLength(isDelayed ? 1 : 2);
  });

  it('reports a written turn once, with the state before it and the HTLCs that moved', () => {
    const { manager, send, commit, world, store, data } = managing().start();
    const before = manager.get(0)!.value;
    send(fulfil(0n));
    send({ type: 'message', message: { type: 'warning', channelId: data.channelId, data: filled(65) } });
    commit();
    commit();
    expect(world.changed.mock.calls).toEqual([[manager.get(0), before, [expect.anything()]]]);
    expect([store.save, store.htlcs.save, store.append].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1]);
  });

  it('announces a revocation just before revoke_and_ack, and no other message', () => {
    const { send, world } = managing().start();
    vi.spyOn(LiveChannel.prototype, 'send').mockImplementation(() => {
      world.told.push('event');
      return { isInert: true, effects: [] };
    });
    for (const type of ['commitment_signed', 'revoke_and_ack']) send({ type: 'message', message: { type } });
    expect(world.told).toEqual(['event', 'revoking', 'event']);
  });

  it.each([
    [7, 1, 1, []],
    [6, 0, 2, []],
    [6, 1, 2, [[0, 1]]],
  ])(
    'after 6 entries, with a checkpoint every %i and %i entries to keep, appends %i rows',
    (checkpointEntries, keepEntries, rows, pruned) => {
      const { send, commit, store } = managing('normal', { journalLimits: { checkpointEntries, keepEntries } }).start();
      send({ type: 'disconnected' });
      commit();
      expect([store.append.mock.calls.length, store.pruneJournal.mock.calls]).toEqual([rows, pruned]);
    },
  );

  it.each([
    ['an accepter that has signed nothing', { isOpener: false }, 1],
    ['an opener', { isOpener: true }, 2],
  ])('stores no abandoned opening of %s, and then has the next index', (_, members, next) => {
    const { manager, store, send, commit, create } = managing();
    create(members);
    send({ type: 'disconnected' }, 1);
    commit();
    expect([manager.get(1), manager.nextIndex, store.save.mock.calls]).toEqual([undefined, next, []]);
  });
});

describe('a channel that is abandoned', () => {
  it.each([
    ['confirming', 'timed_out', {}, [1, 0, 2]],
    ['confirming', 'place_needed', {}, [0, 1, 2]],
    ['opening', 'timed_out', { funding: {} }, [0, 0, 2]],
    ['opening', 'timed_out', {}, [0, 0, 1]],
  ])(
    'while %s (%s, %j) is stored unless it made room, and keeps its index if it may have signed',
    (before, code, data, expected) => {
      const { manager, store, send, commit, create } = managing();
      const channel = create({ isOpener: false });
      commit();
      const lifecycle = vi.spyOn(channel, 'lifecycle', 'get').mockReturnValue(fake(before));
      vi.spyOn(channel, 'send').mockImplementation(() => {
        lifecycle.mockReturnValue('abandoned');
        vi.spyOn(channel, 'data', 'get').mockReturnValue(fake({ ...channel.data, ...data, failure: { code } }));
        return { isInert: false, effects: [] };
      });
      send({ type: 'fundingTimedOut' }, 1);
      commit();
      expect([store.save.mock.calls.length, store.forget.mock.calls.length, manager.nextIndex]).toEqual(expected);
    },
  );
});

describe('after a discarded turn', () => {
  it("a channel keeps its connection if the fault was another's, and nothing of the turn leaves", () => {
    const { manager, send, commit, world } = managing().start();
    const channel = manager.get(0)!;
    send(fulfil(0n));
    manager.reset(true);
    commit();
    expect([manager.get(0) === channel, channel.isUsable, channel.isReadyToSign]).toEqual([true, true, false]);
    expect([world.told, manager.takeReloaded()]).toEqual([[], []]);
  });

  it.each([
    ['the turn is not repeated', true, (manager: ChannelManager) => manager.reset()],
    ['it had just come from disk', false, (manager: ChannelManager) => manager.reset(true)],
    [
      'its connection ended in that turn',
      true,
      (manager: ChannelManager) => {
        manager.connectionEnded(manager.get(0)!.nodeId)();
        manager.reset(true);
      },
    ],
  ])('a channel comes from disk and disconnects if %s', (_, isRunning, discard) => {
    const tools = managing();
    const { manager, send, world } = isRunning ? tools.start() : tools;
    send(fulfil(0n));
    discard(manager);
    expect([manager.get(0)!.isFromDisk, world.told, manager.takeReloaded(), manager.takeReloaded()]).toEqual([
      true,
      ['disconnect'],
      [0],
      [],
    ]);
  });

  it('an opening is gone, with its UTXOs and its fault', () => {
    const { manager, send, world, create } = managing();
    create();
    failOnce();
    expect(() => send({ type: 'open', pushMsat: 0n }, 1)).toThrow('channel 1 is frozen: a fault');
    expect(manager.hasFrozen).toBe(true);
    manager.reset(true);
    expect([manager.get(1), manager.hasFrozen, world.told]).toEqual([
      undefined,
      false,
      ['releaseFunding', 'disconnect'],
    ]);
  });

  it.each([
    [new StorageError('storage_io', 'no disk'), false],
    [new StorageError('storage_constraint', 'a bad row'), true],
    [Object.assign(new Error('a bad value'), { endsTransaction: true }), true],
  ])('a write that failed with "%s" has frozen the channel: %s', (error, isFrozen) => {
    const { manager, send, store } = managing().start();
    store.save.mockImplementation(() => {
      throw error;
    });
    send(fulfil(0n));
    expect([thrownBy(() => manager.persist()) === error, manager.isFrozen(0)]).toEqual([!isFrozen, isFrozen]);
  });
});

describe('a frozen channel', () => {
  it('stays offline, writes nothing for an idle event, and can still force close', () => {
    const { manager, send, commit, world, dropped } = frozen();
    send({ type: 'connected' });
    send({ type: 'fundingTimedOut' });
    commit();
    expect([manager.get(0)!.value.connection, world.told]).toEqual(['offline', []]);
    send({ type: 'forceClose', reason: 'asked' });
    send({ type: 'fundingTimedOut' });
    commit();
    expect(world.told).toEqual(expect.arrayContaining(['changed', 'broadcastChannelTx']));
    expect([manager.faultOf(0), manager.faultOf(1), dropped]).toEqual([
      { reason: 'a fault', isHalted: false },
      undefined,
      [],
    ]);
  });

  it('drops an event or an effect at which its fault strikes again, and discards no turn', () => {
    const { manager, send, dropped } = frozen();
    failOnce();
    send({ type: 'forceClose', reason: 'asked' });
    expect([dropped, manager.get(0)!.lifecycle]).toEqual([['forceClose'], 'normal']);
    vi.spyOn(ChannelOutbox.prototype, 'put').mockImplementation(() => {
      throw new Error('no signer');
    });
    send({ type: 'forceClose', reason: 'asked' });
    expect(dropped).toContain('broadcastCommitment');
  });

  it('takes no event at all once it cannot be written', () => {
    const { manager, send, store } = frozen();
    store.save.mockImplementation(() => {
      throw new Error('too large');
    });
    send({ type: 'forceClose', reason: 'asked' });
    expect(() => manager.persist()).toThrow('too large');
    manager.reset(true);
    send({ type: 'forceClose', reason: 'asked' });
    expect([manager.faultOf(0), manager.get(0)!.lifecycle]).toEqual([
      { reason: 'too large', isHalted: true },
      'normal',
    ]);
  });
});

describe('the outbox', () => {
  function outboxOf(channel: Fake = { index: 3, nodeId: 'peer' }) {
    const [world, turn] = [notedWorld(), fakeTurn()];
    const outbox = new ChannelOutbox(world);
    const put = (effect: object, message?: Uint8Array) => outbox.put(channel, fake(effect), message, turn);
    const end = () => {
      outbox.endTurn(turn);
      turn.commit();
    };
    return { world, turn, outbox, put, end, say: (byte: number) => put({ type: 'send' }, filled(byte, 1)) };
  }
  const raw = new Transaction();
  raw.addInput(filled(1), 0);
  const effectOf = (scene: string, type: string): Fake => {
    const { pair, victim } = sceneOf(scene);
    return pair[victim].effects.findLast((effect) => effect.type === type);
  };

  it.each([
    ['fundChannel', 'fundChannel'],
    ['releaseFunding', 'releaseFunding'],
    ['broadcastFunding', 'broadcastFunding'],
    ['spliceFailed', 'spliceFailed'],
    ['broadcastTransaction', 'broadcastChannelTx'],
    ['announceChannel', 'announce'],
  ])('performs %s only after the commit', (type, call) => {
    const { world, put, end } = outboxOf();
    put({ type, transaction: raw.toBuffer() });
    expect(world.told).toEqual([]);
    end();
    expect(world.told).toEqual([call]);
  });

  it.each([
    ['closing.mutual', 'broadcastClosing', 'broadcastChannelTx'],
    ['closing.simple.ready', 'broadcastSimpleClose', 'broadcastChannelTx'],
    ['failed', 'broadcastCommitment', 'broadcastChannelTx'],
    ['pending', 'broadcastSplice', 'broadcastSplice'],
  ])('in %s signs the transaction of %s, and broadcasts it after the commit', (scene, type, call) => {
    const { world, put, end } = outboxOf(liveAt(scene));
    put(effectOf(scene, type));
    expect(world.told).toEqual([]);
    end();
    expect([world.told, world[call].mock.calls[0][0].hasWitnesses()]).toEqual([[call], true]);
  });

  it.each([
    ['closing.mutual', 'broadcastClosing'],
    ['pending', 'broadcastSplice'],
  ])('in %s drops %s once the funding output is spent', (scene, type) => {
    const { keys, data } = liveAt(scene);
    const { world, put, end } = outboxOf({ keys, data: { ...data, splices: [], fundingSpend: {} } });
    put(effectOf(scene, type));
    end();
    expect(world.told).toEqual([]);
  });

  it('tells of HTLCs and of an abandoned channel within the turn', () => {
    const { world, turn, put } = outboxOf();
    put({ type: 'htlcEnded' });
    put({ type: 'channelAbandoned' });
    const event = { type: 'htlcNotice', channelIndex: 3, notice: { type: 'htlcEnded' } };
    expect([turn.events, world.told]).toEqual([[{ to: 'payments', event }], ['abandoning']]);
  });

  it('sends the queued messages once, and before it disconnects', () => {
    const { world, put, say, end } = outboxOf();
    say(1);
    say(2);
    put({ type: 'disconnect', reason: 'why' });
    end();
    expect([world.told, world.send.mock.calls]).toEqual([
      ['send', 'requestDisconnect'],
      [['peer', [filled(1, 1), filled(2, 1)]]],
    ]);
  });

  it('drops messages until the channels have heard of the last disconnection', () => {
    const { world, outbox, say, end } = outboxOf();
    const [first, second] = [outbox.connectionEnded('peer'), outbox.connectionEnded('peer')];
    say(1);
    expect(outbox.wasDisconnectedInTurn('peer')).toBe(false);
    first();
    say(2);
    second();
    say(3);
    end();
    expect([world.send.mock.calls, outbox.wasDisconnectedInTurn('peer')]).toEqual([[['peer', [filled(3, 1)]]], true]);
    outbox.clear();
    expect(outbox.wasDisconnectedInTurn('peer')).toBe(false);
  });
});
