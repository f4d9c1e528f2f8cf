import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Alarms } from '../../../src/common/alarms/alarms.ts';
import type { Logger } from '../../../src/common/logging.ts';
import { measureDisk, watchDisk } from '../../../src/daemon/disk-space.ts';
import { addDiskMetrics } from '../../../src/daemon/metrics.ts';

/** Returns the state of the alarm after each measurement. An undefined one has failed. */
async function watched(freeMb: readonly (number | undefined)[]) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const logger = { warn: vi.fn<Logger['warn']>(), error() {}, info() {} } as unknown as Logger;
  const alarms = new Alarms({ logger });
  const left = [...freeMb];
  const measure = async () => {
    const megabytes = left.shift();
    return megabytes === undefined ? undefined : { freeBytes: megabytes * 1e6, wantedBytes: 1e9 };
  };
  onTestFinished(watchDisk('/data', { alarms, logger, measure }));
  const states: string[] = [];
  for (const index of freeMb.keys()) {
    await vi.advanceTimersByTimeAsync(index === 0 ? 0 : 10_000);
    const [alarm] = alarms.list();
    states.push(alarm === undefined ? 'none' : alarm.isMild ? 'mild' : 'urgent');
  }
  return { states, logger, alarms };
}

it('the alarm is mild at first, and each level ends only well above its threshold', async () => {
  const { states } = await watched([1_000, 999, 1_199, 100, 99, 119, 120, 1_200, 1_001]);
  expect(states).toEqual(['none', 'mild', 'mild', 'mild', 'urgent', 'urgent', 'mild', 'none', 'none']);
});

it('the alarm says how much space ends it', async () => {
  expect((await watched([500])).alarms.list()).toMatchObject([
    {
      code: 'disk_low',
      message: 'only 500 MB free on the disk of the data folder',
      advice: expect.stringContaining('/data, until more than 1.2 GB is free'),
    },
  ]);
});

it('a failed measurement neither raises nor clears the alarm, and is logged once', async () => {
  const { states, logger } = await watched([undefined, undefined, 50, undefined]);
  expect(states).toEqual(['none', 'none', 'urgent', 'urgent']);
  expect(logger.warn).toHaveBeenCalledTimes(2);
});

it('a large database wants room for two copies, and a folder that cannot be measured has no figures', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-disk-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const registry = new Registry();
  addDiskMetrics(registry, folder);
  expect(await measureDisk(folder)).toMatchObject({ wantedBytes: 1e9 });
  // The file is sparse, so it takes no space.
  writeFileSync(join(folder, 'tower.db'), '');
  truncateSync(join(folder, 'tower.db'), 6e8);
  expect(await registry.metrics()).toMatch(/^runnel_disk_free_bytes \d+$[^]*^runnel_disk_wanted_bytes 1200000000$/m);
  rmSync(folder, { recursive: true });
  expect(await registry.metrics()).toMatch(/^runnel_disk_free_bytes NaN$/im);
});
