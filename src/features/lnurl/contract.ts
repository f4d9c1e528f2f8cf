/** Methods for zaps (NIP-57), withdraw links (LUD-03) and login links (LUD-04). */
import { withdrawMethods } from './withdraw/contract.ts';

export const methods = {
  ...withdrawMethods,
};
