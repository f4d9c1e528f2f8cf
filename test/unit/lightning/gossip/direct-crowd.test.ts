import { expect, it } from 'vitest';
import { DirectGossip } from '../../../../src/lightning/gossip/direct-gossip.ts';
import { defaultGossipLimits } from '../../../../src/lightning/gossip/limits.ts';

it('each peer may have only a few messages waiting while very many do', () => {
  const direct = new DirectGossip({
    limits: defaultGossipLimits,
    mayForward: () => true,
    judge: () => new Promise(() => {}),
    onTrue: () => {},
    onLie: () => {},
  });
  const taken = (peer: string): number =>
    Array.from({ length: 600 }, () => direct.hear(Uint8Array.of(1, 2), peer)).filter(Boolean).length;
  expect(Array.from({ length: 10 }, (_, index) => taken(`peer ${index}`)).slice(7)).toEqual([512, 16, 16]);
});
