/** Both routers get these terms for each payment. */
import type { Weights } from '../../../src/lightning/routing/weights.ts';

export const FEES: Weights = { attemptCostMsat: 0, attemptCostPpm: 0, timeValuePpb: 0 };
export const FINAL_CLTV_DELTA = 42;
/** LDK's defaults. */
export const MAX_CLTV_DELTA = 1008;
export const MAX_PARTS = 10;
export const maxFeeOf = (amountMsat: bigint): bigint => amountMsat / 100n + 50_000n;
