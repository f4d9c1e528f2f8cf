/** Checks a header as Bitcoin Core does in `CheckProofOfWork`, `GetNextWorkRequired` and `ContextualCheckBlockHeader`. */
import { bitsOf, targetOf, type Header } from '../../../protocols/bitcoin/header.ts';
import type { BitcoinNetwork } from './networks.ts';

const PERIOD_BLOCKS = 2_016;
const BLOCK_SECONDS = 600;
const PERIOD_SECONDS = PERIOD_BLOCKS * BLOCK_SECONDS;
const MEDIAN_BLOCKS = 11;
const MAX_FUTURE_SECONDS = 7_200;
/** BIP 94 lets the first block of a period be so much earlier than its parent. */
const MAX_TIME_WARP_SECONDS = 600;

export interface HeaderFault {
  /** The header is valid but for a time in the future. That is no lie of the peer, since our clock may be wrong. */
  readonly isEarly: boolean;
  readonly reason: string;
}

type AncestorAt = (height: number) => Header | undefined;

/**
 * Returns why a header cannot stand at this height, or undefined if it can. `ancestorAt` must give the headers of its
 * own branch, back to the checkpoint or for a period of difficulty.
 */
export function faultOfHeader(
  network: BitcoinNetwork,
  header: Header,
  height: number,
  ancestorAt: AncestorAt,
  nowMs: number,
): HeaderFault | undefined {
  const fault = (text: string, isEarly = false): HeaderFault => ({ isEarly, reason: `block ${height} ${text}` });
  const parent = ancestorAt(height - 1);
  if (parent?.hash !== header.previousHash) return fault('does not follow the block before it');
  const bits = requiredBits(network, header.time, height, ancestorAt);
  if (header.bits !== bits)
    return fault(`has the difficulty bits ${header.bits.toString(16)}, not ${bits.toString(16)}`);
  if (BigInt(`0x${header.hash}`) > targetOf(bits)) return fault('lacks its proof of work');
  if (header.time <= medianTimeBefore(height, ancestorAt))
    return fault('is not later than the median time of the blocks before it');
  if (
    network.difficulty === 'bip94' &&
    height % PERIOD_BLOCKS === 0 &&
    header.time < parent.time - MAX_TIME_WARP_SECONDS
  )
    return fault('begins a difficulty period more than ten minutes before its parent');
  if (header.time > nowMs / 1000 + MAX_FUTURE_SECONDS)
    return fault("is more than two hours ahead of this computer's clock", true);
  return undefined;
}

/** Returns the bits that a block of this time and height must have. */
export function requiredBits(network: BitcoinNetwork, time: number, height: number, ancestorAt: AncestorAt): number {
  const { difficulty, easiestBits, blockSeconds = BLOCK_SECONDS } = network;
  const periodBlocks = Math.floor(PERIOD_SECONDS / blockSeconds);
  if (difficulty === 'fixed') return easiestBits;
  const ancestor = (at: number): Header => {
    const header = ancestorAt(at);
    if (header === undefined) throw new RangeError(`the difficulty of block ${height} depends on unknown block ${at}`);
    return header;
  };
  const parent = ancestor(height - 1);
  if (height % periodBlocks === 0) {
    const first = ancestor(height - periodBlocks);
    const seconds = Math.min(Math.max(parent.time - first.time, PERIOD_SECONDS / 4), PERIOD_SECONDS * 4);
    // BIP 94 starts from the period's first block, which cannot have used the rule of 20 minutes.
    const target =
      (targetOf((difficulty === 'bip94' ? first : parent).bits) * BigInt(seconds)) / BigInt(PERIOD_SECONDS);
    return target > targetOf(easiestBits) ? easiestBits : bitsOf(target);
  }
  if (difficulty === 'retargeted') return parent.bits;
  if (time > parent.time + 2 * BLOCK_SECONDS) return easiestBits;
  // Bitcoin Core walks back to the last block that did not use that rule. All those have the bits of the period's first.
  return ancestor(height - (height % periodBlocks)).bits;
}

/**
 * Returns the median time of the eleven blocks below a height. Right after a checkpoint some are unknown. They count
 * as very old, since the median of the others may be above the true one and would refuse a valid block.
 */
function medianTimeBefore(height: number, ancestorAt: AncestorAt): number {
  const count = Math.min(MEDIAN_BLOCKS, height);
  const times = Array.from({ length: count }, (_, back) => ancestorAt(height - 1 - back)?.time ?? 0);
  return times.sort((a, b) => a - b)[count >> 1] ?? 0;
}
