/** Lists the choices for the options of a cluster. Help texts need them at once, so this file imports nothing. */

export const chainKinds = ['embedded', 'bitcoind'] as const;
export type ChainKind = (typeof chainKinds)[number];

/** Nodes read the chain by bitcoind's RPC, or as light nodes by Bitcoin's P2P protocol. */
export const chainBackends = ['bitcoind', 'p2p'] as const;
export type ChainBackend = (typeof chainBackends)[number];

/** The embedded chain has the ancestor and descendant limits of Bitcoin Core 29, or the cluster mempool of Core 31. */
export const mempoolKinds = ['ancestor', 'cluster'] as const;
export type MempoolKind = (typeof mempoolKinds)[number];

/** The largest number of random payments in a second. */
export const MAX_PER_SECOND = 100;

/** One command mines at most this many blocks. It is more than any time lock of a channel. */
export const MAX_BLOCKS = 5_000;

/** Nodes take what 100 blocks confirm as final, so a reorg stays below that. */
export const MAX_REORG_DEPTH = 99;

/** A cluster can run nodes of these other implementations of Lightning. */
export const implementations = ['lnd', 'cln', 'eclair'] as const;
export type Implementation = (typeof implementations)[number];

export const implementationTitles: Readonly<Record<Implementation, string>> = {
  lnd: 'lnd',
  cln: 'Core Lightning',
  eclair: 'eclair',
};

/** Returns a node's name, with its implementation if that is not Runnel: `carol (lnd)`. */
export function labelOf(node: { readonly name: string; readonly implementation?: Implementation | undefined }): string {
  return node.implementation === undefined ? node.name : `${node.name} (${implementationTitles[node.implementation]})`;
}
