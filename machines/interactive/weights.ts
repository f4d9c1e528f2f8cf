/**
 * Each side pays the fee for the inputs and outputs that it adds. The initiator also pays for the transaction's common
 * fields (BOLT 2, "Fee Responsibility").
 */
import type { Output } from './construction.ts';

/** The weight of the version, the input and output counts, the locktime, and the segwit marker and flag. */
export const COMMON_WEIGHT = 4 * (4 + 1 + 1 + 4) + 2;
/** The weight of an input's outpoint, empty script and sequence. */
export const BARE_INPUT_WEIGHT = 4 * 41;
/** The maximum weight of an input that spends a funding output (BOLT 3, "Appendix A: Expected Weights"). */
export const SHARED_INPUT_WEIGHT = BARE_INPUT_WEIGHT + 222;

export const outputWeight = ({ script }: Pick<Output, 'script'>): number => 4 * (8 + 1 + script.length);
