import { perVbyte } from '../../common/feerates.ts';
import type { Chain } from '../chain/chain.ts';
import { WalletError } from './errors.ts';

/** A tenth of a sat/vB, the step in which `perVbyte` rounds down. */
const SHOWN_STEP_PER_KW = 25;

/**
 * Rejects with `WalletError` `invalid_feerate` if the owner of a light node requests a feerate that its Bitcoin peers
 * do not relay. bitcoind would return an error for such a transaction, but peers drop it silently.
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
