// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { fundingOutput } from '../../../../machines/commitment/funding.ts';
import { encodeWitness } from '../../../../machines/interactive/witnesses.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { decodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import { addHtlc } from '../../../harness/channel/pair.ts';
import {
  askToReplace,
  askToSplice,
  commitmentsOf,
  complaintsOf,
  ELSEWHERE,
  fundingsOf,
  hear,
  seeSplice,
  splicingPair,
  talk,
  talkAgain,
  tamper,
  typesIn,
} from '../../../harness/channel/splices.ts';

function before(line: string, amountSat = 100_000n) {
  const pair = splicingPair();
  askToSplice(pair.alice, amountSat);
  talk(pair, line);
  return pair;
}

function payingTo(script: Uint8Array): Uint8Array {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(3), 0);
  transaction.addOutput(script, 1_000_000n);
  return transaction.toBuffer();
}

const WRONG = new Uint8Array(64).fill(1);
const LEGACY = Uint8Array.from([0x76, 0xa9, 20, ...new Uint8Array(20), 0x88, 0xac]);
const own = { sharedInputTxid: undefined, prevtxVout: 0 };

describe('an initiator that lies', () => {
  it.each([
    ['alice splice_init', { fundingFeeratePerkw: 100 }, 'a feerate of at least 253'],
    ['alice splice_init', { fundingContributionSatoshis: 20_000_000n }, 'a capacity of at most'],
    ['alice splice_init', { fundingContributionSatoshis: 150_000n }, 'a funding output of 1150000 sat'],
    ['alice splice_init', { locktime: 0x20000001 }, 'a block height as the locktime'],
    ['alice splice_init', { fundingFeeratePerkw: 1_100 }, 'a fee of at least'],
    ['alice tx_add_input', { serialId: 1n }, 'the wrong parity'],
    ['alice tx_add_input', { sequence: 0xfffffffe }, 'signals replaceability'],
    ['alice tx_add_input', { prevtxVout: 0 }, 'not the funding output'],
    ['alice tx_add_input', { ...own, prevtx: Uint8Array.of(1, 2) }, 'no transaction with that output'],
    ['alice tx_add_input', { ...own, prevtx: payingTo(LEGACY) }, 'a segwit input'],
    ['alice tx_add_input', { ...own, prevtx: payingTo(ELSEWHERE) }, 'does not spend the funding output'],
    ['alice tx_add_output', { sats: 100n }, 'at least 354 sat'],
    ['alice tx_add_output', { sats: 2n ** 63n }, 'no output can hold'],
    ['alice tx_add_output', { script: Uint8Array.of(0x51) }, 'a standard script'],
    ['alice tx_add_output', { script: ELSEWHERE }, 'exactly one funding output'],
    ['alice commitment_signed', { signature: WRONG }, 'commitment 0'],
  ])('gets tx_abort for a changed %s (%#), and the channel goes on', (line, changes, reason) => {
    const pair = before(line);
    tamper(pair.alice, changes as Partial<Message>);
    pair.settle();
    expect(complaintsOf(pair.bob)).toEqual([expect.stringMatching(new RegExp(`^tx_abort: .*${reason}`))]);
    expect(pair.bob.told('sendSpliceSignatures')).toEqual([]);
    addHtlc(pair.bob, 1_000_000n);
    pair.settle();
    expect([pair.alice.told('htlcReceived').length, fundingsOf(pair.bob).length]).toEqual([1, 1]);
  });

  it('cannot take out more than its balance, nor its reserve', () => {
    const pair = before('alice splice_init', -100_000n);
    tamper(pair.alice, { fundingContributionSatoshis: -700_001n });
    pair.deliverOne(pair.alice);
    expect(complaintsOf(pair.bob)).toEqual(['warning: expected a contribution of at least -700000 sat, got -700001']);

    const { bob } = before('alice splice_init');
    const { local, remote, funding } = bob.data;
    const { scriptPubkey: script } = fundingOutput(local.fundingPubkey, remote!.fundingPubkey);
    const terms = { fundingFeeratePerkw: 253, locktime: 0, fundingPubkey: remote!.fundingPubkey };
    hear(bob, { type: 'splice_init', fundingContributionSatoshis: -699_000n, ...terms });
    const shared = { prevtx: new Uint8Array(), prevtxVout: 1, sharedInputTxid: funding!.txid, sequence: 0 };
    hear(bob, { type: 'tx_add_input', serialId: 0n, ...shared });
    hear(bob, { type: 'tx_add_output', serialId: 2n, sats: 301_000n, script });
    hear(bob, { type: 'tx_complete' });
    expect(complaintsOf(bob)).toEqual([expect.stringMatching(/^tx_abort: expected you to keep at least/)]);
  });

  it('may change its funding key', () => {
    const { bob } = before('alice splice_init');
    const fundingPubkey = secp256k1.publicKey(new Uint8Array(32).fill(9));
    const { scriptPubkey: script } = fundingOutput(bob.data.local.fundingPubkey, fundingPubkey);
    hear(bob, {
      type: 'splice_init',
      fundingContributionSatoshis: -1_000n,
      fundingFeeratePerkw: 253,
      locktime: 0,
      fundingPubkey,
    });
    const shared = { prevtx: new Uint8Array(), prevtxVout: 1, sharedInputTxid: bob.data.funding!.txid, sequence: 0 };
    hear(bob, { type: 'tx_add_input', serialId: 0n, ...shared });
    hear(bob, { type: 'tx_add_output', serialId: 2n, sats: 999_000n, script });
    hear(bob, { type: 'tx_add_output', serialId: 4n, sats: 500_000n, script: ELSEWHERE });
    hear(bob, { type: 'tx_remove_output', serialId: 4n });
    hear(bob, { type: 'tx_complete' });
    expect(bob.told('sendSigned').at(-1)!.commitment.parameters).toMatchObject({
      localFundingPubkey: fundingPubkey,
      fundingSatoshis: 999_000n,
    });
  });

  it('gets a warning for a splice without quiescence, and for a second one before the lock', () => {
    const pair = before('alice splice_init');
    const init = decodeMessage(pair.alice.outbox[0]!);
    const { bob } = splicingPair();
    hear(bob, init);
    expect(complaintsOf(bob)).toEqual([expect.stringContaining('splice_init does not belong')]);
    pair.settle();
    hear(pair.bob, { type: 'stfu', initiator: 1 });
    hear(pair.bob, init);
    expect(complaintsOf(pair.bob)).toEqual(['warning: expected no pending splice, got splice_init']);
  });

  it('cannot replace a splice for too little more, nor one that this node began', () => {
    const pair = before('');
    askToReplace(pair.alice, 2_000);
    talk(pair, 'alice tx_init_rbf');
    tamper(pair.alice, { feerate: 1_040 });
    pair.settle();
    expect(complaintsOf(pair.bob)).toEqual(['tx_abort: expected a feerate of at least 1041 sat/kw, got 1040']);
    hear(pair.alice, { type: 'stfu', initiator: 1 });
    hear(pair.alice, { type: 'tx_init_rbf', locktime: 0, feerate: 5_000 });
    expect(complaintsOf(pair.alice).at(-1)).toContain('begun by this node');
  });

  it('cannot make more than ten replacements', () => {
    const pair = before('');
    for (let made = 1; made <= 11; made++) {
      askToReplace(pair.alice, 1_000 + 300 * made);
      pair.settle();
    }
    hear(pair.bob, { type: 'stfu', initiator: 1 });
    hear(pair.bob, { type: 'tx_init_rbf', locktime: 0, feerate: 50_000 });
    expect([fundingsOf(pair.bob).length, complaintsOf(pair.bob)]).toEqual([
      12,
      [expect.stringContaining('at most 10')],
    ]);
  });

  it('fails the channel with a wrong signature for the shared input', () => {
    const pair = before('alice tx_signatures');
    tamper(pair.alice, { sharedInputSignature: WRONG });
    pair.deliverOne(pair.alice);
    expect([pair.bob.state('lifecycle'), pair.bob.told('broadcastSplice')]).toEqual(['failed', []]);
    expect(fundingsOf(pair.bob)).toHaveLength(2);
  });

  it.each([
    [[], 'expected 1 witnesses, got 0'],
    [[Uint8Array.of(0)], 'a witness is empty or malformed'],
    [[encodeWitness([new Uint8Array(65).fill(0x83)])], 'expected SIGHASH_ALL in each signature'],
  ])('gets a warning for faulty witnesses (%#), and its splice is remembered', (witnesses, reason) => {
    const pair = before('alice tx_signatures');
    tamper(pair.alice, { witnesses });
    pair.deliverOne(pair.alice);
    expect([complaintsOf(pair.bob), pair.bob.state('funding')]).toEqual([
      [`warning: ${reason}`],
      'signing.signedFirst',
    ]);
  });

  it('cannot make this node forget a splice that it has signed, nor revoke its commitment on it', () => {
    const pair = before('alice tx_signatures');
    const { bob } = pair;
    hear(bob, { type: 'tx_abort', data: new Uint8Array() });
    addHtlc(bob, 1_000_000n);
    hear(bob, { type: 'commitment_signed', signature: WRONG, htlcSignatures: [] });
    hear(bob, { type: 'update_fee', feeratePerKw: 2_000 });
    bob.restart();
    expect([bob.state('funding'), bob.state('quiescence')]).toEqual(['signing.signedFirst', 'paused.responder']);
    expect([bob.told('sendRevocation'), bob.told('htlcOffered'), commitmentsOf(bob).length]).toEqual([[], [], 2]);
    seeSplice(bob, 1);
    expect([bob.state('funding'), bob.state('quiescence')]).toEqual(['pending', 'active']);
  });
});

describe("a channel that waits for its node's check", () => {
  it('takes no approval of other terms or of another coin', () => {
    const pair = before('alice splice_init');
    const { alice, bob } = pair;
    bob.approvesSplices = false;
    const terms = { type: 'spliceApproved', feeratePerKw: 1_000, locktime: 120 } as const;
    pair.settle();
    bob.send({ ...terms, locktime: 119 });
    expect(typesIn(bob)).toEqual([]);
    bob.send(terms);
    pair.settle();
    const { txid } = alice.data.spliceRequest!.contribution.inputs[0]!;
    for (const coin of [undefined, { txid, outputIndex: 1 }]) bob.send({ ...terms, coin });
    expect([bob.state('funding'), typesIn(bob)]).toEqual(['negotiating.checking', []]);
    bob.send({ ...terms, coin: { txid, outputIndex: 0 } });
    pair.settle();
    expect(bob.state('funding')).toBe('pending');
  });
});

describe('the other side of a splice', () => {
  it('cannot count the shared input as its own', () => {
    const pair = splicingPair();
    const { alice } = pair;
    askToSplice(alice, 100_000n);
    talk(pair, 'bob tx_complete');
    const shared = { prevtx: new Uint8Array(), prevtxVout: 1, sharedInputTxid: alice.data.funding!.txid, sequence: 0 };
    hear(alice, { type: 'tx_add_input', serialId: 1n, ...shared });
    expect(complaintsOf(alice)).toEqual([expect.stringContaining('from the initiator only')]);
  });

  it.each([
    { type: 'tx_add_output', sats: 400n, script: ELSEWHERE },
    { type: 'tx_add_input', prevtx: payingTo(ELSEWHERE), prevtxVout: 0, sequence: 0 },
  ])('cannot add anything to a splice in or out ($type)', (addition) => {
    for (const amountSat of [100_000n, -100_000n]) {
      const { alice } = before('bob tx_complete', amountSat);
      hear(alice, { serialId: 1n, ...addition });
      expect(complaintsOf(alice)).toEqual([expect.stringContaining('no input and no output of yours')]);
    }
  });

  it('cannot claim a contribution that it does not bring', () => {
    const pair = before('bob splice_ack');
    tamper(pair.bob, { fundingContributionSatoshis: 1_000n });
    pair.settle();
    expect(complaintsOf(pair.alice)).toEqual([expect.stringContaining('for your part, got -1000')]);
  });

  it('gets no signature for the splice before it has signed our commitment on it', () => {
    const pair = before('bob commitment_signed');
    pair.bob.outbox.shift();
    pair.deliverOne(pair.bob);
    expect([pair.alice.told('sendSpliceSignatures'), typesIn(pair.alice)]).toEqual([[], ['warning']]);
    talkAgain(pair);
    expect(fundingsOf(pair.alice)).toHaveLength(2);
  });

  it('is ignored when its commitment_signed crosses our tx_abort', () => {
    const pair = before('');
    const { txid } = pair.alice.data.splices![0]!.funding;
    askToReplace(pair.alice, 2_000);
    talk(pair, 'alice tx_complete');
    seeSplice(pair.bob, 1, txid);
    expect(typesIn(pair.alice)).toEqual(['tx_complete', 'commitment_signed']);
    while (pair.deliverOne(pair.alice));
    expect([typesIn(pair.bob), pair.bob.told('sendRevocation')]).toEqual([['tx_abort'], []]);
  });
});

describe('a batch', () => {
  function withBatch() {
    const pair = before('');
    addHtlc(pair.alice, 5_000_000n);
    talk(pair, 'alice start_batch');
    return pair;
  }

  it('revokes nothing while a signature is missing or wrong', () => {
    const pair = withBatch();
    for (let count = 0; count < 2; count++) pair.deliverOne(pair.alice);
    expect([pair.bob.state('localCommitment'), pair.bob.outbox]).toEqual(['collecting', []]);
    tamper(pair.alice, { signature: WRONG });
    pair.deliverOne(pair.alice);
    expect([typesIn(pair.bob), pair.bob.data.commitmentBatch]).toEqual([['warning'], undefined]);
  });

  it('fails the channel if it signs one funding twice, or is left out', () => {
    const twice = withBatch();
    twice.alice.outbox[2] = twice.alice.outbox[1]!;
    const alone = withBatch();
    alone.alice.outbox = [alone.alice.outbox[1]!];
    for (const pair of [twice, alone]) {
      while (pair.deliverOne(pair.alice));
      expect([pair.bob.data.failure?.code, pair.bob.told('sendRevocation')]).toEqual(['batch_incomplete', []]);
    }
  });

  it('cannot be interrupted, nor be larger than 20', () => {
    const pair = withBatch();
    pair.deliverOne(pair.alice);
    hear(pair.bob, { type: 'update_fee', feeratePerKw: 2_000 });
    expect(complaintsOf(pair.bob)).toEqual([expect.stringContaining('update_fee does not belong')]);
    const large = withBatch();
    tamper(large.alice, { batchSize: 21 });
    large.deliverOne(large.alice);
    expect(complaintsOf(large.bob)).toEqual(['warning: expected a batch of at most 20 messages, got 21']);
  });

  it('cannot fill the row with more signatures than the channel has HTLCs', () => {
    const pair = withBatch();
    pair.deliverOne(pair.alice);
    tamper(pair.alice, { fundingTxid: new Uint8Array(32), htlcSignatures: Array(1_000).fill(WRONG) });
    pair.deliverOne(pair.alice);
    expect(complaintsOf(pair.bob)).toEqual(['warning: expected at most 1 HTLC signatures, got 1000']);
  });

  it('may sign fundings that a lock has ended meanwhile', () => {
    const pair = before('');
    seeSplice(pair.alice, 3);
    addHtlc(pair.alice, 5_000_000n);
    pair.alice.send({ type: 'turnEnded' });
    seeSplice(pair.bob, 3);
    pair.settle();
    expect([pair.bob.told('htlcReceived').length, commitmentsOf(pair.bob).length]).toEqual([1, 1]);
  });
});
