import type { Chain } from '../../bitcoin/chain/chain.ts';
import { KNOWN_BLOCKS } from '../../bitcoin/chain/identity.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';

/**
 * For each network, a block height that predates every Runnel wallet. These blocks were mined by 2025, and Runnel was
 * first released in November 2026. The values are the assumeutxo or assumevalid heights in Bitcoin Core 30's
 * `src/kernel/chainparams.cpp`. Signet has no entry, because a custom signet has the same name and genesis block as the
 * default signet, but a different chain.
 */
const BIRTHDAYS: Readonly<Record<string, number>> = { main: 910_000, test: 4_550_000, testnet4: 90_000 };

/**
 * Returns the birth height for a new seed. We use a block that was already mined when this version of Runnel was
 * released. We do not estimate the height from the system clock: if the clock were ahead, a later restore would start
 * scanning too late and miss UTXOs.
 */
export const birthHeightOn = (chainName: string): number | undefined => KNOWN_BLOCKS[chainName]?.height;

/**
 * Returns the earliest height at which any Runnel wallet on this network can have received funds.
 *
 * `isLight` is true for a light node, and only matters on the default signet. In that case, we return the height just
 * after the checkpoint block from which light nodes sync. That block predates Runnel, so no wallet can be older.
 */
export const birthdayOf = (chainName: string, isLight = false): number =>
  isLight && chainName === 'signet' ? BITCOIN_NETWORKS.signet.checkpoint.height + 1 : (BIRTHDAYS[chainName] ?? 0);

/**
 * Returns the height at which a restore starts scanning.
 *
 * `birthHeight` is meaningful only if we are on the expected chain. To check the chain, we look for the reference block
 * that `KNOWN_BLOCKS` lists for this network:
 * - If the chain lacks the reference block, we ignore `birthHeight`.
 * - Otherwise, we cap `birthHeight` at the height of the reference block. A higher value may be a transcription error.
 */
export async function firstHeightOfSeed(
  chain: Pick<Chain, 'tip' | 'blockAt' | 'light'>,
  chainName: string,
  birthHeight?: number,
): Promise<number> {
  if (chain.light?.isCustomSignet === true) return 0;
  const birthday = birthdayOf(chainName, chain.light !== undefined);
  const known = KNOWN_BLOCKS[chainName];
  if (birthHeight === undefined || known === undefined || (await chain.tip()).height < known.height) return birthday;
  const { hash } = await chain.blockAt(known.height);
  return hash === known.hash ? Math.max(birthday, Math.min(birthHeight, known.height)) : birthday;
}
