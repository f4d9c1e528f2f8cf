import { expect, it } from 'vitest';
import { pageOf } from '../../../../../src/api/answers/payments/list-query.ts';
import type { Right } from '../../../../../src/api/rights.ts';
import type { Token } from '../../../../../src/api/tokens/token.ts';
import { world } from '../../../../harness/api/channels-node.ts';
import { idOf } from '../../../../harness/node/bench.ts';

const holderOf = (right: Right): Token => ({
  id: 1,
  name: 'guest',
  can: [right],
  budget: undefined,
  expiresAtMs: undefined,
  createdAtMs: 0,
  revokedAtMs: undefined,
});

it('finds a channel by its peer only for those who may read', () => {
  const { node } = world();
  const channel = idOf('alice').slice(0, 12);
  for (const caller of [undefined, holderOf('read')])
    expect(pageOf(node, { channel }, caller)).toEqual({ channelIndex: expect.any(Number) });
  for (const right of ['pay', 'invoice'] as const) {
    for (const asked of [channel, 'nobody'])
      expect(() => pageOf(node, { channel: asked }, holderOf(right))).toThrow('needs a token with the read permission');
    expect(pageOf(node, { limit: 3 }, holderOf(right))).toEqual({ limit: 3 });
  }
});
