import { perVbyte } from '../../common/feerates.ts';
import type { Chain } from '../chain/chain.ts';
import { WalletError } from './errors.ts';

/** 0.1 sat/vB, expressed in sat/kw. `perVbyte` rounds a feerate down to a multiple of this value for display. */
const SHOWN_STEP_PER_KW = 25;

/**
 * On a light node, checks that the requested feerate is high enough for our Bitcoin peers to relay the transaction. If
 * not, rejects with a `WalletError` with the code `invalid_feerate`. Only a light node needs this check: bitcoind
 * returns an error if the feerate is too low, whereas peers drop the transaction silently.
 */
export async function checkRelayed(
  chain: Pick<Chain, 'floorFeeratePerKw' | 'light'>,
  feeratePerKw: number | undefined,
): Promise<void> {
  if (chain.light === undefined || feeratePerKw === undefined) return;
  const floor = await chain.floorFeeratePerKw();
  if (feeratePerKw >= floor) return;
  const enough = perVbyte(Math.ceil(floor / SHOWN_STEP_PER_KW) * SHOWN_STEP_PER_KW);
  throw new WalletError(
    'invalid_feerate',
    `expected at least ${enough}, which the Bitcoin peers relay now, got ${perVbyte(feeratePerKw)}: choose a higher feerate, or omit it to use the estimate`,
    { feeratePerKw },
  );
}
