import { fromString } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { closingRequest } from '../../../../machines/channel/closing/transaction.ts';
import { awaitedAnswers } from '../../../../machines/channel/connection/awaited-answers.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { buildClosing, closingFee } from '../../../../machines/commitment/closing-transaction.ts';
import { decodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { closingSigned } from '../../../harness/channel/answers.ts';
import {
  addHtlc,
  ChannelPair,
  crossSign,
  reachConfirming,
  reachNormal,
  type PairOptions,
  type Party,
} from '../../../harness/channel/pair.ts';

// Habits of lnd, Core Lightning and eclair that the BOLTs do not foresee, and that must not cost a channel or a link.

/** Policies as journals of the first edition hold them: a replay of those must decide as the node did then. */
const firstEdition: PairOptions = { policy: { edition: 1 } };

const onTheWay = (party: Party): string[] => party.outbox.map((bytes) => decodeMessage(bytes).type);

function normal(options?: PairOptions): ChannelPair {
  const pair = new ChannelPair(options);
  reachNormal(pair);
  return pair;
}

describe('an error after which the peer keeps the channel', () => {
  const error = ({ data }: Party, text: string): MessageOf<'error'> => ({
    type: 'error',
    channelId: data.channelId!,
    data: fromString(text, 'ascii'),
  });

  it('"internal error" ends the connection, and payments go on over the next one', () => {
    const pair = normal();
    addHtlc(pair.alice, 10_000_000n);
    pair.alice.send({ type: 'turnEnded' });
    pair.alice.send({ type: 'message', message: error(pair.alice, 'internal error') });
    expect(pair.alice.told('disconnect')).toHaveLength(1);
    expect(pair.alice.told('broadcastCommitment')).toEqual([]);
    expect(pair.alice.state('connection')).toBe('offline');
    pair.disconnect();
    pair.reconnect();
    expect(pair.alice.state('lifecycle')).toBe('normal');
    expect(pair.bob.told('htlcReceived')).toHaveLength(1);
  });

  it.each(['link failed to shutdown', 'cannot co-op close channel w/ active htlcs'])(
    '"%s" leaves the channel shutting down until its HTLCs are gone',
    (text) => {
      const pair = normal();
      addHtlc(pair.alice, 10_000_000n);
      crossSign(pair);
      pair.alice.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
      pair.alice.send({ type: 'message', message: error(pair.alice, text) });
      expect(pair.alice.told('disconnect')).toEqual([]);
      expect(pair.alice.state('lifecycle')).toBe('shuttingDown.sent');
    },
  );

  it.each(['internal error: out of disk', 'Internal error', ''])('is not assumed for the text "%s"', (text) => {
    const { alice } = normal();
    alice.send({ type: 'message', message: error(alice, text) });
    expect(alice.state('lifecycle')).toBe('failed');
  });

  it('ends an opening, which has nothing to go on with', () => {
    const { alice } = new ChannelPair();
    alice.send({ type: 'open', pushMsat: 0n });
    alice.send({
      type: 'message',
      message: { ...error(alice, 'internal error'), channelId: alice.data.temporaryChannelId },
    });
    expect(alice.state('lifecycle')).toBe('abandoned');
  });

  it('failed the channel in journals of the first edition', () => {
    const { alice } = normal(firstEdition);
    alice.send({ type: 'message', message: error(alice, 'internal error') });
    expect(alice.state('lifecycle')).toBe('failed');
  });
});

describe('a channel whose mutual close is in a block', () => {
  /** On new connections, Alice's node with that block, Bob's without. */
  function closed(options?: PairOptions): ChannelPair {
    const pair = normal(options);
    pair.alice.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
    pair.settle();
    const { data } = pair.alice;
    const { parameters } = closingRequest(negotiated(data), data.agreedClosing!.feeSatoshis, 'local');
    const transaction = buildClosing(parameters, data.agreedClosing!.feeSatoshis).transaction.toBuffer();
    pair.alice.send({ type: 'fundingSpent', transaction, blockHeight: 200, depth: 1 });
    pair.disconnect();
    pair.alice.send({ type: 'connected' });
    return pair;
  }

  it('is not spoken of on the next connection, since Core Lightning hangs up on whoever does', () => {
    const { alice } = closed();
    expect(onTheWay(alice)).toEqual([]);
    expect(alice.state('connection')).toBe('silent');
    alice.restart();
    alice.send({ type: 'connected' });
    expect(onTheWay(alice)).toEqual([]);
  });

  it('is agreed on again with a peer that has not seen the block and begins', () => {
    const pair = closed();
    const before = pair.bob.told('broadcastClosing').length;
    pair.bob.send({ type: 'connected' });
    pair.settle();
    for (const party of [pair.alice, pair.bob]) {
      expect(party.state('connection')).toBe('online');
      expect(party.state('lifecycle')).toBe('closing.mutual');
      expect(party.told('disconnect')).toEqual([]);
    }
    expect(pair.bob.told('broadcastClosing').length).toBe(before);
  });

  it('is reestablished again after a reorg removed the block', () => {
    const { alice } = closed();
    alice.send({ type: 'disconnected' });
    alice.send({ type: 'fundingSpent', transaction: alice.data.fundingSpend!.transaction, blockHeight: 200, depth: 0 });
    alice.send({ type: 'connected' });
    expect(onTheWay(alice)).toEqual(['channel_reestablish']);
  });

  it('was still reestablished in journals of the first edition', () => {
    expect(onTheWay(closed(firstEdition).alice)).toEqual(['channel_reestablish']);
  });
});

describe('channel_ready before channel_reestablish', () => {
  /** Bob, whose funding got deep while there was no connection, says so first of all. */
  function early(options?: PairOptions): ChannelPair {
    const pair = new ChannelPair(options);
    reachConfirming(pair);
    pair.disconnect();
    for (const party of [pair.alice, pair.bob]) party.send({ type: 'connected' });
    const secondPerCommitmentPoint = pair.bob.signer.channel(0).perCommitmentPoint(1);
    pair.alice.send({
      type: 'message',
      message: { type: 'channel_ready', channelId: pair.bob.data.channelId!, secondPerCommitmentPoint },
    });
    return pair;
  }

  it('is taken, and the connection goes on', () => {
    const pair = early();
    expect(pair.alice.state('connection')).toBe('reestablishing');
    expect(pair.alice.state('lifecycle')).toContain('theirs.received');
    pair.settle();
    expect(pair.alice.state('connection')).toBe('online');
  });

  it('ended the connection in journals of the first edition', () => {
    expect(early(firstEdition).alice.state('connection')).toBe('offline');
  });
});

describe('a closing fee that the opener proposes before it has our signature for its last update_fee', () => {
  /**
   * Alice opened the channel. Bob closes it, and Alice changes the feerate before she answers, as Core Lightning does.
   */
  function closedAtNewFeerate(options?: PairOptions): ChannelPair {
    const pair = normal(options);
    pair.alice.send({ type: 'setFeerate', feeratePerKw: 2_000 });
    pair.alice.send({ type: 'turnEnded' });
    pair.bob.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
    pair.alice.send({ type: 'message', message: decodeMessage(pair.bob.outbox.shift()!) });
    for (let each = pair.alice.outbox.shift(); each !== undefined; each = pair.alice.outbox.shift())
      pair.bob.send({ type: 'message', message: decodeMessage(each) });
    pair.bob.send({ type: 'turnEnded' });
    expect(onTheWay(pair.bob)).toEqual(['revoke_and_ack', 'commitment_signed']);
    pair.alice.send({ type: 'message', message: decodeMessage(pair.bob.outbox.shift()!) });
    return pair;
  }

  const fee = ({ alice }: ChannelPair): bigint =>
    closingFee(1_000, [alice.data.localShutdownScript, alice.data.remoteShutdownScript!]);

  it('is agreed to, and the signature that the peer refused is not sent again', () => {
    const pair = closedAtNewFeerate();
    pair.bob.send({ type: 'message', message: closingSigned(pair.alice, fee(pair)) });
    expect(pair.bob.state('lifecycle')).toBe('closing.mutual');
    expect(pair.bob.told('broadcastClosing')).toHaveLength(1);
    pair.bob.outbox = [];
    for (const party of [pair.alice, pair.bob]) {
      party.send({ type: 'disconnected' });
      party.send({ type: 'connected' });
    }
    pair.bob.send({ type: 'message', message: decodeMessage(pair.alice.outbox.shift()!) });
    expect(onTheWay(pair.bob)).toEqual(['channel_reestablish', 'shutdown', 'closing_signed']);
  });

  it('is negotiated where it does not suit, and the peer owes no revocation', () => {
    const pair = closedAtNewFeerate();
    pair.bob.send({ type: 'message', message: closingSigned(pair.alice, 1n) });
    expect(pair.bob.state('lifecycle')).toBe('negotiatingClose');
    const { value, context } = pair.bob.actor.getSnapshot();
    expect(awaitedAnswers(value, context.data, false)).toEqual({});
  });

  it('is refused in a journal of the first edition, as it was then', () => {
    const pair = closedAtNewFeerate(firstEdition);
    pair.bob.send({ type: 'message', message: closingSigned(pair.alice, fee(pair)) });
    expect(pair.bob.state('lifecycle')).toBe('shuttingDown.draining');
    expect(pair.bob.told('disconnect')).toHaveLength(1);
  });
});
