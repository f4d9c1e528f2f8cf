import type { Sat } from '../../../protocols/units.ts';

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
