import { bytesOf } from '../../../protocols/hex.ts';
import { BITCOIN_NETWORKS } from '../../bitcoin/light/networks.ts';

/**
 * These blocks were mined in 2025 or before, and Runnel's first release is of November 2026. Bitcoin Core 30 names
 * them in `src/kernel/chainparams.cpp`, as UTXO snapshots or as blocks that it assumes valid. Signet has none here:
 * anybody can begin a new signet, which has the same name and first block.
 */
const BIRTHDAYS: Readonly<Record<string, number>> = { main: 910_000, test: 4_550_000, testnet4: 90_000 };

const BLOCK_MS = 600_000;
/** A block's time stands at this place in its header. */
const TIME_OFFSET = 68;
/**
 * The chain falls behind its schedule only while the hash rate falls, by some 1,400 to 2,000 blocks for each halving of
 * it. An estimate stays behind by one period of difficulty, and by a share that grows with the checkpoint's age.
 */
const MARGIN = { blocks: 2_016, share: 0.03 };

/**
 * Returns a height that the chain has passed at this time, for a seed that is made without asking the chain. The
 * network must keep to ten minutes a block, which the testnets do not.
 */
export function birthHeightAt(network: 'main' | 'signet', nowMs: number): number {
  const { height, header } = BITCOIN_NETWORKS[network].checkpoint;
  const checkpointMs = 1_000 * new DataView(Uint8Array.from(bytesOf(header)).buffer).getUint32(TIME_OFFSET, true);
  const estimate = height + ((1 - MARGIN.share) * (nowMs - checkpointMs)) / BLOCK_MS - MARGIN.blocks;
  // A round number is easier to copy.
  return Math.max(Math.floor(estimate / 1_000) * 1_000, birthdayOf(network, true));
}

/**
 * Returns a height below which no block of the network pays to an address that Runnel gave out. `isLight` stands for a
 * light node on the default signet, whose checkpoint is older than Runnel.
 */
export const birthdayOf = (chainName: string, isLight = false): number =>
  isLight && chainName === 'signet' ? BITCOIN_NETWORKS.signet.checkpoint.height + 1 : (BIRTHDAYS[chainName] ?? 0);
