import { describe, expect, it } from 'vitest';
import { hasNegotiated, negotiatedFeatures } from '../../../../machines/channel/features.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { addHtlc, ChannelPair, reachNormal } from '../../../harness/channel/pair.ts';

describe('the features of a channel', () => {
  it('are those that both sides offer and that change its rules', () => {
    const ours = encodeFeatures({ option_quiesce: 'optional', option_scid_alias: 'optional', basic_mpp: 'optional' });
    const theirs = encodeFeatures({ option_quiesce: 'required', option_zeroconf: 'optional', basic_mpp: 'optional' });
    expect(negotiatedFeatures(ours, theirs)).toEqual(['option_quiesce']);
    expect(negotiatedFeatures(ours, new Uint8Array())).toBeUndefined();
  });

  it('include route blinding whatever the peer offers', () => {
    const ours = encodeFeatures({ option_route_blinding: 'optional' });
    expect(negotiatedFeatures(ours, new Uint8Array())).toEqual(['option_route_blinding']);
  });

  it('decide whether a path key is kept, so that journals from before route blinding replay as they ran', () => {
    const isKept = (features?: ['option_route_blinding']): boolean[] => {
      const pair = new ChannelPair({ features });
      reachNormal(pair);
      addHtlc(pair.alice, 5_000_000n, 1, { pathKey: pair.alice.data.local.fundingPubkey });
      pair.settle();
      return [...pair.bob.actor.getSnapshot().context.htlcs.rows()].map(({ details }) => 'pathKey' in details);
    };
    expect([isKept(), isKept(['option_route_blinding'])]).toEqual([[false], [true]]);
  });

  it('are those of the latest connection', () => {
    const pair = new ChannelPair();
    reachNormal(pair);
    const { alice } = pair;
    alice.send({ type: 'disconnected' });
    alice.send({ type: 'connected', features: ['option_quiesce'] });
    expect(hasNegotiated(alice.data, 'option_quiesce')).toBe(true);
    alice.send({ type: 'disconnected' });
    alice.send({ type: 'connected' });
    expect(hasNegotiated(alice.data, 'option_quiesce')).toBe(false);
  });
});
