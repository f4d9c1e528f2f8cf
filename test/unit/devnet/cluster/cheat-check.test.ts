import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { cheatReport } from '../../../../src/devnet/cluster/cheat/check.ts';
import type { CheatOutcome } from '../../../../src/devnet/cluster/cheat/play.ts';
import type { NodeSnapshot } from '../../../../src/devnet/cluster/snapshot.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';

const [BREACHED, OTHER, PENALTY] = ['aa'.repeat(32), 'bb'.repeat(32), 'cc'.repeat(32)];
const parties = { cheater: 'alice', victim: 'bob', channelId: BREACHED };

function node(name: string, onchainSat: bigint, balances: Readonly<Record<string, bigint>>): NodeSnapshot {
  const [example] = exampleOutput('channels').channels;
  const channels = Object.entries(balances).map(([channelId, localMsat]) => ({ ...example!, channelId, localMsat }));
  return { name, id: name, apiPort: 1, onchainSat, channels };
}

/** The commitment pays 600,000 sat to alice and 399,000 to bob. */
function outcome(byTower = true): CheatOutcome {
  const commitment = new Transaction();
  for (const value of [330n, 330n, 399_000n, 600_000n]) commitment.addOutput(new Uint8Array(34), value);
  const sweep = { kind: 'sweep', outSat: 0n, confirmations: 1 } as const;
  return {
    commitment,
    breach: {
      victim: 'bob',
      state: 'punished',
      txid: commitment.getId(),
      blockHeight: 120,
      amountSat: 600_000n,
      penaltyTxids: [PENALTY],
    },
    sweeps: [
      { ...sweep, channels: [], txid: PENALTY, byTower, inSat: 599_500n, feeSat: 500n },
      { ...sweep, channels: [], txid: 'dd'.repeat(32), inSat: 398_600n, feeSat: 400n },
    ],
  };
}

const before = [node('bob', 1_000n, { [BREACHED]: 399_000_000n, [OTHER]: 5n }), node('carol', 7n, { [OTHER]: 9n })];
const [bob, carol] = [node('bob', 999_100n, { [OTHER]: 5n }), node('carol', 7n, { [OTHER]: 9n })];

describe('the check of a cheat', () => {
  it('passes if the victim has both balances less the fees', () => {
    expect(cheatReport(parties, outcome(), before, [bob, carol])).toEqual({
      ...parties,
      stolenSat: 600_000n,
      gainedSat: 998_100n,
      feesSat: 900n,
      problems: [],
    });
  });

  it.each([
    [
      'a satoshi that the victim lacks',
      outcome(),
      [{ ...bob, onchainSat: 999_099n }, carol],
      /is 998999, expected 999000/,
    ],
    ['a penalty that the victim takes for its own', outcome(false), [bob, carol], /tower's penalty .* is 0,/],
    ['a millisatoshi in another channel', outcome(), [bob, node('carol', 7n, { [OTHER]: 8n })], /carol's balance/],
    ['a satoshi in another wallet', outcome(), [bob, { ...carol, onchainSat: 8n }], /carol's wallet/],
  ])('finds %s', (_, played, after, problem) => {
    expect(cheatReport(parties, played, before, after).problems).toEqual([expect.stringMatching(problem)]);
  });
});
