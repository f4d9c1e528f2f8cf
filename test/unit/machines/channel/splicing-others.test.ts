/** Core Lightning and LDK take less than the BOLTs allow during a splice. */
import { describe, expect, it } from 'vitest';
import { ChannelPair, fundingDepth, reachNormal } from '../../../harness/channel/pair.ts';
import { askToSplice, seeSplice, SPLICING, talk, typesIn } from '../../../harness/channel/splices.ts';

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
