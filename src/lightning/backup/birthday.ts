import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';

/**
 * These blocks were mined in 2025 or before, and Runnel's first release is of November 2026. Bitcoin Core 30 names
 * them in `src/kernel/chainparams.cpp`, as UTXO snapshots or as blocks that it assumes valid. Signet has none here:
 * anybody can begin a new signet, which has the same name and first block.
 */
const BIRTHDAYS: Readonly<Record<string, number>> = { main: 910_000, test: 4_550_000, testnet4: 90_000 };

/**
 * Returns a height below which no block of the network pays to an address that Runnel gave out. A light node follows
 * only the default signet, whose checkpoint is older than Runnel.
 */
export const birthdayOf = (chainName: string, isLight = false): number =>
  isLight && chainName === 'signet' ? BITCOIN_NETWORKS.signet.checkpoint.height + 1 : (BIRTHDAYS[chainName] ?? 0);
