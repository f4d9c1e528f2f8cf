import type { Chain } from '../../bitcoin/chain/chain.ts';
import { KNOWN_BLOCKS } from '../../bitcoin/chain/identity.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';

/**
 * These blocks were mined in 2025 or before, and Runnel's first release is of November 2026. Bitcoin Core 30 names
 * them in `src/kernel/chainparams.cpp`, as UTXO snapshots or as blocks that it assumes valid. Signet has none here:
 * anybody can begin a new signet, which has the same name and first block.
 */
const BIRTHDAYS: Readonly<Record<string, number>> = { main: 910_000, test: 4_550_000, testnet4: 90_000 };

/**
 * Returns the birth height of a new seed: a height that the chain had passed when this version was made. An estimate
 * from the clock would be later, but a clock that is ahead would then hide coins from a restore.
 */
export const birthHeightOn = (chainName: string): number | undefined => KNOWN_BLOCKS[chainName]?.height;

/**
 * Returns a height below which no block of the network pays to an address that Runnel gave out. `isLight` stands for a
 * light node on the default signet, whose checkpoint is older than Runnel.
 */
export const birthdayOf = (chainName: string, isLight = false): number =>
  isLight && chainName === 'signet' ? BITCOIN_NETWORKS.signet.checkpoint.height + 1 : (BIRTHDAYS[chainName] ?? 0);

/**
 * Returns the height from which a restore searches for the coins of a seed. A birth height counts only on the chain that
 * it was meant for, and only up to the height that this version gives out, since a later one may be miscopied.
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
