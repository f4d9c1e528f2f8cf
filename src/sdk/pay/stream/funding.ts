import { channelLifetimeBlocks } from '../../../../machines/stream/terms.ts';
import type { StreamRequest } from '../../../../protocols/http402/stream-method.ts';
import type { Sat } from '../../../../protocols/units.ts';
import type { FundInput } from '../node.ts';

/** Returns what a node needs to lock coins for a server. */
export function fundingFor(
  payee: string,
  { payeeKey, payeeSalt, leastBlocks, mostBlocks }: StreamRequest,
  capacitySat: Sat,
): FundInput {
  return { payee, payeeKey, payeeSalt, blocks: channelLifetimeBlocks(leastBlocks, mostBlocks), capacitySat };
}
