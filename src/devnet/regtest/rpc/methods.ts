import type { EmbeddedChain } from '../embedded-chain.ts';
import type { Arguments, Parameter } from './params.ts';

/** Describes a call of bitcoind's JSON-RPC: its parameters in order, and the function that answers it. */
export interface Method {
  readonly parameters: readonly Parameter[];
  run(chain: EmbeddedChain, given: Arguments): unknown;
}

/** Holds methods by their names. */
export type Methods = Readonly<Record<string, Method>>;
