import { z } from 'zod';
import { MAX_SATOSHIS, type Sat } from '../../../protocols/units.ts';
import { amount, integer, type Tables } from '../../api/setting-values.ts';
import { feerateProblem, parseFeerate } from '../../common/feerates.ts';

/** The node moves money to cold storage by itself, within these limits. */
export interface ColdRule {
  /** The wallet and our balances in open channels may have this much together. */
  readonly keepHotSat: Sat;
  /** The wallet keeps this much for fees, or the fee reserve if that is more. */
  readonly keepWalletSat: Sat;
  /** No move is smaller, so a move may leave up to this much less than `keepHotSat`. */
  readonly minMoveSat: Sat;
  readonly maxFeeratePerKw: number;
}

export interface ColdSettings {
  readonly descriptor: string;
  /** `ColdWallet` explains these two. */
  readonly gapLimit: number;
  readonly firstIndex: number;
  /** Without a rule, only closes, sweeps and penalties go to cold storage. */
  readonly rule?: ColdRule | undefined;
}

const wrongFeerate = { error: 'expected a feerate with its unit, from "1sat/vB" to "10000sat/vB"' };

const cold = z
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

export const settings = { cold };

export function optionsOf({ cold: table }: Tables<typeof settings>): { readonly cold: ColdSettings | undefined } {
  const { descriptor, gapLimit, firstIndex, keepHotSat, keepWalletSat, minMoveSat } = table;
  const maxFeeratePerKw = parseFeerate(table.maxFeerate) ?? 0;
  const rule = keepHotSat === undefined ? undefined : { keepHotSat, keepWalletSat, minMoveSat, maxFeeratePerKw };
  return { cold: descriptor === undefined ? undefined : { descriptor, gapLimit, firstIndex, rule } };
}
