import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { peerLog } from '../../../../src/lightning/peers/peer-log.ts';
import { noteLog } from '../../../harness/node/node-parts.ts';

it('strangers share one rate of lines, and leave a peer with a channel its own', () => {
  const log = peerLog(noteLog().logger, new VirtualClock(), (nodeId) => nodeId === 'kept');
  const lines = (nodeOf: (index: number) => string): number =>
    Array.from({ length: 500 }, (_, index) => log(nodeOf(index))).filter((logger) => logger !== undefined).length;
  expect([lines((index) => `stranger ${index}`), lines(() => 'kept')]).toEqual([100, 20]);
});
