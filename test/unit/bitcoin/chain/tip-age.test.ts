import { describe, expect, it } from 'vitest';
import { ChainUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import { TipAge } from '../../../../src/bitcoin/chain/tip-age.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';

const MINUTE_MS = 60_000;

/**
 * A bitcoind whose last block is some minutes old when the node starts, and which has so many connections; undefined:
 * it does not answer.
 */
async function started({ ageMinutes = 0, connections = 8 as number | undefined } = {}) {
  const clock = new VirtualClock();
  const bitcoind = { tipMs: clock.now() - ageMinutes * MINUTE_MS, connections };
  const said: (string | undefined)[] = [];
  const tipAge = new TipAge({
    clock,
    rpc: {
      async call(method) {
        if (bitcoind.connections === undefined) throw new ChainUnavailableError('it does not answer');
        return method === 'getnetworkinfo'
          ? { connections: bitcoind.connections }
          : { time: Math.floor(bitcoind.tipMs / 1_000) };
      },
    },
    onChange: (problem) => said.push(problem),
  });
  await tipAge.start();
  const pass = (minutes: number): Promise<unknown> => clock.run({ untilMs: clock.now() + minutes * MINUTE_MS });
  const newBlock = (): void => void (bitcoind.tipMs = clock.now());
  return { tipAge, said, bitcoind, pass, newBlock };
}

describe('the last block of a chain', () => {
  it('is old once two hours have passed without another, until one comes', async () => {
    const { tipAge, said, pass, newBlock } = await started();
    await pass(119);
    expect([tipAge.isOld, said]).toEqual([false, []]);
    await pass(3);
    expect([tipAge.isOld, said]).toEqual([
      true,
      [expect.stringMatching(/^the last block is from \d{4}-.*no newer block/)],
    ]);
    await pass(600);
    expect(said).toHaveLength(1);
    newBlock();
    await pass(1);
    expect([tipAge.isOld, said]).toEqual([false, [expect.any(String), undefined]]);
  });

  it('is old at the start where bitcoind was cut off before', async () => {
    const { tipAge, said } = await started({ ageMinutes: 150 });
    expect([tipAge.isOld, said.length]).toEqual([true, 1]);
  });

  it.each([
    ['has no connection', 0, 'connected to no other node'],
    ['does not answer', undefined, 'does not answer'],
  ])('is old after one hour where bitcoind %s', async (_, connections, why) => {
    const { tipAge, said, bitcoind, pass } = await started();
    bitcoind.connections = connections;
    await pass(59);
    expect([tipAge.isOld, said]).toEqual([false, []]);
    await pass(3);
    expect([tipAge.isOld, said]).toEqual([true, [expect.stringContaining(why)]]);
  });

  it('is new within seconds once a bitcoind that slept too has caught up', async () => {
    const { tipAge, pass, newBlock } = await started({ ageMinutes: 600 });
    tipAge.refresh();
    await pass(0.25);
    expect(tipAge.isOld).toBe(true);
    newBlock();
    await pass(0.05);
    expect(tipAge.isOld).toBe(false);
  });

  it('is judged by the clock as it is: one that slept knows at once', async () => {
    const { tipAge, pass } = await started({ ageMinutes: 100 });
    tipAge.stop();
    await pass(30);
    expect(tipAge.isOld).toBe(true);
  });
});

it.each([
  [2, []],
  [3, [expect.stringMatching(/bitcoind is 3 blocks behind its peers/)]],
])('a fresh tip is judged by the %i further headers that bitcoind has', async (missing, expected) => {
  const clock = new VirtualClock();
  const info = { connections: 8, time: Math.floor(clock.now() / 1_000), blocks: 100, headers: 100 + missing };
  const said: unknown[] = [];
  const tipAge = new TipAge({ clock, rpc: { call: async () => info }, onChange: (problem) => said.push(problem) });
  await tipAge.start();
  expect([tipAge.isOld, said]).toEqual([expected.length > 0, expected]);
});
