import { toHostPort, type NodeAddress } from '../gossip/node-address.ts';
import { hexOf } from '../hex.ts';

/** lnd's towers listen at this port by default, and so do Runnel's. */
export const TOWER_PORT = 9911;

/** A tower URI. At a Runnel watchtower, its key also grants the client access. */
export interface TowerAddress extends NodeAddress {
  readonly publicKey: Uint8Array;
}

/** Writes `key@host:port`, as lnd does. */
export const towerAddressText = (address: TowerAddress): string => `${hexOf(address.publicKey)}@${toHostPort(address)}`;
