/**
 * The coinselect package has no types, so we declare the parts that the wallet uses. Callers may choose any units for
 * sizes and values.
 */
declare module 'coinselect' {
  interface Candidate {
    readonly value: number;
    /** coinselect reads only the script's `length`, and takes the input's size to be `41 + length`. */
    readonly script: { readonly length: number };
  }
  interface Target {
    readonly value: number;
    /** coinselect reads only the script's `length`, and takes the output's size to be `9 + length`. */
    readonly script: { readonly length: number };
  }
  /**
   * Selects inputs from `candidates` to pay the outputs in `targets`. If the candidates are not enough, the result has
   * no `inputs`, and its `fee` is the fee for spending all candidates.
   */
  export default function coinSelect<C extends Candidate>(
    candidates: readonly C[],
    targets: readonly Target[],
    feeRate: number,
  ): { readonly inputs?: readonly C[]; readonly fee?: number };
}
