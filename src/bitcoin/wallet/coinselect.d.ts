/**
 * The parts of coinselect that the wallet uses, since the package has no types. The caller chooses the units of sizes
 * and values.
 */
declare module 'coinselect' {
  interface Candidate {
    readonly value: number;
    /** Only the length counts: an input's size is 41 plus the length. */
    readonly script: { readonly length: number };
  }
  interface Target {
    readonly value: number;
    /** Only the length counts: an output's size is 9 plus the length. */
    readonly script: { readonly length: number };
  }
  /**
   * `inputs` is missing if the candidates do not suffice. `fee` is then the fee of a transaction that spends them all.
   */
  export default function coinSelect<C extends Candidate>(
    candidates: readonly C[],
    targets: readonly Target[],
    feeRate: number,
  ): { readonly inputs?: readonly C[]; readonly fee?: number };
}
