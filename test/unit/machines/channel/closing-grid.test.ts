import { describe, expect, it } from 'vitest';
import { overlapOf } from '../../../../machines/channel/closing/fee-range.ts';
import { acceptableFees } from '../../../../machines/channel/closing/fees.ts';
import { commitmentFeerate } from '../../../../src/lightning/fees/feerates.ts';
import { closingChannel, negotiate } from '../../../harness/channel/closing-negotiation.ts';
import { closingPeers, takesFeerate } from '../../../harness/channel/closing-peers.ts';

const FEERATES = [253, 300, 500, 1_000, 2_500, 6_000, 12_500, 50_000, 125_000];
/** What the accepter has of a million sat, and what the opener has left of another channel. */
const BALANCES = [
  [1_000_000n, 0n],
  [999_700n, 300n],
  [999_500n, 500n],
  [400_000n, 600_000n],
  [10_000n, 990_000n],
] as const;

describe.each(Object.entries(closingPeers))(
  'a mutual close with %s (BOLT 2, "Legacy Closing Negotiation: closing_signed")',
  (_name, peerOf) => {
    it.each([
      [false, 'Runnel'],
      [true, 'the peer'],
    ])('is agreed on wherever a fee suits both (peer opened: %s)', (peerIsOpener) => {
      const wrong: unknown[] = [];
      let agreed = 0;
      for (const [openerSat, accepterSat] of BALANCES) {
        for (const ourFeerate of FEERATES) {
          for (const feeratePerKw of FEERATES) {
            const ending = { peerIsOpener, openerSat, accepterSat, feeratePerKw };
            const channel = closingChannel(ending, ourFeerate);
            const peer = peerOf(ending);
            const ours = acceptableFees(channel);
            const suits = peer.range === undefined || overlapOf(ours, peer.range) !== undefined;
            const fee = negotiate(channel, peer);
            if (fee !== undefined) agreed += 1;
            if ((fee !== undefined) !== suits)
              wrong.push({ openerSat, ourFeerate, feeratePerKw, fee, ours, theirs: peer.range });
            else if (fee !== undefined && (fee < ours.minFeeSatoshis || fee > ours.maxFeeSatoshis))
              wrong.push({ fee, ours });
          }
        }
      }
      expect(wrong).toEqual([]);
      expect(agreed).toBeGreaterThan(100);
    });
  },
);

describe('an update_fee by the estimate of today (BOLT 2, "Updating Fees: update_fee")', () => {
  it.each(Object.entries(takesFeerate))('is taken by %s, also where it sees another feerate', async (_name, takes) => {
    for (const floor of [253, 1_000, 10_000]) {
      for (const estimate of FEERATES.filter((feeratePerKw) => feeratePerKw >= floor)) {
        const proposed = await commitmentFeerate({
          feeratePerKw: async () => estimate,
          floorFeeratePerKw: async () => floor,
        });
        for (const theirs of FEERATES.filter((feeratePerKw) => feeratePerKw >= floor)) {
          expect(takes(proposed, 1_000, theirs, floor), `${proposed} with ${theirs}, floor ${floor}`).toBe(true);
        }
      }
    }
  });
});
