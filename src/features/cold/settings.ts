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
      .describe(
        'Watch-only descriptor (wpkh, tr, or multisig in wsh) that receives the funds from closes, sweeps and ' +
          'penalties',
      ),
    keepHotSat: amount(0n, MAX_SATOSHIS)
      .optional()
      .describe(
        'Maximum to keep in the wallet and open channels, in sat; the rest moves to cold storage (default: no limit)',
      ),
    maxFeerate: z
      .string(wrongFeerate)
      .refine((text) => /[a-z]/i.test(text) && feerateProblem(parseFeerate(text) ?? 0) === undefined, wrongFeerate)
      .default('5sat/vB')
      .describe('Highest feerate for a transfer to cold storage'),
    minMoveSat: amount(10_000n, MAX_SATOSHIS).default(100_000n).describe('Smallest transfer to cold storage, in sat'),
    keepWalletSat: amount(0n, MAX_SATOSHIS)
      .default(100_000n)
      .describe('Minimum that transfers leave in the wallet, in sat; they also never spend the fee reserve'),
    gapLimit: integer(1, 1_000).default(20).describe('Address gap limit of the wallet that watches the descriptor'),
    firstIndex: integer(0, 1_000_000).default(0).describe("Index of the descriptor's first unused address"),
  })
  .describe('Cold storage');

export const settings = { cold };

export function optionsOf({ cold: table }: Tables<typeof settings>): { readonly cold: ColdSettings | undefined } {
  const { descriptor, gapLimit, firstIndex, keepHotSat, keepWalletSat, minMoveSat } = table;
  const maxFeeratePerKw = parseFeerate(table.maxFeerate) ?? 0;
  const rule = keepHotSat === undefined ? undefined : { keepHotSat, keepWalletSat, minMoveSat, maxFeeratePerKw };
  return { cold: descriptor === undefined ? undefined : { descriptor, gapLimit, firstIndex, rule } };
}
