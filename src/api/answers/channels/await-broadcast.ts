import { answerWithin } from '../../../common/runtime/patience.ts';
import type { ApiNode } from '../../core-parts.ts';

/** If the chain backend takes longer, the call returns anyway, since the node rebroadcasts with each block. */
const PATIENCE_MS = 5_000;

/** Waits until the chain backend has our transactions. A script may mine a block as soon as its call returns. */
export async function awaitBroadcast({ funding, options }: ApiNode): Promise<void> {
  await answerWithin(options.clock, PATIENCE_MS, funding.submitted());
}
