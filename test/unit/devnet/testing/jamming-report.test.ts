// @module-tag long
import { describe, expect, it } from 'vitest';
import { runCommandLine } from '../../../../src/cli/main.ts';
import { compareJamming } from '../../../../src/devnet/testing/jamming/compare.ts';
import { renderReport } from '../../../../src/devnet/testing/jamming/report.ts';
import { loadScenario, scenarioOf } from '../../../../src/devnet/testing/scenarios/load.ts';

const pay = { pay: { from: 'alice', to: 'carol', amountMsat: 1_000_000, pauseMs: 2_000 } };

describe('the report on jamming', () => {
  it('compares one seed without the holder, without the defence and with it', async () => {
    const scenario = scenarioOf({
      topology: {
        nodes: ['alice', 'bob', { name: 'carol', channel: { maxAcceptedHtlcs: 4 } }, 'trudy', 'mallory'],
        channels: [
          ['alice', 'bob'],
          ['mallory', 'bob'],
          ['bob', 'carol'],
          ['carol', 'trudy'],
        ],
      },
      steps: [
        { hold: { node: 'trudy', pauseMs: 1_000 } },
        { flood: { from: 'mallory', to: 'trudy', count: 4, pauseMs: 95_000 } },
        pay,
        pay,
      ],
      length: 0,
    });
    const report = await compareJamming(scenario, 1, { node: 'bob' });
    const slots = report.runs.map(({ taken }) => taken.find(({ to }) => to === 'carol')?.slots ?? 0);
    expect(slots).toEqual([0, 4, 2]);
    expect(report.runs).toMatchObject([
      { name: 'no holder', honestPayments: 2, honestFailed: 0, earnedMsat: 2_200n, channelsClosed: 0 },
      { name: 'no defence', honestPayments: 2, honestFailed: 2, channelsClosed: 0 },
      { name: 'defence', honestPayments: 2, honestFailed: 0, channelsClosed: 0 },
    ]);
    expect(renderReport(report)).toMatch(/^slots taken, bob to carol +0 +4 +2$/m);
  });

  it('counts the channel that is closed for an HTLC beyond its expiry, and not the one upstream', async () => {
    const report = await compareJamming(await loadScenario('jam-expiry'), 1, { node: 'bob' });
    expect(renderReport(report)).toMatch(/^channels closed +0 +1 +1$/m);
    expect(report.runs.map(({ honestFailed }) => honestFailed)).toEqual([0, 0, 0]);
  });

  it.each([
    [['jam-fast', '--jamming', 'zed'], 'no node zed: it has alice, bob'],
    [['crashes', '--jamming', 'bob'], 'no node holds HTLCs'],
    [['jam-fast', '--max-accepted-htlcs', '5'], 'needs --jamming'],
    [['jam-fast', '--jamming', 'bob', '--max-accepted-htlcs', '484'], 'from 1 to 483'],
    [['jam-fast', '--jamming', 'bob', '--seeds', '2'], 'leave out --seeds'],
  ])('refuses %j', async (args, text) => {
    let said = '';
    const surroundings = { environment: {}, out: () => {}, err: (more: string) => void (said += more) };
    expect(await runCommandLine(['simulate', ...args], surroundings)).toBe(2);
    expect(said).toContain(text);
  });
});
