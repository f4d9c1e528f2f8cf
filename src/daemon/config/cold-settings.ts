import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import { MAX_SATOSHIS } from '../../../protocols/units.ts';
import { parseDescriptor } from '../../bitcoin/cold/descriptor.ts';
import { feerateProblem, parseFeerate } from '../../common/feerates.ts';
import type { ColdSettings } from '../../features/cold/settings.ts';
import { amount, integer } from '../../api/setting-values.ts';

const wrongFeerate = { error: 'expected a feerate with its unit, from "1sat/vB" to "10000sat/vB"' };

/** The table `[cold]`. */
export const coldSettings = z
  .strictObject({
    descriptor: z
      .string({ error: 'expected a descriptor in quotes' })
      .optional()
      .describe('Watch-only descriptor, wpkh, tr or multisig in wsh, to which closes, sweeps and penalties pay'),
    keepHotSat: amount(0n, MAX_SATOSHIS)
      .optional()
      .describe('Most to keep in the wallet and in open channels, in sat; the node moves the rest (default: no limit)'),
    maxFeerate: z
      .string(wrongFeerate)
      .refine((text) => /[a-z]/i.test(text) && feerateProblem(parseFeerate(text) ?? 0) === undefined, wrongFeerate)
      .default('5sat/vB')
      .describe('Highest feerate of such a move'),
    minMoveSat: amount(10_000n, MAX_SATOSHIS).default(100_000n).describe('Smallest move, in sat'),
    keepWalletSat: amount(0n, MAX_SATOSHIS)
      .default(100_000n)
      .describe('Moves leave this much in the wallet, or the fee reserve if that is more, in sat'),
    gapLimit: integer(1, 1_000)
      .default(20)
      .describe('Unused addresses in a row that the wallet which watches the descriptor looks at'),
    firstIndex: integer(0, 1_000_000)
      .default(0)
      .describe("Index of the descriptor's first address that has never been paid"),
  })
  .describe('Cold storage');

type Table = z.output<typeof coldSettings>;

export function coldContradictions({ descriptor, keepHotSat }: Table, network: string): string[] {
  if (descriptor === undefined)
    return keepHotSat === undefined ? [] : ['cold.keep_hot_sat: expected cold.descriptor too, which says where to'];
  try {
    parseDescriptor(descriptor, network);
    return [];
  } catch (error) {
    if (error instanceof RunnelError) return [`cold.descriptor: ${error.message}`];
    throw error;
  }
}

export function coldOf(table: Table): ColdSettings | undefined {
  const { descriptor, gapLimit, firstIndex, keepHotSat, keepWalletSat, minMoveSat } = table;
  const maxFeeratePerKw = parseFeerate(table.maxFeerate) ?? 0;
  const rule = keepHotSat === undefined ? undefined : { keepHotSat, keepWalletSat, minMoveSat, maxFeeratePerKw };
  return descriptor === undefined ? undefined : { descriptor, gapLimit, firstIndex, rule };
}
