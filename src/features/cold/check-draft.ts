import { equals } from 'uint8arrays/equals';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { leastWeight, psbtError, type UnsignedPsbt } from '../../bitcoin/cold/funding-psbt.ts';
import { feeFor } from '../../bitcoin/wallet/coin-selection.ts';

/**
 * Throws if the funding transaction of this draft could not be relayed, before any peer hears of it. A light node cannot
 * look up the coins.
 */
export async function checkDraft(
  chain: Pick<Chain, 'light' | 'unspentOutput' | 'floorFeeratePerKw'>,
  draft: UnsignedPsbt,
  places: readonly number[],
): Promise<void> {
  const leastSat = feeFor(leastWeight(draft, places), await chain.floorFeeratePerKw());
  if (draft.feeSat < leastSat) {
    const why = 'each funding output is 12 vB larger than the output in its place';
    throw psbtError(
      `expected a fee of at least ${leastSat} sat, got ${draft.feeSat}: choose a higher feerate (${why})`,
    );
  }
  if (chain.light !== undefined) return;
  for (const { txid, outputIndex, script, amountSat } of draft.coins) {
    const name = `input ${txid}:${outputIndex}`;
    const coin = await chain.unspentOutput(txid, outputIndex);
    if (coin === undefined) throw psbtError(`${name} is spent, or on another network: make a new PSBT`);
    if (coin.amountSat !== amountSat || !equals(coin.script, script))
      throw psbtError(`the PSBT describes ${name} otherwise than the chain does`);
    if (coin.confirmations === 0)
      throw psbtError(`no block holds ${name} yet, so it could still be replaced: wait, or choose other coins`);
  }
}
