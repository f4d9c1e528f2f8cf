/** Core Lightning and LDK take less than the BOLTs allow during a splice. */
import { describe, expect, it } from 'vitest';
import { addHtlc, ChannelPair, fundingDepth, preimageOf, reachNormal } from '../../../harness/channel/pair.ts';
import { askToSplice, seeSplice, SPLICING, splicingPair, talk, typesIn } from '../../../harness/channel/splices.ts';

describe('the signatures for an announcement', () => {
  function unannouncedPair(): ChannelPair {
    const pair = new ChannelPair({ features: SPLICING, announce: true });
    reachNormal(pair, { depth: 3 });
    askToSplice(pair.alice, 100_000n);
    return pair;
  }

  it('wait until a splice is signed', () => {
    const pair = unannouncedPair();
    talk(pair, 'bob splice_ack');
    for (const party of [pair.alice, pair.bob]) party.send(fundingDepth(pair, 6));
    const said = talk(pair);
    for (const name of ['alice', 'bob'])
      expect(said.filter((line) => line.startsWith(name)).slice(-2)).toEqual([
        `${name} tx_signatures`,
        `${name} announcement_signatures`,
      ]);
  });

  it('are not sent for a funding whose splice this node has locked', () => {
    const pair = unannouncedPair();
    pair.settle();
    seeSplice(pair.alice, 3);
    pair.alice.send(fundingDepth(pair, 6));
    expect(typesIn(pair.alice)).toEqual(['splice_locked']);
  });
});

describe('the stfu for a splice', () => {
  it("waits until the peer's updates are irrevocable", () => {
    const pair = splicingPair();
    addHtlc(pair.bob, 5_000_000n);
    pair.deliverOne(pair.bob);
    askToSplice(pair.alice, 100_000n);
    const said = talk(pair);
    expect(said.slice(said.indexOf('bob revoke_and_ack')).slice(0, 2)).toEqual(['bob revoke_and_ack', 'alice stfu']);
  });

  it('waits no longer once thirty settlements are held', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    for (let count = 0; count < 30; count++) addHtlc(bob, 1_000n);
    pair.settle();
    addHtlc(bob, 1_000n);
    pair.deliverOne(bob);
    askToSplice(alice, 100_000n);
    for (let id = 0n; id < 30n; id++) {
      expect(typesIn(alice)).toEqual([]);
      alice.send({ type: 'removeHtlc', id, removal: { kind: 'fulfilled', paymentPreimage: preimageOf(1) } });
    }
    expect(typesIn(alice)).toEqual(['stfu']);
  });
});
