import type { Chain } from '../../bitcoin/chain/chain.ts';
import { KNOWN_BLOCKS } from '../../bitcoin/chain/identity.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';

/**
 * Heights that predate every Runnel wallet: these blocks were mined by 2025, and Runnel was first released in November
 * 2026. They are the assumeutxo or assumevalid heights in Bitcoin Core 30's `src/kernel/chainparams.cpp`. Signet has no
 * entry, since custom signets share its name and genesis block.
 */
const BIRTHDAYS: Readonly<Record<string, number>> = { main: 910_000, test: 4_550_000, testnet4: 90_000 };

/**
 * Returns the birth height for a new seed: a block that was already mined when this version was released. We do not
 * estimate it from the clock, since a clock that is ahead would make a restore miss UTXOs.
 */
export const birthHeightOn = (chainName: string): number | undefined => KNOWN_BLOCKS[chainName]?.height;

/**
 * Returns a height below which no block of the network pays to an address that Runnel gave out. `isLight` means a light
 * node on the default signet, whose checkpoint is older than Runnel.
 */
export const birthdayOf = (chainName: string, isLight = false): number =>
  isLight && chainName === 'signet' ? BITCOIN_NETWORKS.signet.checkpoint.height + 1 : (BIRTHDAYS[chainName] ?? 0);

/**
 * Returns the height at which a restore starts scanning. `birthHeight` is used only if the chain contains the block
 * that `KNOWN_BLOCKS` lists for this network. We cap `birthHeight` at that block's height, since a higher value may be
 * a transcription error.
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
