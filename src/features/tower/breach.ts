import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** A peer has broadcast a commitment that it had revoked. */
export interface Breach {
  readonly state: 'punishing' | 'punished' | 'missed';
  readonly txid: DisplayTxid;
  readonly height: number;
  /** The peer would get this much of the outputs that have appeared so far. */
  readonly amountSat: Sat;
  /** These penalties are in a block, or are the tower's and wait for one. */
  readonly penaltyTxids: readonly DisplayTxid[];
}

const outcomes: Readonly<Record<Breach['state'], string>> = {
  punishing: "the tower is claiming the peer's funds",
  punished: "a penalty transaction has claimed the peer's funds",
  missed: 'the peer swept its funds before the penalty transaction confirmed',
};

/** Returns the message of the alarm `breach_found`. */
export const breachMessage = (state: Breach['state']): string =>
  `the peer broadcast a commitment that it had revoked: ${outcomes[state]}`;
