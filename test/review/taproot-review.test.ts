import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { withChannels } from '../../src/cli/lists/channel-list.ts';
import { recipientsOfFile } from '../../src/cli/lists/recipient-list.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
const folder = mkdtempSync(join(tmpdir(), 'runnel-lists-'));
afterAll(() => rmSync(folder, { recursive: true }));

function saved(text: string): string {
  const file = join(folder, 'list.csv');
  writeFileSync(file, text.replaceAll('<A>', ADDRESS));
  return file;
}

const warn = (): void => {};

describe('a list of channels that earlier releases accepted', () => {
  it.each([
    ['Bitcoin channels\nbob 100000', 100_000n],
    ['node,amount,total\nbob,100000,', 100_000n],
    ['node,amount,note\nbob,1,000,000', 1_000_000n],
    ['node;amount (BTC)\nbob;1.500', 150_000_000n],
    ['node,amount (BTC)\nbob,1.25E+00', 125_000_000n],
    ['# budget: 500 CHF\nbob,100000', 100_000n],
    ['node,capacity (MAX)\nbob,100000', 100_000n],
    ['node,amount,alias\nbob,100000,SOS', 100_000n],
  ])('%j still opens its channel', (text, amountSat) => {
    const { channels } = withChannels({ channels: [saved(text)] }, { warn });
    expect(channels).toEqual([{ nodeId: 'bob', amountSat: String(amountSat) }]);
  });

  it('may have an alias that looks like the parameter of a link', () => {
    const { channels } = withChannels({ channels: ['Bits&Sats=100000'] }, { warn });
    expect(channels).toEqual([{ nodeId: 'Bits&Sats', amountSat: '100000' }]);
  });
});
