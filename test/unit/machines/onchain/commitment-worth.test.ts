import { expect, it, onTestFinished } from 'vitest';
import { benchWith, digest } from '../../../harness/node/bench.ts';
import { Remote } from '../../../harness/node/remote.ts';

it('counts an HTLC once in what a commitment is worth, while only the commitment of the peer has it', () => {
  const bench = benchWith('alice');
  onTestFinished(() => bench.database.close());
  new Remote(bench, { fundingSatoshis: 1_000_000n }).reachNormal({ pushMsat: 500_000_000n });
  const htlc = { amountMsat: 400_000_000n, paymentHash: digest('a'), cltvExpiry: 500 };
  const add = { type: 'addHtlc', reference: 'a', onionRoutingPacket: new Uint8Array(1366), ...htlc } as const;
  for (const event of [add, { type: 'forceClose' } as const])
    bench.run((turn) => turn.dispatch({ to: 'channel', channelIndex: 0, event }));
  const { htlcs, bump } = bench.channelOf('alice');
  expect([...htlcs.rows()].map(({ state }) => state)).toEqual(['SENT_ADD_COMMIT']);
  expect(bump?.ownSat).toBe(500_000n);
});
