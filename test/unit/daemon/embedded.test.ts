import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Sync } from '../../../src/api/contract/sync.ts';
import { withOptionNames } from '../../../src/daemon/embedded/thread/endings.ts';
import { untilUp } from '../../../src/daemon/embedded/until-up.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';

it.each([
  ['pay', 'a lower --max-fee needs less', 'a lower maxFeeMsat needs less'],
  ['pay', 'pay that invoice, or name --amount <sat>', 'pay that invoice, or name amountMsat'],
  ['disconnect', 'all the same with --force, or with --stay', 'all the same with force, or with stay'],
  ['close', 'go on with `runnel close --force`', 'go on with `runnel close --force`'],
  ['connect', 'start this node with --tor-mode onion', "start this node with the option tor.mode: 'onion'"],
  [undefined, 'such as --chain-peers 127.0.0.1:18444', "such as the option chain.peers: ['127.0.0.1:18444']"],
  [undefined, 'start with `runneld --restore-backup <file>`', 'start with `the option restoreBackupFile`'],
  [undefined, '/srv/my--network has no --such-flag', '/srv/my--network has no --such-flag'],
] as const)('an app that calls %s reads no flag of its own in "%s"', (method, text, expected) => {
  expect(withOptionNames(text, method)).toBe(expected);
});

describe('opening a light node', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Returns the error with which the opening has ended after so many seconds, if it has. */
  async function errorAfter(seconds: number, syncAt: (look: number) => Sync): Promise<unknown> {
    const info = { ...exampleOutput('getinfo'), chainBackend: 'p2p' as const };
    let looks = 0;
    const getinfo = async () => {
      const sync = syncAt(looks++);
      return { ...info, sync, startup: sync.text };
    };
    let error: unknown;
    untilUp(new Promise(() => {}), { getinfo }, 60_000, undefined).catch((reason: unknown) => (error = reason));
    await vi.advanceTimersByTimeAsync(seconds * 1_000);
    return error;
  }
  const alone = { text: 'waits for Bitcoin peers: no Bitcoin peer is connected yet' };
  const at = (height: number): Sync => ({ text: `downloads headers: block ${height} of 900`, height });

  it('gives up without a network, and says what to check', async () => {
    expect(await errorAfter(61, () => alone)).toMatchObject({
      code: 'node_starting',
      message: `the node has made no progress for 60 s: it ${alone.text}`,
      hint: expect.stringContaining("this machine's connection"),
    });
  });

  it('gives up on peers that come and go without a header', async () => {
    expect(await errorAfter(62, (look) => (look % 2 === 0 ? alone : at(7)))).toMatchObject({ code: 'node_starting' });
  });

  it('outlasts peers that stall now and then, but not a sync that stands still', async () => {
    expect(await errorAfter(600, (look) => at(Math.floor(look / 260)))).toBeUndefined();
    expect(await errorAfter(182, () => at(7))).toMatchObject({ message: expect.stringContaining('block 7 of 900') });
  });
});
