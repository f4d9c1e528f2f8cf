/** What a node of the usual size has. The large node has ten times as many of each. */
export const USUAL = {
  peers: 10,
  openChannels: 50,
  closedChannels: 10,
  /** These are force closed, and wait for their delays. */
  closingChannels: 10,
  /** Each deposit is a wallet transaction in its own block, with a UTXO at its own address. */
  deposits: 200,
  graphChannels: 5_000,
  /** Payments, paid invoices, forwards and HTTP purchases each. */
  history: 5_000,
  /** Open invoices, offers, payouts and tokens each. */
  records: 50,
};

export type Size = typeof USUAL;

export const times = (factor: number): Size =>
  Object.fromEntries(Object.entries(USUAL).map(([name, count]) => [name, count * factor])) as Size;

/** A call's pause grows with the node if the large node's pause exceeds both of these. */
export const [MAX_RATIO, FLOOR_MS] = [3, 10];

/** A call's figure is the median of so many rounds, so that no single compilation or garbage collection decides it. */
export const ROUNDS = 3;
