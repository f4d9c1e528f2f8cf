/**
 * Runs as a thread of the `SignaturePool`. The thread answers each batch with its verdicts, in the order in which the
 * batches come.
 */
import { parentPort } from 'node:worker_threads';
import { checkBatch } from '../../lightning/gossip/verify/signature-batch.ts';

parentPort?.on('message', (batch: Uint8Array) => {
  const verdicts = checkBatch(batch);
  parentPort?.postMessage(verdicts, [verdicts.buffer]);
});
