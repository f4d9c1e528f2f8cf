import { describe, expect, it, vi } from 'vitest';
import { hasFunding, losesBalance, ZeroConfWatch } from '../../../../src/lightning/chain/zero-conf-watch.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import {
  channelsOf,
  CONFIRMATION,
  fake,
  fakeChannel,
  FUNDING_SCRIPT,
  notedAlarms,
  notedEvents,
  p2wshOf,
  UNCONFIRMED,
} from '../../../harness/chain/fakes.ts';

const OUTPUT = { amountSat: 1_000_000n, script: FUNDING_SCRIPT };
const zeroConf = (data: object = {}, members: object = {}) =>
  fakeChannel({ ...UNCONFIRMED, isZeroConf: true, localReady: true, ...data }, members);

function watching(
  channel: LiveChannel,
  { light, conflictHeight, output }: { light?: object; conflictHeight?: number; output?: object } = {},
) {
  const { alarms, codes } = notedAlarms();
  const { submit, types } = notedEvents();
  const chain = { light, unspentOutput: vi.fn(async () => output) };
  const wallet = { conflictHeight: () => conflictHeight };
  const fundings = new ZeroConfWatch(
    fake({ channels: channelsOf([channel]), chain, wallet, alarms, irrevocableDepth: 100, submit }),
  );
  return { fundings, chain, alarms, codes, types };
}

describe('the funding transaction of a zero-conf channel', () => {
  const opened = zeroConf({ isOpener: true });

  it.each([
    ['is seen in the mempool', zeroConf(), { output: OUTPUT }, 3, ['fundingSeen']],
    ['has two blocks to get there', zeroConf(), {}, 2, []],
    ['is missing with the third', zeroConf(), {}, 3, ['fundingMissing']],
    ['is not missing if a commitment may have spent it', zeroConf({}, { lifecycle: 'failed' }), {}, 3, []],
    ['is trusted by a light node for 11 blocks', zeroConf(), { light: {} }, 11, ['fundingSeen']],
    ['is trusted no longer than that', zeroConf(), { light: {} }, 12, ['fundingMissing']],
    ['is always trusted by the light node that made it', opened, { light: {} }, 12, ['fundingSeen']],
    [
      'is missing while a double spend has 99 confirmations',
      opened,
      { conflictHeight: 102, output: OUTPUT },
      100,
      ['fundingMissing'],
    ],
    ['is lost with 100', opened, { conflictHeight: 101 }, 100, ['fundingDoubleSpent']],
    ['is not looked for before it is signed', zeroConf({}, { lifecycle: 'opening' }), {}, 3, []],
    ['is not looked for once it is confirmed', zeroConf({ confirmation: CONFIRMATION }), {}, 3, []],
    ['is not looked for in an ordinary channel', zeroConf({ isZeroConf: false }), {}, 3, []],
  ])('%s', async (_name, channel, world, waited, expected) => {
    const { fundings, types } = watching(channel, world);
    await fundings.watch(100 + waited);
    expect(types()).toEqual(expected);
  });

  it('counts only with the agreed amount and script', async () => {
    const outputs = [OUTPUT, { ...OUTPUT, amountSat: 999_999n }, { ...OUTPUT, script: p2wshOf(1) }];
    const has = (output: object, channel = zeroConf()) =>
      hasFunding(fake({ unspentOutput: async () => output }), channel);
    expect(await Promise.all(outputs.map((output) => has(output)))).toEqual([true, false, false]);
    expect(await has(OUTPUT, zeroConf({ funding: undefined }))).toBe(false);
  });

  it('is absent from the first look that misses it, until it is seen or confirmed', async () => {
    const channel = zeroConf();
    const { fundings, chain } = watching(channel);
    const absent = [fundings.isAbsent(channel)];
    for (const output of [undefined, OUTPUT, undefined]) {
      chain.unspentOutput.mockResolvedValue(output);
      await fundings.watch(100);
      absent.push(fundings.isAbsent(channel));
    }
    absent.push(fundings.isAbsent(Object.assign(channel, { isConfirmed: true })));
    expect(absent).toEqual([false, true, false, true, false]);
  });

  it.each([
    [zeroConf(), 35, []],
    [zeroConf(), 36, ['unconfirmed']],
    [opened, 36, []],
  ])("raises an alarm after 36 blocks if it is the peer's (%#)", async (channel, waited, expected) => {
    const { fundings, codes } = watching(channel, { output: OUTPUT });
    await fundings.watch(100 + waited);
    fundings.changed(channel);
    expect(codes()).toEqual(expected);
  });

  it.each([
    [undefined, 'not in the mempool', { isConfirmed: true, value: {} }],
    [{}, 'a light node cannot see', { isEnded: true }],
  ])('has an alarm while it is missing, until it confirms or the channel ends (%#)', async (light, words, change) => {
    const channel = zeroConf({}, { value: { announcement: 'missing' } });
    const { fundings, alarms, codes } = watching(channel, { light });
    await fundings.watch(136);
    expect(alarms.list()).toMatchObject([
      { code: 'funding_missing', message: expect.stringContaining(words) },
      { code: 'unconfirmed' },
    ]);
    fundings.changed(Object.assign(channel, change));
    expect(codes()).toEqual([]);
  });

  it.each([
    [{}, true],
    [{ isZeroConf: false }, false],
    [{ localReady: false }, false],
    [{ isOpener: true }, false],
    [{ funding: undefined }, false],
    [{ toLocalMsat: 0n }, false],
  ])('takes a balance with it only if the peer made it and has paid us (%#)', (data, isLost) => {
    const channel = zeroConf(
      { failure: { code: 'funding_timed_out', reason: 'it never came' }, ...data },
      { lifecycle: 'abandoned' },
    );
    const { fundings, alarms } = watching(channel);
    fundings.changed(channel);
    expect(losesBalance(channel.data)).toBe(isLost);
    expect(alarms.list()).toMatchObject(
      isLost ? [{ code: 'funding_lost', message: expect.stringContaining('it never came') }] : [],
    );
  });
});
