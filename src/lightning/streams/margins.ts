import type { Sat } from '../../../protocols/units.ts';

/** The rules of this node for stream channels in which it is paid. All but the amount are numbers of blocks. */
export interface StreamMargins {
  readonly minCapacitySat: Sat;
  /** A new channel must last at least and at most so long. */
  readonly leastBlocks: number;
  readonly mostBlocks: number;
  /** So long before its expiry, a channel pays for nothing more. */
  readonly serviceEndsBlocks: number;
  /** So long before its expiry, the node begins to close a channel. */
  readonly closingBlocks: number;
  /** The node closes a channel over which nothing has come for so long. */
  readonly idleBlocks: number;
  /** The depth of the funding from which on a channel pays. */
  readonly confirmations: number;
}

const margins: StreamMargins = {
  minCapacitySat: 20_000n,
  leastBlocks: 432,
  // Two weeks, and some blocks that come while the funding is made.
  mostBlocks: 2_100,
  serviceEndsBlocks: 288,
  // A day: the fee can rise, and a node that is down can be started again.
  closingBlocks: 144,
  idleBlocks: 1_008,
  // Lightning channels wait as long (`channel.min_depth`). Reorgs of one block happen every year.
  confirmations: 3,
};

/** Blocks of a test chain come when somebody asks for them, so few are enough there. */
const regtestMargins: StreamMargins = {
  ...margins,
  leastBlocks: 60,
  serviceEndsBlocks: 30,
  closingBlocks: 20,
  confirmations: 1,
};

/** `chainName` is that of bitcoind. */
export const marginsOf = (chainName: string): StreamMargins => (chainName === 'regtest' ? regtestMargins : margins);
