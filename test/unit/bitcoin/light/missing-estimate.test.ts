/** A light node has no fee estimate until it has sampled six blocks. */
import { describe, expect, it, vi } from 'vitest';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { FeeEstimateUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import {
  DEFAULT_MAX_FEERATE_PER_KW,
  REGTEST_FALLBACK_FEERATE_PER_KW,
} from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { BITCOIN_NETWORKS, type BitcoinNetworkName } from '../../../../src/bitcoin/light/networks.ts';
import { LightWorld } from '../../../harness/chain/light-world.ts';

/** Returns a light chain at the tip of so many blocks, which have the rules of regtest under another network's name. */
async function lightOf(name: BitcoinNetworkName, height: number) {
  const world = new LightWorld();
  const chain = world.chainUpTo(height);
  for (let count = 0; count < 3; count++) world.peer({}, chain);
  world.start({ network: { ...BITCOIN_NETWORKS.regtest, name } });
  await world.until('the tip is known', () => world.light.lack === undefined && world.light.height === height);
  return (whenMissing?: () => number | undefined) => world.outcome(world.light.feeratePerKw(2, whenMissing));
}

describe('a light chain without an estimate', () => {
  it.each([
    ['main', 15_000, 15_000],
    ['signet', 15_000, 15_000],
    ['main', 1, FLOOR_FEERATE_PER_KW],
    ['main', 10 * DEFAULT_MAX_FEERATE_PER_KW, DEFAULT_MAX_FEERATE_PER_KW],
    ['signet', undefined, FLOOR_FEERATE_PER_KW],
  ] as const)("on %s turns the caller's last estimate of %s sat/kw into %i", async (name, lastPerKw, expected) => {
    const estimate = await lightOf(name, 5);
    expect(await estimate(() => lastPerKw)).toBe(expected);
  });

  it('throws on mainnet if the caller has none either', async () => {
    const estimate = await lightOf('main', 5);
    await expect(estimate()).rejects.toThrow(FeeEstimateUnavailableError);
    await expect(estimate(() => undefined)).rejects.toThrow(FeeEstimateUnavailableError);
  });

  it('does not ask the caller on regtest', async () => {
    const [estimate, whenMissing] = [await lightOf('regtest', 5), vi.fn(() => 15_000)];
    expect([await estimate(whenMissing), whenMissing.mock.calls]).toEqual([REGTEST_FALLBACK_FEERATE_PER_KW, []]);
  });
});

it('a light chain with six blocks does not ask the caller for an estimate', async () => {
  const [estimate, whenMissing] = [await lightOf('main', 6), vi.fn(() => 15_000)];
  expect([await estimate(whenMissing), whenMissing.mock.calls]).toEqual([FLOOR_FEERATE_PER_KW, []]);
});
