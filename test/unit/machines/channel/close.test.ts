import { describe, expect, it } from 'vitest';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { closingFee, closingRelayFee } from '../../../../machines/commitment/closing-transaction.ts';
import { decodeMessage, encodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { signedClosing } from '../../../../src/lightning/channels/channel-wire.ts';
import { closingSigned } from '../../../harness/channel/answers.ts';
import {
  addHtlc,
  ChannelPair,
  crossSign,
  preimageOf,
  reachNormal,
  type PairOptions,
  type Party,
} from '../../../harness/channel/pair.ts';

/** A channel in which Bob has `bobMsat`, about to be closed by Alice. */
function paid(bobMsat: bigint, options: PairOptions = {}): ChannelPair {
  const pair = new ChannelPair(options);
  reachNormal(pair);
  if (bobMsat === 0n) return pair;
  addHtlc(pair.alice, bobMsat);
  crossSign(pair);
  pair.bob.send({ type: 'removeHtlc', id: 0n, removal: { kind: 'fulfilled', paymentPreimage: preimageOf(1) } });
  crossSign(pair);
  return pair;
}

const close = (feeratePerKw: number) => ({ type: 'close', scriptpubkey: undefined, feeratePerKw }) as const;

/** The transaction that a party broadcasts, with both signatures. */
function closingOf(party: Party) {
  const [{ closing, remoteSignature }] = party.told('broadcastClosing') as [
    ReturnType<typeof party.told<'broadcastClosing'>>[number],
  ];
  return signedClosing(closing, remoteSignature, party.keys);
}

const paidTo = (party: Party, owner: Party): bigint | undefined =>
  closingOf(party).outs.find(({ script }) => Buffer.from(script).equals(owner.data.localShutdownScript))?.value;

const closed = ({ alice, bob }: ChannelPair): boolean =>
  [alice, bob].every((party) => party.state('lifecycle') === 'closing.mutual');

describe('a mutual close (BOLT 2, "Legacy Closing Negotiation: closing_signed")', () => {
  it('pays each what it has, less the fee from the opener', () => {
    const pair = paid(300_000_500n);
    pair.bob.send(close(1_000));
    pair.settle();
    expect(closed(pair)).toBe(true);
    expect(closingOf(pair.alice).getId()).toBe(closingOf(pair.bob).getId());
    expect(paidTo(pair.alice, pair.bob)).toBe(300_000n);
    expect(paidTo(pair.alice, pair.alice)).toBe(1_000_000n - 300_001n - pair.alice.data.agreedClosing!.feeSatoshis);
  });

  it.each([
    ['below what nodes relay', 1, 253],
    ['as asked', 2_000, 2_000],
  ])('agrees on a fee %s', (_name, asked, used) => {
    const pair = paid(300_000_000n);
    pair.alice.send(close(asked));
    pair.settle();
    const scripts = [pair.alice.data.localShutdownScript, pair.bob.data.localShutdownScript];
    expect(pair.bob.data.agreedClosing!.feeSatoshis).toBe(closingFee(used, scripts));
  });

  it.each([
    ['twice as much where that is little', 1_000, (fee: bigint) => 2n * fee],
    ['1,000 sat more where it is not', 10_000, (fee: bigint) => fee + 1_000n],
  ])('costs the opener, whatever the accepter makes of the fee_range, at most %s', (_name, asked, most) => {
    const pair = paid(300_000_000n);
    pair.bob.send(close(asked));
    pair.alice.send(close(asked));
    pair.deliverOne(pair.bob);
    const proposed = pair.alice.outbox.map(decodeMessage).find((message) => message.type === 'closing_signed')!;
    expect(proposed.feeRange!.maxFeeSatoshis).toBe(most(proposed.feeSatoshis));
  });

  it('leaves an output whatever feerate is asked', () => {
    const pair = paid(0n, { fundingSatoshis: 20_000n });
    pair.alice.send(close(100_000));
    pair.settle();
    expect(closed(pair)).toBe(true);
    // LDK leaves out an output of exactly the dust limit.
    expect(paidTo(pair.bob, pair.alice)).toBe(355n);
  });

  it.each([
    [900n, 354n],
    [354n, 900n],
  ])('leaves out what is dust by either limit (Alice %s, Bob %s sat)', (alice, bob) => {
    const policies = { alice: { dustLimitSatoshis: alice }, bob: { dustLimitSatoshis: bob } };
    const pair = paid(500_000n, { policies });
    pair.alice.send(close(1_000));
    pair.settle();
    expect(closed(pair)).toBe(true);
    expect(closingOf(pair.alice).getId()).toBe(closingOf(pair.bob).getId());
    expect(paidTo(pair.alice, pair.bob)).toBeUndefined();
  });

  it('goes out again after a restart, and is said again to a peer that did not hear', () => {
    const pair = paid(300_000_000n);
    pair.bob.send(close(1_000));
    pair.deliverOne(pair.bob);
    pair.deliverOne(pair.alice);
    pair.deliverOne(pair.alice);
    expect(pair.bob.state('lifecycle')).toBe('closing.mutual');
    expect(pair.alice.state('lifecycle')).toBe('negotiatingClose');
    pair.alice.restart();
    pair.bob.restart();
    expect(pair.bob.effects.slice(pair.bob.life)).toMatchObject([{ type: 'broadcastClosing' }]);
    pair.reconnect();
    expect(closed(pair)).toBe(true);
    expect(closingOf(pair.alice).getId()).toBe(closingOf(pair.bob).getId());
  });
});

describe('the feerate that the opener goes by', () => {
  const estimate = (feeratePerKw: number) => ({ type: 'closingFeerate', feeratePerKw }) as const;
  const feeAt = (feeratePerKw: number, { alice, bob }: ChannelPair) =>
    closingFee(feeratePerKw, [alice.data.localShutdownScript, bob.data.localShutdownScript]);

  /** Bob asks for a close, and Alice's first offer is still on its way. */
  function offered(feeratePerKw: number): ChannelPair {
    const pair = paid(300_000_000n);
    pair.alice.send(estimate(feeratePerKw));
    pair.bob.send(close(1_000));
    pair.deliverOne(pair.bob);
    expect(pair.alice.state('lifecycle')).toBe('negotiatingClose');
    return pair;
  }

  it('is the estimate of the day, not that of the opening', () => {
    const pair = offered(5_000);
    pair.settle();
    expect(closed(pair)).toBe(true);
    expect(pair.alice.data.agreedClosing!.feeSatoshis).toBe(feeAt(5_000, pair));
  });

  it('is what the owner named, whatever is estimated since', () => {
    const pair = paid(300_000_000n);
    pair.alice.send({ ...close(3_000), isChosen: true });
    pair.alice.send(estimate(9_000));
    pair.settle();
    expect(pair.alice.data.agreedClosing!.feeSatoshis).toBe(feeAt(3_000, pair));
  });

  it('is raised by the owner while the fee is negotiated, and never taken back', () => {
    const pair = offered(2_000);
    pair.alice.outbox = pair.alice.outbox.filter((bytes) => decodeMessage(bytes).type !== 'closing_signed');
    pair.alice.send({ ...close(1_000), isChosen: true });
    expect(pair.alice.data.closing.feeratePerKw).toBe(2_000);
    pair.alice.send({ ...close(8_000), isChosen: true });
    pair.settle();
    expect(closed(pair)).toBe(true);
    expect(pair.alice.data.agreedClosing!.feeSatoshis).toBe(feeAt(8_000, pair));
  });

  it('is not proposed again once the peer refused it, until another is known', () => {
    const pair = offered(2_000);
    const { alice } = pair;
    const refuse = () =>
      alice.send({
        type: 'message',
        message: { type: 'warning', channelId: channelIdOf(alice.data), data: new Uint8Array() },
      });
    const proposals = () => alice.told('sendClosingSigned').length;
    refuse();
    pair.disconnect();
    alice.send({ type: 'connected' });
    pair.bob.send({ type: 'connected' });
    pair.deliverOne(pair.bob);
    expect([alice.state('connection'), proposals()]).toEqual(['online', 1]);
    alice.send(estimate(1_500));
    expect(proposals()).toBe(2);
  });
});

describe('a closing_signed without fee_range', () => {
  /** Bob, the accepter, in the negotiation; Alice's closing_signed is played by hand. */
  function negotiating(options: PairOptions = {}) {
    const pair = paid(300_000_000n, options);
    pair.alice.send(close(1_000));
    pair.deliverOne(pair.alice);
    pair.deliverOne(pair.bob);
    pair.alice.outbox = [];
    expect(pair.bob.state('lifecycle')).toBe('negotiatingClose');
    const propose = (feeSatoshis: bigint): MessageOf<'closing_signed'> | undefined => {
      pair.bob.send({ type: 'message', message: decodeMessage(encodeMessage(closingSigned(pair.alice, feeSatoshis))) });
      const answer = pair.bob.outbox.map(decodeMessage).at(-1);
      pair.bob.outbox = [];
      return answer?.type === 'closing_signed' ? answer : undefined;
    };
    return { pair, propose };
  }

  it('is agreed to where it is within what propagates', () => {
    const { pair, propose } = negotiating();
    expect(propose(700n)?.feeSatoshis).toBe(700n);
    expect(pair.bob.state('lifecycle')).toBe('closing.mutual');
  });

  it('is answered with the least that propagates if it is too low, and declined where nothing lies between', () => {
    const { pair, propose } = negotiating();
    const scripts = [pair.alice.data.localShutdownScript, pair.bob.data.localShutdownScript];
    expect(propose(0n)!.feeSatoshis).toBe(closingRelayFee(scripts));
    expect(propose(10n)).toBeUndefined();
    expect(pair.bob.told('disconnect')).toEqual([]);
    expect(propose(closingRelayFee(scripts) - 1n)).toBeUndefined();
    expect(pair.bob.state('lifecycle')).toBe('negotiatingClose');
  });

  it('is refused where it is not strictly between what both said before', () => {
    const { pair, propose } = negotiating();
    propose(10n);
    expect(propose(9n)).toBeUndefined();
    expect(pair.bob.told('disconnect').map(({ reason }) => reason)).toEqual([
      expect.stringMatching('strictly between'),
    ]);
  });

  it('is answered in a journal of the first edition as it was then: halfway', () => {
    const { pair, propose } = negotiating({ policy: { edition: undefined } });
    const scripts = [pair.alice.data.localShutdownScript, pair.bob.data.localShutdownScript];
    const first = propose(0n)!.feeSatoshis;
    expect(first).toBe(closingFee(1_000, scripts) / 2n);
    expect(propose(10n)!.feeSatoshis).toBe((first + 10n) / 2n);
    expect(propose(20n)!.feeSatoshis).toBe(closingFee(253, scripts));
    expect(propose(30n)).toBeUndefined();
    expect(pair.bob.told('disconnect').map(({ reason }) => reason)).toEqual([expect.stringMatching('met halfway')]);
  });
});
