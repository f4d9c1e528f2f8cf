import { describe, expect, it } from 'vitest';
import { snapshotOf } from '../../../../machines/channel/channel.ts';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { FULFILMENT_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import { buildCommitment } from '../../../../machines/commitment/commitment-transaction.ts';
import { decodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import { preimagesNotGiven } from '../../../../src/features/audit/withheld.ts';
import { answerTo, recover, sampleFor } from '../../../harness/channel/answers.ts';
import { addHtlc, ChannelPair, preimageOf, reachNormal, type Party } from '../../../harness/channel/pair.ts';
import { close, fulfil } from '../../../harness/channel/states.ts';

const quiesce = { type: 'quiesce' } as const;
const AMOUNT_MSAT = 10_000_000n;

function normal(): ChannelPair {
  const pair = new ChannelPair({ features: ['option_quiesce'] });
  reachNormal(pair);
  return pair;
}

/** The channel is quiescent with an HTLC of Alice's, which Bob has fulfilled since. */
function holding(): ChannelPair {
  const pair = normal();
  addHtlc(pair.alice, AMOUNT_MSAT);
  pair.alice.send(quiesce);
  pair.settle();
  pair.bob.send(fulfil(0n));
  pair.settle();
  return pair;
}

const states = ({ alice, bob }: ChannelPair): string[] => [alice, bob].map((party) => party.state('quiescence'));
const onTheWay = ({ outbox }: Party): Message[] => outbox.map(decodeMessage);
const stfu = ({ data }: Party, initiator: number): Message => ({ type: 'stfu', channelId: data.channelId!, initiator });

describe('quiescence (BOLT 2)', () => {
  it('makes the side that asks the initiator', () => {
    const pair = normal();
    pair.bob.send(quiesce);
    expect(onTheWay(pair.bob)).toEqual([stfu(pair.bob, 1)]);
    pair.deliverOne(pair.bob);
    expect(onTheWay(pair.alice)).toEqual([stfu(pair.alice, 0)]);
    pair.settle();
    expect(states(pair)).toEqual(['paused.responder', 'paused.initiator']);
  });

  it('makes the opener the initiator where both ask at once', () => {
    const pair = normal();
    for (const party of [pair.bob, pair.alice]) party.send(quiesce);
    pair.settle();
    expect(states(pair)).toEqual(['paused.initiator', 'paused.responder']);
  });

  it.each([
    ['an HTLC', (alice: Party) => void addHtlc(alice, AMOUNT_MSAT)],
    ['a feerate', (alice: Party) => alice.send({ type: 'setFeerate', feeratePerKw: 2_000 })],
  ])('waits with stfu until %s is irrevocable, whoever asks', (_name, update) => {
    for (const asker of ['alice', 'bob'] as const) {
      const pair = normal();
      update(pair.alice);
      pair[asker].send(quiesce);
      pair.deliverOne(pair.bob);
      expect(pair.alice.state('quiescence')).toBe(asker === 'alice' ? 'paused.requested' : 'paused.replying');
      pair.settle();
      const sent = pair.alice.effects
        .slice(-2)
        .map((effect) => (effect.type === 'send' ? effect.message : effect).type);
      expect(sent).toEqual(['sendRevocation', 'stfu']);
      expect(pair[asker].state('quiescence')).toBe('paused.initiator');
    }
  });

  it('is not asked for offline, or of a peer without the feature', () => {
    const pair = normal();
    pair.disconnect();
    pair.alice.send(quiesce);
    pair.reconnect({ features: undefined });
    pair.alice.send(quiesce);
    expect([states(pair), pair.alice.outbox]).toEqual([['active', 'active'], []]);
    expect(answerTo(pair.bob, stfu(pair.bob, 1)).reason).toContain('option_quiesce');
  });

  it('refuses new HTLCs and feerates meanwhile', () => {
    const { alice } = holding();
    const reference = addHtlc(alice, AMOUNT_MSAT, 2);
    alice.send({ type: 'setFeerate', feeratePerKw: 2_000 });
    expect(alice.told('htlcRefused')).toMatchObject([{ reference, code: 'channel_not_usable' }]);
    expect(alice.outbox).toEqual([]);
  });

  it('leaves no trace in a row once it is over', () => {
    const pair = holding();
    recover(pair);
    const { value, data } = snapshotOf(pair.bob.actor);
    expect([Object.hasOwn(value, 'quiescence'), data.heldRemovals]).toEqual([false, undefined]);
  });

  it('does not report an HTLC again after a restart if its failure was held back', () => {
    const pair = normal();
    const { alice, bob } = pair;
    for (const number of [1, 2]) addHtlc(alice, AMOUNT_MSAT, number);
    alice.send(quiesce);
    pair.settle();
    bob.send({ type: 'removeHtlc', id: 0n, removal: { kind: 'failed', reason: new Uint8Array(8) } });
    bob.restart();
    expect(bob.told('htlcReceived').map(({ htlc }) => htlc.id)).toEqual([0n, 1n, 1n]);
  });

  it('ends with the connection when either side closes the channel', () => {
    const pair = holding();
    pair.bob.send(close);
    expect([pair.bob.state('quiescence'), pair.bob.told('disconnect').length]).toEqual(['active', 1]);
    recover(pair);
    expect([pair.bob.state('lifecycle'), pair.bob.data.toLocalMsat]).toEqual(['closing.mutual', AMOUNT_MSAT]);
  });
});

describe('a preimage that quiescence holds back', () => {
  it.each([
    ['the timeout', ({ bob }: ChannelPair) => bob.send({ type: 'quiescenceTimedOut' })],
    ['a restart', ({ bob }: ChannelPair) => bob.restart()],
    ['a lost connection', () => {}],
  ])('leaves after %s, and a later decision does not replace it', (_name, end) => {
    const pair = holding();
    pair.bob.send({ type: 'removeHtlc', id: 0n, removal: { kind: 'failed', reason: new Uint8Array(8) } });
    expect([pair.bob.outbox, pair.alice.told('htlcFulfilled')]).toEqual([[], []]);
    end(pair);
    pair.disconnect();
    pair.reconnect();
    expect([states(pair), pair.bob.data.toLocalMsat]).toEqual([['active', 'active'], AMOUNT_MSAT]);
  });

  it('is in no audit file', () => {
    expect([...preimagesNotGiven(snapshotOf(holding().bob.actor))]).toEqual([0n]);
  });

  it('takes the channel to the chain at its deadline', () => {
    const { bob } = holding();
    bob.send({ type: 'blockConnected', height: 499 - FULFILMENT_BLOCKS, transactions: [] });
    expect(bob.state('lifecycle')).toBe('normal');
    bob.send({ type: 'blockConnected', height: 500 - FULFILMENT_BLOCKS, transactions: [] });
    expect([bob.data.failure?.code, bob.state('quiescence')]).toEqual(['fulfilment_deadline', 'active']);
    expect(bob.actor.getSnapshot().context.htlcs.get('received', 0n)?.removal).toEqual(fulfil(0n).removal);
  });

  it('claims its output in a commitment of the peer', () => {
    const { alice, bob } = holding();
    const { data, htlcs, environment } = alice.actor.getSnapshot().context;
    const request = localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest');
    const { transaction } = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
    bob.send({ type: 'fundingSpent', transaction: transaction.toBuffer(), blockHeight: 200, depth: 1 });
    expect(bob.data.outputs.filter(({ kind }) => kind === 'htlc')).toMatchObject([{ paymentPreimage: preimageOf(1) }]);
  });
});

describe('a breach of quiescence gets a warning, which ends the connection', () => {
  it.each(['stfu', 'update_add_htlc', 'update_fulfill_htlc', 'update_fail_htlc', 'update_fee'] as const)(
    '%s after stfu',
    (name) => {
      const pair = holding();
      const answer = answerTo(pair.bob, sampleFor(pair.bob, pair.alice)[name]!);
      expect(answer).toMatchObject({ kind: 'warning', isUnexpected: true });
      recover(pair);
    },
  );

  it.each([
    [0, 'does not belong'],
    [2, 'an initiator of 0 or 1'],
  ])('a first stfu with initiator %i', (initiator, reason) => {
    const { bob } = normal();
    expect(answerTo(bob, stfu(bob, initiator)).reason).toContain(reason);
  });

  it('stfu while an update of its sender is pending', () => {
    const pair = normal();
    addHtlc(pair.alice, AMOUNT_MSAT);
    pair.deliverOne(pair.alice);
    expect(answerTo(pair.bob, stfu(pair.bob, 1)).reason).toContain('no pending update');
  });
});
