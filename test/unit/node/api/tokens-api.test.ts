import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Msat } from '../../../../protocols/units.ts';
import { paymentsApi } from '../../../../src/api/answers/payments/payments-api.ts';
import { tokensApi } from '../../../../src/api/answers/tokens-api.ts';
import type { ApiNode } from '../../../../src/api/core-parts.ts';
import { someParts } from '../../../harness/api/some-parts.ts';
import { FakeNet, finish, type FakeNode } from '../../../harness/payments/fixtures.ts';

let net: FakeNet;
let alice: FakeNode;
beforeEach(() => {
  net = new FakeNet();
  net.open('alice', 'bob', 100_000_000n, 0n);
  net.boot();
  alice = net.node('alice');
});
afterEach(() => finish(net));

const apis = () => {
  const { tokens, hub: payments } = alice;
  const gossip = { store: { alias: () => undefined } };
  return {
    ...tokensApi(someParts({ tokens, payments, options: net })),
    ...paymentsApi({ payments, buyer: payments, gossip } as unknown as ApiNode),
  };
};

it('shows a token that may pay its own payments and budget, and one that may read all payments', async () => {
  const api = apis();
  const { id, token: secret } = await api.createtoken({ name: 'agent', can: ['pay'], budgetSat: 10n, per: 'week' });
  await api.createtoken({ can: ['read'] });
  const agent = alice.tokens.find(secret);
  const reader = alice.tokens.valid(id + 1);
  const pay = async (amountMsat: Msat, caller?: typeof agent): Promise<string> => {
    const [{ paymentHash }] = await Promise.all([
      api.keysend({ nodeId: net.node('bob').nodeId, amountMsat, maxFeeMsat: 0n }, caller),
      net.settle(),
    ]);
    return paymentHash;
  };
  const own = await pay(3_000n, agent);
  const other = await pay(4_000n);

  const hashes = async (caller?: typeof agent) =>
    (await api.payments({}, caller)).payments.map(({ paymentHash }) => paymentHash);
  expect(await hashes(agent)).toEqual([own]);
  expect(await hashes(reader)).toEqual([other, own]);
  expect(await hashes()).toEqual([other, own]);
  expect(await api.payment({ paymentHash: own }, agent)).toMatchObject({ tokenId: id, status: 'succeeded' });
  await expect(api.payment({ paymentHash: other }, agent)).rejects.toMatchObject({ code: 'payment_unknown' });
  expect(await api.payment({ paymentHash: other }, reader)).not.toHaveProperty('tokenId');

  const budget = { budgetSat: 10n, per: 'week', spentMsat: 3_000n, leftMsat: 7_000n };
  expect(await api.showtoken({}, agent)).toMatchObject({ all: false, token: { name: 'agent', budget } });
  expect(await api.showtoken({})).toEqual({ all: true });
  expect((await api.tokens({})).tokens.map(({ name }) => name)).toEqual(['agent', 'read-2']);
  await api.revoketoken({ token: 'agent' });
  expect((await api.tokens({})).tokens).toHaveLength(1);
});
