/** The rules of a message also hold in the short and rare states of a close, a quiescence and a splice. */
// @module-tag long
import { equals } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { MAX_CLOSES } from '../../../../machines/channel/simple-close/closes.ts';
import { decodeMessage, type MessageName } from '../../../../protocols/wire/messages.ts';
import { signedClosing } from '../../../../src/lightning/channels/channel-wire.ts';
import { answerTo, recover } from '../../../harness/channel/answers.ts';
import { addHtlc, ChannelPair, fundingDepth, reachNormal, type Party } from '../../../harness/channel/pair.ts';
import { changed, expectRefusal, genuine, type Change } from '../../../harness/channel/rule-cases.ts';
import {
  askToSplice,
  complaintsOf,
  ELSEWHERE,
  hear,
  SPLICING,
  splicingPair,
  talk,
  typesIn,
} from '../../../harness/channel/splices.ts';
import { close, scenes, turnEnded, type Scene } from '../../../harness/channel/states.ts';
import { forceClose } from '../../../harness/endings/forwarding-line.ts';

const SIMPLE = ['option_simple_close'] as const;
const NO_SCRIPT = { scriptpubkey: Uint8Array.of(1, 2, 3) };

function after(name: string, then: (pair: ChannelPair) => void): Scene {
  const scene = scenes[name]!();
  then(scene.pair);
  return scene;
}

/** Both have the other's channel_reestablish, and nothing that follows it. */
function resume(pair: ChannelPair): void {
  pair.disconnect();
  for (const party of [pair.alice, pair.bob]) party.send({ type: 'connected', features: SIMPLE });
  for (const party of [pair.alice, pair.bob]) pair.deliverOne(party);
}

const rare: Record<string, () => Scene> = {
  'shuttingDown, never ready': () => after('confirming, shallow', ({ alice }) => alice.send(close)),
  'signingClose.resuming': () => after('signingClose.ready', resume),
  'closing.simple.proposed': () =>
    after('closing.simple.ready', ({ alice }) => alice.send({ ...close, feeratePerKw: 5_000 })),
  'closing.simple.resuming': () => after('closing.simple.ready', resume),
  'paused.requested': () =>
    after('normal, may be spliced', ({ alice }) => {
      addHtlc(alice, 1_000_000n);
      alice.send({ type: 'quiesce' });
    }),
  'paused.sent': () => after('normal, may be spliced', ({ alice }) => alice.send({ type: 'quiesce' })),
  'pending, paused': () =>
    after('pending', (pair) => {
      pair.bob.send({ type: 'quiesce' });
      talk(pair);
    }),
};

const sceneOf = (name: string): Scene => (rare[name] ?? scenes[name]!)();
const victimOf = ({ pair, victim }: Scene): Party => pair[victim];
const answerIn = <N extends MessageName>(scene: Scene, type: N, change: Change<N> = {}): string =>
  answerTo(victimOf(scene), changed(scene, type, change)).kind;

describe('a message that breaks a rule', () => {
  it.each([
    ['confirming, shallow', 'shutdown', NO_SCRIPT, 'shutdown_script'],
    ['shuttingDown.requested', 'shutdown', NO_SCRIPT, 'shutdown_script'],
    ['shuttingDown.replying', 'shutdown', NO_SCRIPT, 'shutdown_script_changed'],
    ['negotiatingClose, opener', 'shutdown', NO_SCRIPT, 'shutdown_script_changed'],
    ['closing.mutual', 'shutdown', NO_SCRIPT, 'shutdown_script_changed'],
    ['signingClose.ready', 'shutdown', NO_SCRIPT, 'shutdown_script'],
    ['closing.simple.resuming', 'shutdown', NO_SCRIPT, 'shutdown_script'],
    ['shuttingDown, never ready', 'channel_ready', { channelId: new Uint8Array(32).fill(9) }, 'wrong_channel_id'],
    ['shuttingDown.draining', 'update_fail_htlc', { id: 7n }, 'remove_unknown_htlc'],
    ['shuttingDown.requested', 'update_add_htlc', { amountMsat: 0n }, 'add_below_minimum'],
    ['shuttingDown.sent', 'update_add_htlc', { amountMsat: 0n }, 'add_below_minimum'],
    ['signingClose.resuming', 'closing_complete', {}, 'invalid_closing_signature'],
    ['closing.simple.proposed', 'closing_complete', {}, 'invalid_closing_signature'],
    ['closing.simple.resuming', 'closing_complete', {}, 'invalid_closing_signature'],
    ['closing.simple.proposed', 'closing_sig', {}, 'closing_terms'],
    ['paused.requested', 'stfu', { initiator: 2 }, 'stfu_initiator'],
    ['paused.sent', 'stfu', { initiator: 2 }, 'stfu_initiator'],
    ['negotiating.proposed', 'splice_ack', { fundingContributionSatoshis: -400_000n }, 'splice_unaffordable'],
    ['pending, paused', 'tx_init_rbf', { fundingOutputContribution: -400_000n }, 'splice_unaffordable'],
  ] as const)('costs the connection in %s: %s', (name, type, change, code) => {
    const scene = sceneOf(name);
    expectRefusal(scene, changed(scene, type, change as never), code, 'warning');
  });

  it('costs the connection if it is an early closing_signed', () => {
    const pair = splicingPair();
    pair.alice.send({ type: 'setFeerate', feeratePerKw: 2_000 });
    pair.alice.send(turnEnded);
    pair.alice.send(close);
    talk(pair, 'bob commitment_signed');
    const scene = { pair, victim: 'bob' } as const;
    expect(pair.bob.state('lifecycle')).toBe('shuttingDown.draining');
    expectRefusal(scene, changed(scene, 'closing_signed', {}), 'invalid_closing_signature', 'warning');
  });

  it("is not kept if it signs a splice whose coins were freed before the peer's commitment came", () => {
    const scene = after('signing.awaitingCommitment', ({ alice }) => alice.send({ type: 'spliceCoinsFreed' }));
    expect(answerIn(scene, 'commitment_signed')).toBe('warning');
    expect(scene.pair.alice.data.splices![0]!.localSignatures).toBeUndefined();
  });
});

describe('a message that is repeated', () => {
  it.each([
    'confirming, theirs received',
    'negotiatingClose, opener',
    'signingClose.ready',
    'closing.mutual',
    'closing.simple.ready',
  ])('may bring a new alias in %s', (name) => {
    const scene = sceneOf(name);
    expect(answerIn(scene, 'channel_ready', { shortChannelIdAlias: 77n })).toBe('taken');
    expect(victimOf(scene).data.remoteAlias).toBe(77n);
  });

  it.each([
    ['shuttingDown.requested', true],
    ['shuttingDown.sent', false],
  ])('is ignored if it adds an HTLC that is signed already, in %s', (state, isBusy) => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    addHtlc(bob, 1_000_000n);
    bob.send(turnEnded);
    const add = genuine(bob, 'update_add_htlc');
    while (pair.deliverOne(bob));
    if (!isBusy) alice.send(turnEnded);
    alice.send(close);
    expect(alice.state('lifecycle')).toBe(state);
    expect(answerTo(alice, add).kind).toBe('ignored');
  });

  it('is ignored if it has the signatures of a pending splice', () => {
    const { pair } = scenes['signing.awaitingSignatures']!();
    const signatures = genuine(pair.bob, 'tx_signatures');
    talk(pair);
    expect(pair.alice.state('funding')).toBe('pending');
    expect(answerTo(pair.alice, signatures).kind).toBe('ignored');
  });

  it.each(['negotiating.requested', 'signing.signedFirst'])('gets no second echo if it is a tx_abort in %s', (name) => {
    const scene = sceneOf(name);
    expect([answerIn(scene, 'tx_abort'), answerIn(scene, 'tx_abort')]).toEqual(['aborted', 'ignored']);
    expect(victimOf(scene).state('funding')).toBe(name);
  });
});

it('a channel of an earlier version that waits for the peer repeats its channel_ready with the new alias', () => {
  const party = victimOf(sceneOf('confirming, deep'));
  party.send({ type: 'giveAlias', alias: 77n });
  expect(decodeMessage(party.outbox.at(-1)!)).toMatchObject({ type: 'channel_ready', shortChannelIdAlias: 77n });
});

it("a journal's replay of a restart before the peer's channel_reestablish ends where the restart does", () => {
  const { alice } = sceneOf('reestablishing').pair;
  const replayed = alice.clone();
  alice.restart();
  replayed.send({ type: 'restored' });
  expect([replayed.state('connection'), replayed.data]).toEqual([alice.state('connection'), alice.data]);
});

describe('a close', () => {
  it('does not offer again a replacement whose fee the peer has refused', () => {
    const scene = sceneOf('closing.simple.proposed');
    const { alice } = scene.pair;
    answerIn(scene, 'warning');
    expect(alice.data.closing.refusedFeeratePerKw).toBe(5_000);
    const told = alice.told('send').length;
    recover(scene.pair);
    const sent = alice.told('send').slice(told);
    expect(sent.map(({ message }) => message.type)).not.toContain('closing_complete');
    expect(alice.state('lifecycle')).toBe('closing.simple.ready');
  });

  it('that is asked for before the funding is deep has the script and the feerate of the command', () => {
    const { pair } = sceneOf('confirming, shallow');
    pair.alice.send({ ...close, scriptpubkey: ELSEWHERE, feeratePerKw: 2_000 });
    pair.settle();
    const { closing, remoteSignature } = pair.alice.told('broadcastClosing')[0]!;
    const { outs } = signedClosing(closing, remoteSignature, pair.alice.keys);
    expect(outs.find(({ script }) => equals(script, ELSEWHERE))?.value).toBe(700_000n - 1_352n);
  });

  it('goes on at the old feerate if the peer refuses a new one after our shutdown', () => {
    const pair = splicingPair();
    pair.alice.send({ type: 'setFeerate', feeratePerKw: 2_000 });
    pair.alice.send(turnEnded);
    pair.alice.send(close);
    hear(pair.alice, { type: 'warning', data: new Uint8Array() });
    recover(pair);
    expect([pair.alice.state('lifecycle'), pair.bob.data.feeratePerKw]).toEqual(['closing.mutual', 1_000]);
  });

  it.each([
    ['negotiatingClose, opener', 'closing.mutual'],
    ['signingClose.proposed', 'closing.simple.ready'],
  ])('in %s takes up a higher estimate that comes while the peer is away', (name, end) => {
    const { pair } = sceneOf(name);
    const firstSat = pair.alice.data.closing.localFeeSatoshis!;
    pair.disconnect();
    pair.alice.send({ type: 'closingFeerate', feeratePerKw: 2_000 });
    expect(pair.alice.outbox).toEqual([]);
    pair.reconnect();
    expect([pair.alice.state('lifecycle'), pair.alice.data.closing.localFeeSatoshis]).toEqual([end, 2n * firstSat]);
  });

  it.each([
    ['signingClose.proposed', 'signingClose.resuming'],
    ['closing.simple.proposed', 'closing.simple.resuming'],
  ])("that was in %s is signed on a new connection, also before the peer's shutdown", (name, state) => {
    const { pair } = sceneOf(name);
    const proposal = genuine(pair.alice, 'closing_complete');
    resume(pair);
    expect(pair.bob.state('lifecycle')).toBe(state);
    expect(answerTo(pair.bob, proposal).kind).toBe('taken');
    expect([pair.bob.state('lifecycle'), typesIn(pair.bob).at(-1)]).toEqual(['closing.simple.ready', 'closing_sig']);
  });

  it('gets no more signatures than the limit, whatever this node waits for', () => {
    const { pair } = sceneOf('closing.simple.ready');
    const { alice, bob } = pair;
    for (let times = 2; times <= MAX_CLOSES; times++) {
      alice.send({ ...close, feeratePerKw: 1_000 * times });
      pair.settle();
    }
    const scene = { pair, victim: 'bob' } as const;
    bob.send(close);
    expect([bob.state('lifecycle'), answerIn(scene, 'closing_complete')]).toEqual([
      'closing.simple.proposed',
      'ignored',
    ]);
    resume(pair);
    expect([bob.state('lifecycle'), answerIn(scene, 'closing_complete')]).toEqual([
      'closing.simple.resuming',
      'ignored',
    ]);
  });

  /** Alice has seen her cooperative close in a block, and has a new connection. */
  function confirmed(): Scene {
    const scene = sceneOf('closing.mutual');
    const { alice } = scene.pair;
    const { closing, remoteSignature } = alice.told('broadcastClosing')[0]!;
    const transaction = signedClosing(closing, remoteSignature, alice.keys).toBuffer();
    alice.send({ type: 'fundingSpent', transaction, blockHeight: 200, depth: 1 });
    scene.pair.disconnect();
    alice.send({ type: 'connected' });
    return scene;
  }

  it('that a block holds lets a late message pass in silence', () => {
    const scene = confirmed();
    expect([victimOf(scene).state('connection'), answerIn(scene, 'shutdown')]).toEqual(['silent', 'ignored']);
  });

  it('that a block holds is not answered with our commitment when the channel fails', () => {
    const alice = victimOf(confirmed());
    alice.send(forceClose);
    expect([alice.state('lifecycle'), alice.state('connection')]).toEqual(['closing.mutual', 'refusing']);
    expect(alice.told('broadcastCommitment')).toEqual([]);
  });

  it.each([
    [201, 'closing.mutual'],
    [400, 'closed'],
  ])('that a block holds stays the end when a tower knows a later state at the height %d', (height, state) => {
    const alice = victimOf(confirmed());
    alice.send({ type: 'blockConnected', height, transactions: [] });
    const told = alice.effects.length;
    alice.send({ type: 'outdated' });
    expect([alice.state('lifecycle'), alice.state('connection')]).toEqual([state, 'refusing']);
    expect(alice.effects.slice(told)).toEqual([]);
  });
});

describe('a splice', () => {
  it('that is given up while the peer is away is aborted when the peer names it', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice commitment_signed');
    pair.disconnect();
    expect(pair.alice.state('funding')).toBe('signing.awaitingCommitment');
    pair.alice.send({ type: 'abortSplice', reason: 'the owner gives up' });
    expect([pair.alice.state('funding'), pair.alice.outbox]).toEqual(['single', []]);
    recover(pair);
    expect([pair.bob.state('funding'), complaintsOf(pair.alice)]).toEqual([
      'single',
      ['tx_abort: this node does not know the transaction of next_funding'],
    ]);
  });

  it.each([
    ['exchanging', false],
    ['missing', true],
  ])('keeps signatures for another place out of an announcement that is %s', (state, isZeroConf) => {
    const pair = new ChannelPair({ features: SPLICING, announce: true, isZeroConf });
    const { alice } = pair;
    reachNormal(pair, { pushMsat: 300_000_000n });
    alice.send(fundingDepth(pair, 6));
    askToSplice(alice, 100_000n);
    talk(pair);
    if (isZeroConf) for (const event of [fundingDepth(pair, 0), { type: 'fundingMissing' } as const]) alice.send(event);
    expect([alice.state('funding'), alice.state('announcement')]).toEqual(['pending', state]);
    expect(answerIn({ pair, victim: 'alice' }, 'announcement_signatures', { shortChannelId: 5n })).toBe('ignored');
  });
});
