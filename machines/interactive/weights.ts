/** Each side pays for what it adds, and the initiator also for the common fields (BOLT 2, "Fee Responsibility"). */
import type { Output } from './construction.ts';

/** These are the version, the two counts, the lock time, and the segwit marker and flag. */
export const COMMON_WEIGHT = 4 * (4 + 1 + 1 + 4) + 2;
/** These are the outpoint, the empty script and the sequence. */
export const BARE_INPUT_WEIGHT = 4 * 41;
/** The input that spends a funding output has at most this weight (BOLT 3, "Appendix A: Expected Weights"). */
export const SHARED_INPUT_WEIGHT = BARE_INPUT_WEIGHT + 222;

export const outputWeight = ({ script }: Pick<Output, 'script'>): number => 4 * (8 + 1 + script.length);
