import { answerWithin } from '../../../common/runtime/patience.ts';
import type { ApiNode } from '../../core-parts.ts';

/** If the chain backend takes longer, the call returns anyway, since the node rebroadcasts with each block. */
const PATIENCE_MS = 5_000;

/** Waits until the chain backend has our transactions. A script may mine a block as soon as its call returns. */
export async function awaitBroadcast({ funding, onchainResolver, options }: ApiNode): Promise<void> {
  // A zero-fee commitment is broadcast by the sweeper, together with its CPFP transaction.
  await answerWithin(options.clock, PATIENCE_MS, Promise.all([funding.submitted(), onchainResolver.updated()]));
}
