import { hexOf } from '../../../protocols/hex.ts';

/** The BOLT 7 `chain_hash` of each network: the hash of its genesis block, in wire byte order. */
export const CHAIN_HASHES = {
  main: '6fe28c0ab6f1b372c1a6a246ae63f74f931e8365e15a089c68d6190000000000',
  test: '43497fd7f826957108f4a30fd9cec3aeba79972084e90ead01ea330900000000',
  testnet4: '43f08bdab050e35b567c864b91f47f50ae725ae2de53bcfbbaf284da00000000',
  signet: 'f61eee3b63a380a477a063af32b2bbc97c9ff9f01f2c4225e973988108000000',
  regtest: '06226e46111a0b59caaf126043eb5bbf28c34f3a5e332a1fc7b2b73cf188910f',
} as const;

/**
 * The default signet's challenge. A challenge is the script that each block of a signet must satisfy (BIP 325). All
 * signets share the same genesis block, so we tell them apart by their challenge.
 */
export const DEFAULT_SIGNET_CHALLENGE =
  '512103ad5e0edad18cb1f0fc0d28a3d4f1f3e445640337489abb10404f2d1e086be430' +
  '210359ef5021964fe22d6f8e05b2463c9540ce96883fe3b278760f048f5189f2e6c452ae';

/** Returns the name of the network that `chainHash` identifies, or undefined if the hash is not in `CHAIN_HASHES`. */
export function networkOf(chainHash: Uint8Array): string | undefined {
  const text = hexOf(chainHash);
  return Object.entries(CHAIN_HASHES).find(([, hash]) => hash === text)?.[0];
}
