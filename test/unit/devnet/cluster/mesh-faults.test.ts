/** Shows that the checks of a mesh on processes find a single millisatoshi. */
import { describe, expect, it } from 'vitest';
import { bookOf, chainFaults, channelFaults, paymentFaults } from '../../../../src/devnet/testing/processes/faults.ts';
import type { Holdings } from '../../../../src/devnet/testing/processes/holdings.ts';

function holdings(name: string, peer: string, localMsat: bigint, remoteMsat: bigint, gainedMsat: bigint): Holdings {
  const channel = { channelId: 'c', fundingOutpoint: 'f:0', nodeId: peer, state: 'normal', capacitySat: 10n };
  const channels = [{ ...channel, localMsat, remoteMsat }] as unknown as Holdings['channels'];
  return { name, id: name, channels, own: { utxos: [], gainedMsat } };
}

const opening = [holdings('alice', 'bob', 5_000n, 5_000n, 0n), holdings('bob', 'alice', 5_000n, 5_000n, 0n)];
const books = new Map(opening.map((node) => [node.id, bookOf(node)]));
const alice = holdings('alice', 'bob', 4_000n, 6_000n, -1_000n);
const faultsWith = (bob: Holdings): string[] => [...channelFaults([alice, bob]), ...paymentFaults([alice, bob], books)];

describe('the faults of a mesh on processes', () => {
  it('are none after a payment', () => {
    expect(faultsWith(holdings('bob', 'alice', 6_000n, 4_000n, 1_000n))).toEqual([]);
  });

  it('name a millisatoshi that one end has made up', () => {
    expect(faultsWith(holdings('bob', 'alice', 6_001n, 4_000n, 1_000n))).toEqual([
      "alice's channel c gives bob 6000 msat, but bob counts 6001",
      "bob's channel c holds 10001 of 10000 msat",
      "bob's channels hold 1 msat more than its payments explain",
    ]);
  });

  it('name a millisatoshi that an invoice got and nobody paid', () => {
    expect(faultsWith(holdings('bob', 'alice', 6_000n, 4_000n, 1_001n))).toContain(
      'all nodes together have gained 1 msat by payments',
    );
  });

  it('name a channel that the chain does not have', async () => {
    expect(await chainFaults({ call: async () => 0 }, [alice])).toEqual([
      'alice has a channel on f:0 of 10 sat, but the chain has no such unspent output',
    ]);
  });
});
