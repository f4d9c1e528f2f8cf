// @module-tag long
import { describe, expect, it } from 'vitest';
import { answersTo } from '../../../../machines/channel/announcement/short-ids.ts';
import { spendableMsat } from '../../../../machines/channel/commitments/balances.ts';
import { staticChannelOf } from '../../../../machines/channel/connection/recovering.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { addHtlc, preimageOf, type Party } from '../../../harness/channel/pair.ts';
import {
  askToReplace,
  askToSplice,
  commitmentsOf,
  complaintsOf,
  confirmSplice,
  fundingsOf,
  lastBroadcast,
  seeSplice,
  splicingPair,
  talk,
  talkAgain,
  typesIn,
} from '../../../harness/channel/splices.ts';

const fulfill = (party: Party, id: bigint, seed = 1) =>
  party.send({ type: 'removeHtlc', id, removal: { kind: 'fulfilled', paymentPreimage: preimageOf(seed) } });

const spend = (party: Party, transaction: { toBuffer(): Uint8Array }, depth = 1) =>
  party.send({ type: 'fundingSpent', transaction: transaction.toBuffer(), blockHeight: 201, depth });

function pendingPair(amountSat = 200_000n, options = {}) {
  const pair = splicingPair(options);
  askToSplice(pair.alice, amountSat);
  pair.settle();
  return pair;
}

describe('a splice', () => {
  it('follows the flow of BOLT 2, and adds to the balance once both have locked it', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    askToSplice(alice, 200_000n);
    expect(talk(pair).filter((line) => !/tx_add|tx_complete/.test(line))).toEqual([
      'alice stfu',
      'bob stfu',
      'alice splice_init',
      'bob splice_ack',
      'alice commitment_signed',
      'bob commitment_signed',
      'bob tx_signatures',
      'alice tx_signatures',
    ]);
    expect(lastBroadcast(alice).toHex()).toBe(lastBroadcast(bob).toHex());
    addHtlc(alice, 5_000_000n);
    const batch = (name: string) =>
      ['start_batch', 'commitment_signed', 'commitment_signed'].map((t) => `${name} ${t}`);
    expect(talk(pair)).toEqual([
      'alice update_add_htlc',
      ...batch('alice'),
      'bob revoke_and_ack',
      ...batch('bob'),
      'alice revoke_and_ack',
    ]);
    confirmSplice(pair, 2);
    expect(alice.data).toMatchObject({ fundingSatoshis: 1_000_000n, toLocalMsat: 700_000_000n });
    confirmSplice(pair, 3);
    expect(alice.data).toMatchObject({ fundingSatoshis: 1_200_000n, toLocalMsat: 900_000_000n, splices: undefined });
    expect(bob.data).toMatchObject({ fundingSatoshis: 1_200_000n, toLocalMsat: 300_000_000n, splices: undefined });
    fulfill(bob, 0n);
    expect(talk(pair)).not.toContain('bob start_batch');
    expect([bob.data.toLocalMsat, complaintsOf(alice), complaintsOf(bob)]).toEqual([305_000_000n, [], []]);
  });

  it('changes neither the backup nor the ids that forward', () => {
    const pair = splicingPair();
    const { data: before } = pair.alice;
    askToSplice(pair.bob, -100_000n);
    pair.settle();
    confirmSplice(pair);
    const { data } = pair.alice;
    expect(data.shortChannelId).not.toBe(before.shortChannelId);
    expect([before, data].map(({ shortChannelId }) => answersTo(data, shortChannelId!))).toEqual([true, true]);
    expect(staticChannelOf(data)).toEqual(staticChannelOf(before));
  });

  it('keeps pending HTLCs, unequal commitment numbers and fractions of a satoshi', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    addHtlc(alice, 1_234_567n, 1);
    addHtlc(bob, 7_654_321n, 2);
    addHtlc(alice, 999n, 3);
    pair.settle();
    fulfill(bob, 0n);
    bob.send({ type: 'turnEnded' });
    addHtlc(alice, 2_000_001n, 4);
    alice.send({ type: 'turnEnded' });
    pair.settle();
    while (alice.data.localCommitmentNumber === bob.data.localCommitmentNumber) {
      addHtlc(alice, 1_000n, 5);
      alice.send({ type: 'turnEnded' });
      while (pair.deliverOne(alice));
      pair.deliverOne(bob);
      addHtlc(alice, 1_000n, 5);
      alice.send({ type: 'turnEnded' });
      while (pair.deliverOne(alice));
      pair.settle();
    }
    askToSplice(bob, -50_000n);
    pair.settle();
    expect([commitmentsOf(alice).length, commitmentsOf(bob).length]).toEqual([2, 2]);
    confirmSplice(pair);
    fulfill(alice, 0n, 2);
    pair.settle();
    expect(alice.data.toLocalMsat).toBe(700_000_000n - 1_234_567n + 7_654_321n);
    expect(alice.data.toLocalMsat + bob.data.toLocalMsat).toBe(alice.data.fundingSatoshis * 1000n);
  });

  it('sends a settlement that met the pause as soon as it is signed', () => {
    const pair = splicingPair();
    addHtlc(pair.alice, 5_000_000n);
    pair.settle();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice splice_init');
    fulfill(pair.bob, 0n);
    const said = talk(pair);
    expect(said.indexOf('bob update_fulfill_htlc')).toBe(said.indexOf('alice tx_signatures') + 1);
    expect(pair.bob.data.toLocalMsat).toBe(305_000_000n);
  });

  it('lets a payment use only what every funding has', () => {
    const { alice } = pendingPair(-600_000n);
    const { data, htlcs } = alice.actor.getSnapshot().context;
    const mostMsat = spendableMsat(negotiated(data), htlcs, 'local');
    expect(mostMsat).toBeLessThan(90_000_000n);
    addHtlc(alice, 100_000_000n);
    addHtlc(alice, mostMsat);
    expect([alice.told('htlcRefused').length, alice.told('htlcOffered').length]).toEqual([1, 1]);
  });

  it('leaves an opener payable whom a large splice of the peer puts below 1 % of the capacity', () => {
    const pair = splicingPair({ fundingSatoshis: 308_000n });
    askToSplice(pair.bob, 490_000n);
    pair.settle();
    confirmSplice(pair);
    addHtlc(pair.bob, 50_000_000n);
    pair.settle();
    fulfill(pair.alice, 0n);
    pair.settle();
    expect(pair.alice.data.toLocalMsat).toBe(58_000_000n);
  });

  it('goes to the opener if both ask at once', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    askToSplice(pair.bob, 200_000n);
    pair.settle();
    expect(pair.bob.data.splices).toMatchObject([{ remoteContributionSat: 100_000n, isInitiator: false }]);
    expect(pair.bob.told('spliceFailed')).toMatchObject([{ reason: expect.stringContaining('at the same time') }]);
  });

  it('is refused if it leaves less than the reserve, or exceeds the largest channel', () => {
    const { alice } = splicingPair({ policy: { maxFundingSatoshis: 1_100_000n } });
    askToSplice(alice, -695_000n);
    askToSplice(alice, 200_000n);
    expect(alice.told('spliceFailed').map(({ reason }) => reason)).toEqual([
      expect.stringContaining('as the reserve'),
      'expected a capacity of at most 1100000 sat, got 1200000',
    ]);
    expect(alice.outbox).toEqual([]);
  });

  it('has its regions in the same order after a restart, as a replay needs it', () => {
    const { alice } = pendingPair();
    const regions = () => Object.keys(alice.actor.getSnapshot().value);
    const before = regions();
    alice.restart();
    expect(regions()).toEqual(before);
  });

  it('delays a cooperative close until it is locked', () => {
    const pair = pendingPair();
    pair.bob.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
    expect(talk(pair)).toEqual([]);
    confirmSplice(pair);
    const { parameters } = pair.alice.told('broadcastClosing')[0]!.closing;
    expect(parameters.fundingSatoshis).toBe(1_200_000n);
  });
});

describe('a replacement', () => {
  it('is one more funding, and either attempt can be locked', () => {
    for (const winner of [0, 1]) {
      const pair = pendingPair();
      askToReplace(pair.alice, 2_000);
      expect(talk(pair)).toEqual(expect.arrayContaining(['alice tx_init_rbf', 'bob tx_ack_rbf']));
      addHtlc(pair.bob, 5_000_000n);
      pair.settle();
      expect(commitmentsOf(pair.alice)).toHaveLength(3);
      const txid = fundingsOf(pair.alice)[winner + 1];
      confirmSplice(pair, 3, pair.alice.data.splices![winner]!.funding.txid);
      expect([fundingsOf(pair.alice), fundingsOf(pair.bob)]).toEqual([[txid], [txid]]);
      expect(commitmentsOf(pair.bob)).toHaveLength(1);
    }
  });

  it('needs a feerate that is higher by 1/24 or by 25 sat/kw, whichever is more', () => {
    for (const [before, least] of [
      [300, 325],
      [2_400, 2_500],
    ] as const) {
      const pair = splicingPair();
      askToSplice(pair.alice, 100_000n, before);
      pair.settle();
      askToReplace(pair.alice, least - 1);
      expect(pair.alice.told('spliceFailed')[0]!.reason).toContain(`at least ${least} sat/kw`);
      askToReplace(pair.alice, least);
      pair.settle();
      expect(fundingsOf(pair.bob)).toHaveLength(3);
    }
  });

  it.each(['alice tx_init_rbf', 'alice tx_add_output', 'alice commitment_signed', 'bob tx_signatures'])(
    'loses no attempt if the first one confirms before %s',
    (line) => {
      for (const order of [0, 1]) {
        const pair = pendingPair();
        const { txid } = pair.alice.data.splices![0]!.funding;
        askToReplace(pair.alice, 2_000);
        talk(pair, line);
        seeSplice([pair.alice, pair.bob][order]!, 1, txid);
        pair.settle();
        confirmSplice(pair, 3, txid);
        addHtlc(pair.bob, 5_000_000n);
        pair.settle();
        for (const party of [pair.alice, pair.bob]) {
          expect([party.state('funding'), party.state('quiescence')]).toEqual(['single', 'active']);
          expect([party.data.funding!.txid, complaintsOf(party, ['warning', 'error'])]).toEqual([txid, []]);
        }
        expect(pair.alice.told('htlcReceived')).toHaveLength(1);
      }
    },
  );
});

describe('on a new connection', () => {
  const signatures = ['bob tx_signatures', 'alice tx_signatures'];
  const batch = ['alice start_batch', 'alice commitment_signed', 'alice commitment_signed'];

  it.each([
    ['alice splice_init', [], 1],
    ['alice commitment_signed', ['bob commitment_signed', 'alice commitment_signed', ...signatures], 2],
    ['bob commitment_signed', ['bob commitment_signed', ...signatures], 2],
    ['bob tx_signatures', signatures, 2],
    ['alice tx_signatures', ['alice tx_signatures'], 2],
  ])('what follows a lost "%s" is repeated', (lost, repeated, count) => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, lost);
    expect(talkAgain(pair).filter((line) => !line.endsWith('channel_ready'))).toEqual(repeated);
    expect([fundingsOf(pair.alice).length, fundingsOf(pair.bob)]).toEqual([count, fundingsOf(pair.alice)]);
  });

  it('both have the same fundings, after whichever message of a splice, a replacement or a lock it begins', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    const deeds = [
      () => askToSplice(alice, 100_000n),
      () => addHtlc(bob, 5_000_000n),
      () => askToReplace(alice, 2_000),
      () => seeSplice(alice, 3),
      () => addHtlc(alice, 5_000_000n),
      () => seeSplice(bob, 3),
    ];
    let cuts = 0;
    for (const deed of deeds) {
      deed();
      for (;;) {
        for (const party of [alice, bob]) party.send({ type: 'turnEnded' });
        if (!pair.deliverOne(alice) && !pair.deliverOne(bob)) break;
        const cut = pair.clone();
        talkAgain(cut);
        expect(fundingsOf(cut.alice), `cut ${++cuts}`).toEqual(fundingsOf(cut.bob));
        for (const party of [cut.alice, cut.bob])
          expect([party.state('quiescence'), complaintsOf(party, ['warning', 'error'])]).toEqual(['active', []]);
      }
    }
    expect([cuts > 50, alice.data.fundingSatoshis, bob.data.fundingSatoshis]).toEqual([true, 1_100_000n, 1_100_000n]);
  });

  it('a splice that only one side has completed is aborted', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice tx_complete');
    expect(talkAgain(pair)).toEqual(['bob tx_abort', 'alice tx_abort']);
    expect([pair.alice.state('funding'), pair.alice.state('quiescence')]).toEqual(['single', 'active']);
  });

  it('lost tx_signatures come before the updates that followed them', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice tx_signatures');
    addHtlc(pair.alice, 5_000_000n);
    pair.alice.send({ type: 'turnEnded' });
    expect(talkAgain(pair).slice(0, 5)).toEqual(['alice tx_signatures', 'alice update_add_htlc', ...batch]);
  });

  it('tx_signatures that a block has overtaken are kept for a reorg', () => {
    const pair = splicingPair();
    askToSplice(pair.alice, 100_000n);
    talk(pair, 'alice tx_signatures');
    seeSplice(pair.bob, 1);
    pair.settle();
    seeSplice(pair.bob, 0);
    expect(lastBroadcast(pair.bob).toHex()).toBe(lastBroadcast(pair.alice).toHex());
    expect(talkAgain(pair)).toEqual([]);
  });

  it('lost locks count by channel_reestablish, and a repeated batch is smaller', () => {
    const pair = pendingPair();
    addHtlc(pair.alice, 5_000_000n);
    pair.alice.send({ type: 'turnEnded' });
    for (const party of [pair.alice, pair.bob]) seeSplice(party, 3);
    expect(talkAgain(pair).slice(0, 3)).toEqual([
      'alice update_add_htlc',
      'alice commitment_signed',
      'bob revoke_and_ack',
    ]);
    expect([pair.alice.state('funding'), pair.bob.state('funding')]).toEqual(['single', 'single']);
  });

  it('a splice that gets deep between the two channel_reestablish is locked', () => {
    const pair = pendingPair();
    seeSplice(pair.bob, 3);
    pair.disconnect();
    for (const party of [pair.alice, pair.bob]) party.send({ type: 'connected', features: party.data.features });
    seeSplice(pair.alice, 3);
    expect(typesIn(pair.alice)).toEqual(['channel_reestablish']);
    expect(talk(pair)).toContain('alice splice_locked');
    expect([pair.alice.state('funding'), pair.bob.state('funding')]).toEqual(['single', 'single']);
  });
});

describe('the announcement of a splice', () => {
  const deepen = (party: Party) => party.send({ ...party.data.confirmation!, type: 'fundingDepth', depth: 6 });

  it('has the new id, and stale signatures are ignored', () => {
    const pair = pendingPair(100_000n, { announce: true });
    const { alice, bob } = pair;
    const stale = {
      type: 'announcement_signatures',
      channelId: alice.data.channelId!,
      ...alice.data.remoteAnnouncement!,
    } as const;
    confirmSplice(pair);
    expect(alice.state('announcement')).toBe('shallow');
    deepen(bob);
    pair.settle();
    alice.send({ type: 'message', message: stale });
    deepen(alice);
    pair.settle();
    alice.send({ type: 'message', message: stale });
    for (const party of [alice, bob])
      expect(party.told('announceChannel').map(({ shortChannelId }) => shortChannelId)).toEqual([
        stale.shortChannelId,
        alice.data.shortChannelId,
      ]);
    expect(complaintsOf(alice)).toEqual([]);
  });

  it('is signed again for a peer that asks in channel_reestablish', () => {
    const pair = pendingPair(100_000n, { announce: true });
    confirmSplice(pair, 3);
    for (const party of [pair.alice, pair.bob]) deepen(party);
    pair.deliverOne(pair.bob);
    talkAgain(pair);
    expect([pair.alice.state('announcement'), pair.bob.state('announcement')]).toEqual(['announced', 'announced']);
  });
});

describe('a channel that ends while a splice is pending', () => {
  const spentByCommitment = (party: Party) =>
    party.told('broadcastCommitment').map(({ commitment }) => commitment.parameters.fundingTxid);

  it('spends the old funding if the peer never sends its tx_signatures, and the new one if that confirms', () => {
    const pair = splicingPair();
    const { alice, bob } = pair;
    const old = bob.data.funding!.txid;
    askToSplice(alice, 100_000n);
    talk(pair, 'alice tx_signatures');
    const spliced = bob.data.splices![0]!.funding.txid;
    bob.send({ type: 'forceClose' });
    expect(spentByCommitment(bob)).toEqual([old]);
    seeSplice(bob, 1);
    expect(spentByCommitment(bob)).toEqual([old, spliced]);
  });

  it('spends the splice at once if a block holds it', () => {
    const pair = pendingPair();
    const { txid } = pair.bob.data.splices![0]!.funding;
    confirmSplice(pair, 1);
    pair.bob.send({ type: 'forceClose' });
    expect(spentByCommitment(pair.bob)).toEqual([txid]);
  });

  it('spends the old funding again if a reorg removes the splice', () => {
    const { bob } = pendingPair();
    const [old, spliced] = [bob.data, bob.data.splices![0]!].map(({ funding }) => funding!.txid);
    seeSplice(bob, 1);
    bob.send({ type: 'forceClose' });
    bob.send({ ...bob.data.confirmation!, type: 'fundingDepth', depth: 0 });
    expect(spentByCommitment(bob)).toEqual([spliced, old]);
  });

  it('spends the splice if that takes the place of a revoked commitment in a reorg', () => {
    const pair = pendingPair();
    const { alice, bob } = pair;
    const [revoked] = commitmentsOf(alice);
    const { txid } = bob.data.splices![0]!.funding;
    addHtlc(alice, 5_000_000n);
    pair.settle();
    spend(bob, revoked!);
    spend(bob, revoked!, 0);
    seeSplice(bob, 1);
    expect([bob.state('lifecycle'), bob.data.outputs, spentByCommitment(bob)]).toEqual(['failed', [], [txid]]);
  });

  it('broadcasts nothing in that case if the commitment has shown that this node lost state', () => {
    const pair = pendingPair();
    const { alice, bob } = pair;
    const old = bob.clone();
    addHtlc(alice, 5_000_000n);
    pair.settle();
    bob.putBack(old);
    const [latest] = commitmentsOf(alice);
    spend(bob, latest!);
    spend(bob, latest!, 0);
    seeSplice(bob, 1);
    expect([bob.state('lifecycle'), spentByCommitment(bob)]).toEqual(['closing.ahead', []]);
  });

  it.each([0, 1, 2])('punishes a revoked commitment on funding %i', (place) => {
    const pair = pendingPair();
    askToReplace(pair.alice, 2_000);
    pair.settle();
    const revoked = commitmentsOf(pair.alice)[place]!;
    addHtlc(pair.alice, 5_000_000n);
    pair.settle();
    if (place > 0) seeSplice(pair.bob, 1, pair.bob.data.splices![place - 1]!.funding.txid);
    spend(pair.bob, revoked);
    expect(pair.bob.state('lifecycle')).toBe('closing.revoked');
    expect(pair.bob.data.outputs.map(({ kind }) => kind)).toContain('revoked_to_local');
  });

  it('follows a reorg from an ending on the splice to a revoked commitment of the old funding', () => {
    const pair = pendingPair();
    const { alice, bob } = pair;
    const [revoked] = commitmentsOf(alice);
    addHtlc(alice, 5_000_000n);
    pair.settle();
    const before = bob.data;
    const [, latest] = commitmentsOf(alice);
    seeSplice(bob, 1);
    spend(bob, latest!);
    expect([bob.state('lifecycle'), bob.data.fundingSatoshis]).toEqual(['closing.remote.current', 1_200_000n]);
    spend(bob, latest!, 0);
    bob.send({ ...bob.data.confirmation!, type: 'fundingDepth', depth: 0 });
    const { funding, toRemoteMsat, localSignatures, confirmation } = before;
    expect(bob.data).toMatchObject({ funding, toRemoteMsat, localSignatures, confirmation });
    spend(bob, revoked!);
    expect(bob.state('lifecycle')).toBe('closing.revoked');
  });

  it('punishes a revoked commitment of the old funding after a reorg that was deeper than the lock', () => {
    const pair = pendingPair();
    const [revoked] = commitmentsOf(pair.alice);
    confirmSplice(pair);
    addHtlc(pair.alice, 5_000_000n);
    pair.settle();
    pair.bob.send({ ...pair.bob.data.confirmation!, type: 'fundingDepth', depth: 0 });
    spend(pair.bob, revoked!);
    expect([pair.bob.state('lifecycle'), pair.bob.data.fundingSatoshis]).toEqual(['closing.revoked', 1_000_000n]);
  });
});
