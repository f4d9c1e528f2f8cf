/** A peer names an unknown splice, locks a known one, and never answers our tx_abort. */
import { describe, expect, it } from 'vitest';
import { signedOnSplice } from '../../../../machines/channel/splice/signing.ts';
import { decodeMessage, MESSAGE_TYPE_NUMBERS } from '../../../../protocols/wire/messages.ts';
import { wireMessage } from '../../../../src/lightning/channels/channel-wire.ts';
import { addHtlc, preimageOf, type Party } from '../../../harness/channel/pair.ts';
import {
  askToReplace,
  askToSplice,
  commitmentsOf,
  complaintsOf,
  hear,
  seeSplice,
  SPLICING,
  splicingPair,
  talk,
  tamper,
} from '../../../harness/channel/splices.ts';

/** Both have locked the first of Bob's three attempts. Alice waits for his tx_abort, and he has offered an HTLC. */
function aborting(amountMsat = 5_000_000n) {
  const pair = splicingPair();
  const { alice, bob } = pair;
  askToSplice(bob, 200_000n);
  talk(pair);
  for (const feeratePerKw of [1_500, 2_000]) {
    askToReplace(bob, feeratePerKw);
    talk(pair);
  }
  const before = bob.data;
  const [locked, second] = before.splices!.map(({ funding }) => funding.txid);
  pair.disconnect();
  for (const party of [alice, bob]) {
    seeSplice(party, 3, locked);
    party.send({ type: 'connected', features: SPLICING });
  }
  tamper(bob, { nextFunding: { nextFundingTxid: new Uint8Array(32).fill(9), retransmitFlags: 0 } });
  pair.deliverOne(bob);
  pair.deliverOne(alice);
  // Bob never reads the tx_abort.
  alice.outbox = [];
  addHtlc(bob, amountMsat);
  bob.send({ type: 'turnEnded' });
  pair.deliverOne(bob);
  expect([alice.state('funding'), bob.state('funding')]).toEqual(['aborting', 'single']);

  /** Bob signs Alice's present commitment on the last attempt, and names the locked one. */
  const signLastAttempt = (): void => {
    const { data, htlcs } = bob.actor.getSnapshot().context;
    const { remoteCommitmentNumber, remoteRevocations, remoteCurrentPoint, remoteNextPoint } = data;
    const old = { ...before, remoteCommitmentNumber, remoteRevocations, remoteCurrentPoint, remoteNextPoint };
    const message = wireMessage(signedOnSplice(old, htlcs, before.splices!.at(-1)!), old, bob.keys);
    hear(alice, { ...message, fundingTxid: locked });
  };
  return { pair, alice, bob, former: before.funding!.txid, locked: locked!, second: second!, signLastAttempt };
}

function expectClosable(party: Party, txid: Uint8Array): void {
  expect(commitmentsOf(party).length).toBeGreaterThan(0);
  party.send({ type: 'forceClose' });
  const spent = party.told('broadcastCommitment').map(({ commitment }) => commitment.parameters.fundingTxid);
  expect(spent).toEqual([txid]);
}

describe('a peer that signs for a locked splice while it owes a tx_abort', () => {
  it('gets no revocation for a signature on an attempt that the lock has ended', () => {
    const { pair, alice, bob, locked, signLastAttempt } = aborting();
    pair.deliverOne(bob);
    signLastAttempt();
    expect(alice.told('sendRevocation')).toEqual([]);
    expectClosable(alice, locked);
  });

  it('cannot bring such attempts back with false signatures and another lock', () => {
    const { alice, bob, former, locked, second, signLastAttempt } = aborting();
    const signed = decodeMessage(bob.outbox.shift()!);
    hear(alice, { type: 'start_batch', batchSize: 3, messageType: MESSAGE_TYPE_NUMBERS.commitment_signed });
    for (const fundingTxid of [former, second, locked]) hear(alice, { ...signed, fundingTxid });
    hear(alice, { type: 'splice_locked', spliceTxid: second });
    signLastAttempt();
    expect(alice.told('sendRevocation')).toEqual([]);
    expectClosable(alice, locked);
  });

  it('pays more than it had on the former funding only on the next connection, when the splice is complete', () => {
    const { pair, alice } = aborting(400_000_000n);
    pair.settle();
    expect(complaintsOf(alice, ['warning'])).toEqual([expect.stringContaining('expected tx_abort')]);
    expect(alice.state('funding')).toBe('single');
    pair.disconnect();
    pair.reconnect();
    alice.send({ type: 'removeHtlc', id: 0n, removal: { kind: 'fulfilled', paymentPreimage: preimageOf(1) } });
    pair.settle();
    expect([alice.data.toLocalMsat, alice.data.toRemoteMsat]).toEqual([1_100_000_000n, 100_000_000n]);
  });
});
