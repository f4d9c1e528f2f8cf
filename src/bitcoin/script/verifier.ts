import type { Transaction } from 'bitcoinjs-lib';
import type { InputSighashes } from '../../../machines/onchain/input-sighashes.ts';
import type { Sat } from '../../../protocols/units.ts';
import type { ScriptError } from './errors.ts';
import type { KeyPathSighashes } from './taproot.ts';

/** Describes the input whose scripts are run. */
export interface ScriptInput {
  readonly transaction: Transaction;
  readonly index: number;
  readonly amountSat: Sat;
  /** The inputs of a transaction may share these, so that it is not hashed again for each of them. */
  readonly sighashes?: InputSighashes;
  /** A Taproot signature covers the outputs that all inputs spend. Without these hashes, a Taproot spend fails. */
  readonly keyPathSighashes?: KeyPathSighashes;
}

/** Returns why an input does not satisfy the script of the output that it spends, or undefined if it does. */
export type ScriptVerifier = (outputScript: Uint8Array, flags: number, input: ScriptInput) => ScriptError | undefined;
