import type { ClosingReason } from '../../../../machines/stream/stream-payee.ts';
import { sumOf, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { StreamMargins } from '../../../../src/lightning/streams/margins.ts';
import type { StreamView } from '../stream-pair.ts';
import type { Reorgs } from './miner.ts';
import type { Play } from './play.ts';
import { FEES_SAT, type Kind } from './transactions.ts';

/** A row of the table says what happens to a stream channel, and what must come of it. */
export interface Ending {
  readonly name: string;
  readonly margins?: Partial<StreamMargins>;
  readonly reorgs: readonly Reorgs[];
  /** Plays until the nodes need nothing but a few more blocks. */
  readonly play: (play: Play) => Promise<void>;
  /** The payer has bought for this much. */
  readonly spentMsat: Msat;
  /** The closing takes this much from the payer. */
  readonly takenSat: Sat;
  /** This much is the payer's, but too little for a transaction of its own. */
  readonly waitingSat?: Sat;
  /** The closing is so late that its fee rises with each block that a reorg makes it wait. */
  readonly isHurried?: boolean;
  readonly transactions: readonly Kind[];
  readonly states: readonly [payer: StreamView['state'], payee: StreamView['state'] | 'forgotten'];
  readonly reason?: ClosingReason;
  /** The payee raises these alarms on the way, in alphabetical order. */
  readonly alarms?: readonly string[];
}

/** Returns by how much an ending changes the wallets. */
export function changesOf({ transactions, takenSat, waitingSat = 0n }: Ending, closingFeeSat: Sat = FEES_SAT.closing) {
  const payersFeesSat = sumOf(transactions.map((kind) => (kind === 'closing' ? 0n : FEES_SAT[kind])));
  return {
    payerSat: -takenSat - waitingSat - payersFeesSat,
    payeeSat: transactions.includes('closing') ? takenSat - closingFeeSat : 0n,
  };
}
