import { expect, it } from 'vitest';
import { Answerer } from '../../../src/api/answerer.ts';
import { answerTo } from '../../../src/api/error-answer.ts';
import type { NodeEvent } from '../../../src/api/events.ts';
import { eventWithoutFunds, outputWithoutFunds } from '../../../src/api/hidden-funds.ts';
import type { Right } from '../../../src/api/rights.ts';
import { Hangup } from '../../../src/common/hangup.ts';
import { contract, type MethodName } from '../../../src/features/all/contract.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
// @module-tag long
import type { Fake } from '../../harness/fakes.ts';
import { meshOf } from '../../harness/storage/busy-node.ts';

it.each([false, true])('a failure names amounts only to a token that may read (%s)', async (mayRead) => {
  const busy = await meshOf();
  const { node } = busy.bob;
  const can: Right[] = mayRead ? ['pay', 'read'] : ['pay'];
  const budget = { amountMsat: 10n ** 14n, per: 'day' } as const;
  const { token: caller } = node.tokens.create({ name: 'app', can, budget, expiresAtMs: undefined });
  const answerer = new Answerer(contract, nodeApi(node) as never, node.options.events, busy.mesh.clock);
  const ask = (name: MethodName, json: object): Promise<Fake> =>
    busy
      .finished(answerer.answer({ name, json, caller, hangup: new Hangup() }), name)
      .catch((error: unknown) => answerTo(error, () => {}).body);
  const amountMsat = 50_000_000_000n;
  const { invoice } = await busy.invoice(busy.carol, { amountMsat });
  const payee = { payee: 'https://radio.example', payeeKey: busy.carol.nodeId, payeeSalt: '00'.repeat(16) };
  const answers = [
    await ask('estimatepayment', { invoice }),
    (await ask('pay', { invoice })).failure,
    (await ask('pay', { invoice: `bitcoin:?lightning=${invoice}` })).failure,
    (await ask('payments', {})).payments[0].failure,
    (await ask('feed', { types: ['payment.failed'] })).events[0].data.failure,
    await ask('fundstream', { ...payee, capacitySat: '5000000000', blocks: 1_000 }),
  ];
  const balance = 'insufficient_balance';
  expect(answers.map(({ code }) => code)).toEqual([
    'no_route',
    balance,
    balance,
    balance,
    balance,
    'insufficient_funds',
  ]);
  expect(answers.map((answer) => /\d{3}/.test(JSON.stringify(answer)))).toEqual(answers.map(() => mayRead));
});

it('leaves the cause out of probes, payouts and events', () => {
  const cause = 'got 123456 msat';
  const attempts = [{ text: cause, failure: { code: 'htlc_unaffordable', message: cause, why: cause } }];
  const shown = [
    outputWithoutFunds({ attempts, payouts: [{ payoutId: 'a', problem: cause }] }),
    eventWithoutFunds({ type: 'payment', message: cause } as NodeEvent),
  ];
  expect(JSON.stringify(shown)).not.toContain('123456');
});
