import { expect, it } from 'vitest';
import { readData } from '../../../../src/adapters/files/data-file.ts';
import { planOf, scenarioSchema } from '../../../../src/devnet/testing/scenarios/plan.ts';

const read = (text: string) =>
  readData(`topology: { channels: [[ann, tea-house]] }\n${text}`, 'x.yaml', scenarioSchema);

it.each([
  ['restart: Tea-House', 'restart: { node: tea-house }'],
  ['mine: 3', 'mine: { blocks: 3 }'],
  ['wait: 1.5s', 'wait: { pauseMs: 1500 }'],
  ['force_close: { from: Tea-House, to: ann }', 'forceClose: { a: tea-house, b: ann }'],
  ['pay: { from: Ann, amount_msat: 2 sat, pause_ms: 1m }', 'pay: { from: ann, amountMsat: 2000, pauseMs: 60000 }'],
  ['skewClock: { byMs: -5s }', 'skewClock: { byMs: -5000 }'],
  ['link: { latency_ms: 2s, stall: 1% }', 'link: { latencyMs: 2000, stall: 0.01 }'],
  ['open: { push_percent: 30%, private: yes }', 'open: { pushPercent: 30, private: true }'],
])('the step %j is %j', async (written, long) => {
  expect(planOf(await read(`steps:\n  - ${written}`), 1)).toEqual(planOf(await read(`steps:\n  - ${long}`), 1));
});

it('reads the other fields of a scenario with their units', async () => {
  const text =
    'max_delay_ms: [1s, 5]\nexpect: { paid_percent: 75%, calm: yes }\nfaults: { kill: { weight: 1, at_most: 2 } }';
  expect(await read(text)).toMatchObject({
    maxDelayMs: [1_000, 5],
    expect: { paidPercent: 75, calm: true },
    faults: { kill: { atMost: 2 } },
  });
});

it.each([
  ['pay: ann', 'steps[0].pay: expected fields between { and }: from, to, amountMsat, pauseMs'],
  ['wait: 5', 'expected a duration with its unit'],
  ['wait: { pauseMs: 2.000 }', 'expected 2 or 2000 without a point'],
  ['close: { a: ann, from: tea-house }', 'a close has no field from'],
  ['pay: { amountMsat: 1, amount_msat: 2 }', 'amountMsat is given twice'],
])('refuses the step %j', (written, message) => expect(read(`steps:\n  - ${written}`)).rejects.toThrow(message));
