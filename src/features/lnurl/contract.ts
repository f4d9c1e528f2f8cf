/** Methods for zaps (NIP-57), withdraw links (LUD-03) and login links (LUD-04). */
import { clientMethods } from './client/contract.ts';
import { withdrawMethods } from './withdraw/contract.ts';
import { zapMethods } from './zaps/contract.ts';

export const methods = {
  ...withdrawMethods,
  ...clientMethods,
  ...zapMethods,
};
