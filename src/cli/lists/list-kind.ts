/** Says what the rows of a list stand for. Each row has a payee, which is a node or an address, and an amount. */
export interface ListKind {
  /** What a row does, after "so every row" and after "and". */
  readonly does: string;
  readonly doesNothing: string;
  /** The payee, as in "expected a node id" and "got no node". */
  readonly payee: { readonly expected: string; readonly noun: string; readonly example: string };
  /** Says what a list can give, as the start of a sentence. */
  readonly gives: string;
  /** Finds a text that can only be a payee. */
  readonly id: RegExp;
  /** The first that matches names the column of the payees. */
  readonly headings: readonly RegExp[];
  /** Matches the heading of the amounts. */
  readonly amounts: RegExp;
  /** Matches the headings of columns that are only remarks. */
  readonly notes: RegExp;
  /** Matches a word that sets a term which a list cannot set. */
  readonly terms?: RegExp;
  /** Each payee matches `id`, and so is found in any column. */
  readonly hasOnlyIds?: true;
  /**
   * Refuses also what is merely doubtful, such as `1.50E+06`, or a word in capitals that may be a currency. A payment
   * may have any amount, and cannot be taken back. A channel's amount is round, and stays the owner's.
   */
  readonly isStrict?: true;
  /** Returns the amount that a payee names by itself, in sat. Throws `InvalidArgumentError`. */
  readonly amountOf?: (payee: string, isAmountOpen: boolean) => bigint | undefined;
  readonly maxRows?: number;
}
