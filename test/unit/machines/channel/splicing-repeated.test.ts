import { describe, expect, it } from 'vitest';
import { MAX_ABORTED_SPLICES } from '../../../../machines/channel/splice/rules.ts';
import type { Message } from '../../../../protocols/wire/messages.ts';
import { addHtlc, type Party } from '../../../harness/channel/pair.ts';
import {
  askToSplice,
  complaintsOf,
  confirmSplice,
  fundingsOf,
  hear,
  splicingPair,
  talk,
  talkAgain,
  tamper,
} from '../../../harness/channel/splices.ts';

const REPEATED = expect.stringContaining('tx_abort: an earlier attempt had the same transaction');

const additionsOf = (party: Party): Message[] =>
  party.told('send').flatMap(({ message }) => (message.type.startsWith('tx_add') ? [message] : []));

/** Returns the inputs and outputs with which Alice would add 100,000 sat. */
function alicesAdditions(): Message[] {
  const pair = splicingPair();
  askToSplice(pair.alice, 100_000n);
  pair.settle();
  return additionsOf(pair.alice);
}

/** The peer proposes these additions as its own, takes the party's commitment_signed, and aborts. */
function proposeAndAbort(party: Party, additions: readonly Message[], locktime = 120): void {
  const terms = { fundingContributionSatoshis: 100_000n, fundingFeeratePerkw: 1_000, locktime };
  hear(party, { type: 'stfu', initiator: 1 });
  hear(party, { type: 'splice_init', ...terms, fundingPubkey: party.data.remote!.fundingPubkey });
  for (const message of [...additions, { type: 'tx_complete' }]) hear(party, message);
  hear(party, { type: 'tx_abort', data: new Uint8Array() });
  party.outbox = [];
}

describe('the transaction of an earlier attempt', () => {
  it('is not signed if the peer holds a commitment on it that credits our coins to the peer', () => {
    const pair = splicingPair();
    const { alice } = pair;
    proposeAndAbort(alice, alicesAdditions());
    expect(alice.told('sendSigned').at(-1)!.commitment.spec.toLocalMsat).toBe(400_000_000n);
    askToSplice(alice, 100_000n);
    pair.settle();
    expect([complaintsOf(alice).at(-1), alice.told('sendSpliceSignatures')]).toEqual([REPEATED, []]);
    askToSplice(alice, 100_000n, 1_100);
    pair.settle();
    confirmSplice(pair);
    expect(alice.data).toMatchObject({ toLocalMsat: 800_000_000n, abortedSplices: undefined });
  });

  it('is not signed if the peer holds a revoked commitment on it, which no tower knows', () => {
    const pair = splicingPair();
    proposeAndAbort(pair.bob, alicesAdditions());
    addHtlc(pair.alice, 5_000_000n);
    pair.settle();
    askToSplice(pair.alice, 100_000n);
    pair.settle();
    expect([complaintsOf(pair.bob).at(-1), pair.bob.told('sendSpliceSignatures')]).toEqual([REPEATED, []]);
  });

  it('is signed if nothing has changed since a lost connection ended that attempt', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice tx_complete');
    talkAgain(pair);
    askToSplice(pair.alice, 100_000n);
    pair.settle();
    expect(pair.alice.data.splices).toMatchObject([{ funding: { txid: pair.alice.data.abortedSplices![0]!.txid } }]);
  });

  it('cannot replace itself', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    askToSplice(alice, 100_000n, 3_000);
    talk(pair, 'alice splice_init');
    tamper(alice, { fundingFeeratePerkw: 1_000 });
    pair.settle();
    hear(bob, { type: 'stfu', initiator: 1 });
    hear(bob, { type: 'tx_init_rbf', locktime: 120, feerate: 2_000, fundingOutputContribution: 100_000n });
    for (const message of [...additionsOf(alice), { type: 'tx_complete' }]) hear(bob, message);
    expect([complaintsOf(bob), fundingsOf(bob).length]).toEqual([[REPEATED], 2]);
  });

  it('is kept for a hundred attempts, after which the channel takes no more', () => {
    const { bob } = splicingPair();
    const additions = alicesAdditions();
    for (let locktime = 0; locktime <= MAX_ABORTED_SPLICES; locktime++) proposeAndAbort(bob, additions, locktime);
    expect(bob.data.abortedSplices).toHaveLength(100);
    expect(complaintsOf(bob).at(-1)).toContain('so it takes no more');
  });
});
