import { describe, expect, it } from 'vitest';
import { hasNegotiated, negotiatedFeatures } from '../../../../machines/channel/features.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { ChannelPair, reachNormal } from '../../../harness/channel/pair.ts';

describe('the features of a channel', () => {
  it('are those that both sides offer and that change its rules', () => {
    const ours = encodeFeatures({ option_quiesce: 'optional', option_scid_alias: 'optional', basic_mpp: 'optional' });
    const theirs = encodeFeatures({ option_quiesce: 'required', option_zeroconf: 'optional', basic_mpp: 'optional' });
    expect(negotiatedFeatures(ours, theirs)).toEqual(['option_quiesce']);
    expect(negotiatedFeatures(ours, new Uint8Array())).toBeUndefined();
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
