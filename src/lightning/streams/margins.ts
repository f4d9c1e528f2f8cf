import type { Sat } from '../../../protocols/units.ts';

/** Our policy for incoming stream channels. All fields except `minCapacitySat` are numbers of blocks. */
export interface StreamMargins {
  readonly minCapacitySat: Sat;
  /** The minimum and maximum lifetime of a new stream channel, in blocks. */
  readonly leastBlocks: number;
  readonly mostBlocks: number;
  /** We stop accepting payments this many blocks before the expiry. */
  readonly serviceEndsBlocks: number;
  /** We start closing the channel this many blocks before the expiry. */
  readonly closingBlocks: number;
  /** We close a channel after this many blocks without a payment. */
  readonly idleBlocks: number;
  /** The confirmations that the funding transaction needs before we accept payments. */
  readonly confirmations: number;
}

const margins: StreamMargins = {
  minCapacitySat: 20_000n,
  leastBlocks: 432,
  // Two weeks, plus a margin for blocks mined while the channel is being funded.
  mostBlocks: 2_100,
  serviceEndsBlocks: 288,
  // We start closing one day before the expiry. That leaves time to bump the fee, or to restart the node if it is down.
  closingBlocks: 144,
  idleBlocks: 1_008,
  // The same depth as for Lightning channels (`channel.min_depth`). A single confirmation is not enough, because
  // one-block reorgs happen every year.
  confirmations: 3,
};

/** Regtest blocks are mined on demand, so short margins are enough. */
const regtestMargins: StreamMargins = {
  ...margins,
  leastBlocks: 60,
  serviceEndsBlocks: 30,
  closingBlocks: 20,
  confirmations: 1,
};

/** `chainName` is the name that bitcoind reports. */
export const marginsOf = (chainName: string): StreamMargins => (chainName === 'regtest' ? regtestMargins : margins);
