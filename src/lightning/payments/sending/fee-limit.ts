import type { Msat } from '../../../../protocols/units.ts';

const MIN_DEFAULT_FEE_MSAT = 5_000n;

/** Returns the default routing fee limit of a payment. The dashboard shows the same limit. */
export const defaultMaxFeeMsat = (amountMsat: Msat): Msat => {
  const percent = amountMsat / 100n;
  return percent > MIN_DEFAULT_FEE_MSAT ? percent : MIN_DEFAULT_FEE_MSAT;
};
