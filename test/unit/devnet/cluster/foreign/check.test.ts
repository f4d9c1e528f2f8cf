import { describe, expect, it } from 'vitest';
import { findProblems } from '../../../../../src/devnet/cluster/check.ts';
import type { Implementation } from '../../../../../src/devnet/cluster/choices.ts';
import { withExactBalances } from '../../../../../src/devnet/cluster/foreign/rounding.ts';
import type { Channel } from '../../../../../src/devnet/cluster/open-channels.ts';
import type { PaymentOutcome } from '../../../../../src/devnet/cluster/payments.ts';
import type { NodeSnapshot } from '../../../../../src/devnet/cluster/snapshot.ts';

const CAPACITY_MSAT = 1_000_000_000n;
type Kinds = readonly (Implementation | undefined)[];

/** Makes the line a, b, c. Each node has opened the channel to the next, and has sent so much over it. */
function line(kinds: Kinds, sentMsat: readonly bigint[], earnedMsat = 0n): NodeSnapshot[] {
  const names = ['a', 'b', 'c'];
  return names.map((name, index) => {
    const end = (at: number, isOpener: boolean): Channel[] => {
      const sent = sentMsat[at];
      if (sent === undefined) return [];
      const told = kinds[index] === 'lnd' ? sent - (sent % 1_000n) : sent;
      const [localMsat, remoteMsat] = isOpener ? [CAPACITY_MSAT - told, told] : [told, CAPACITY_MSAT - told];
      const [nodeId, opener] = isOpener ? [names[at + 1], 'local'] : [names[at], 'remote'];
      return [{ channelId: `${at}`, nodeId, opener, capacitySat: 1_000_000n, localMsat, remoteMsat } as Channel];
    };
    const channels = [...end(index - 1, false), ...end(index, true)];
    const earned = name === 'b' ? earnedMsat : 0n;
    return { name, id: name, apiPort: 1, implementation: kinds[index], earnedMsat: earned, onchainSat: 0n, channels };
  });
}

const paid: PaymentOutcome = {
  from: 'a',
  to: 'c',
  kind: 'invoice',
  status: 'succeeded',
  amountMsat: 50_400n,
  receivedMsat: 50_400n,
  feeMsat: 1_005n,
  parts: [],
  elapsedMs: 1,
};

const problems = (kinds: Kinds, sentMsat: readonly bigint[], earnedMsat: bigint): string[] =>
  findProblems(line(kinds, [0n, 0n]), withExactBalances(line(kinds, sentMsat, earnedMsat)), [paid]);

describe('the check of a mixed cluster', () => {
  it('holds lnd to the msat by what its peers tell', () => {
    expect(problems(['cln', 'lnd', undefined], [51_405n, 50_400n], 1_005n)).toEqual([]);
    expect(problems(['cln', 'lnd', undefined], [51_405n, 50_401n], 1_005n)).toEqual([
      "b's channels gained 1\u202f004 msat, expected 1\u202f005 msat",
      "c's channels gained 50\u202f401 msat, expected 50.4 sat",
    ]);
  });

  it('finds a forwarder that claims more than the payer paid', () => {
    expect(problems(['eclair', undefined, undefined], [51_405n, 50_400n], 1_006n)).toEqual([
      "b's channels gained 1\u202f005 msat, expected 1\u202f006 msat",
    ]);
  });

  it('holds a channel between two lnds to the satoshi', () => {
    expect(problems(['cln', 'lnd', 'lnd'], [51_405n, 50_400n], 1_005n)).toEqual([]);
    expect(problems(['cln', 'lnd', 'lnd'], [51_405n, 52_400n], 1_005n)).toHaveLength(2);
  });

  it('still wants the routes of a payer that tells them', () => {
    expect(problems(['lnd', undefined, undefined], [51_405n, 50_400n], 1_005n)[0]).toContain('deliver 0 sat');
  });
});
