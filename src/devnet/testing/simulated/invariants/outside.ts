/** What the stand-ins of a mesh with a graph say about the payments of its whole nodes. */
import type { Msat, NodeId } from '../../../../../protocols/units.ts';

export interface OutsideReceipt {
  readonly paymentHash: Uint8Array;
  /** Present if a stand-in is the payee. */
  readonly payee?: { readonly name: string; readonly nodeId: NodeId } | undefined;
  readonly receivedMsat?: Msat | undefined;
  readonly feesMsat: readonly Msat[];
  readonly isFromStandIn?: boolean | undefined;
}

export interface OutsideAccounts {
  /** Lists the payments that have succeeded over stand-ins. */
  receipts(): OutsideReceipt[];
  /** Returns what a gateway's channels have gained by HTLCs that it passed to and from the stand-ins. */
  bridgedMsat(nodeId: NodeId): Msat;
  faults(): string[];
}

export const NO_OUTSIDE: OutsideAccounts = { receipts: () => [], bridgedMsat: () => 0n, faults: () => [] };
