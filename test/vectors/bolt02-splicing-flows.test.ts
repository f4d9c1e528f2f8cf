/** Two channel machines play the flows of bolt02/splicing-test.md in the BOLTs, message by message. */
// @module-tag long
import { expect, it } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { decodeMessage, type Message } from '../../protocols/wire/messages.ts';
import { addHtlc, type ChannelPair, type Party } from '../harness/channel/pair.ts';
import {
  askToReplace,
  askToSplice,
  commitmentsOf,
  complaintsOf,
  fundingsOf,
  seeSplice,
  SPLICING,
  splicingPair,
  talkAgain,
  typesIn,
} from '../harness/channel/splices.ts';
import { boltVectors, NO_VECTORS } from '../harness/public-vectors.ts';

interface Step {
  readonly message: string;
  readonly from: string;
  readonly lost?: boolean;
  readonly fields?: Readonly<Record<string, string | undefined>>;
}

const flows: readonly { readonly name: string; readonly steps: readonly Step[] }[] =
  boltVectors('bolt02/splicing-flows.json') ?? [];

/**
 * Two things follow from the contributions, which the flows leave open. Bob adds nothing here, so he signs first, and
 * Alice sends the last tx_complete. Where that message is lost, the two change roles for the rest of the flow.
 */
function withBobAddingNothing(steps: readonly Step[]): Step[] {
  const isLastLost = steps.some(({ message, lost }) => message === 'tx_complete' && lost);
  const begin = steps.findIndex(({ message }) => message === 'tx_complete');
  const isAliceFirst = steps.find(({ message }) => message === 'tx_signatures')?.from === 'alice';
  return steps.map((step, at) => {
    const isSwapped =
      step.message === 'tx_complete' ||
      (isLastLost && at > begin) ||
      (isAliceFirst && step.message === 'tx_signatures');
    return isSwapped ? { ...step, from: step.from === 'alice' ? 'bob' : 'alice' } : step;
  });
}

/** Each flow begins at commitment 10. */
function pairAtTen(): ChannelPair {
  const pair = splicingPair();
  while (pair.alice.data.localCommitmentNumber < 10) {
    addHtlc(pair.alice, 1_000n);
    pair.settle();
  }
  return pair;
}

/** Does what makes the party send a message that answers nothing. */
function bringAbout(pair: ChannelPair, party: Party, message: string): void {
  const { splices } = party.data;
  if (message === 'stfu' && splices === undefined) askToSplice(party, 100_000n);
  else if (message === 'stfu') askToReplace(party, 2_000);
  else if (message === 'update_add_htlc') addHtlc(party, 5_000_000n);
  else if (message === 'splice_locked') seeSplice(party, 3, splices![0]!.funding.txid);
  else if (message === 'channel_reestablish') {
    expect(typesIn(pair.other(party))).toEqual([]);
    pair.disconnect();
    for (const each of [pair.alice, pair.bob]) each.send({ type: 'connected', features: SPLICING });
  } else party.send({ type: 'turnEnded' });
}

/** Both build the transaction, up to the two tx_complete in a row. */
function construct(pair: ChannelPair): void {
  while (pair.deliverOne(pair.alice) && pair.alice.data.spliceConstruction!.data.unsent.length > 0)
    pair.deliverOne(pair.bob);
}

/** Returns the fields of a message by the names that the flows have for them. */
function fieldsOf(message: Message, sender: Party, nameOf: (txid: Uint8Array | undefined) => string): object {
  switch (message.type) {
    case 'start_batch':
      return { batch_size: `${message.batchSize}` };
    case 'commitment_signed':
      return { funding_txid: nameOf(message.fundingTxid), commitment_number: `${sender.data.remoteCommitmentNumber}` };
    case 'splice_locked':
      return { splice_txid: nameOf(message.spliceTxid) };
    case 'channel_reestablish': {
      const { nextFunding, myCurrentFundingLocked, nextCommitmentNumber, nextRevocationNumber } = message;
      return {
        next_funding_txid: nameOf(nextFunding?.nextFundingTxid),
        // The flows ask for the splice's commitment_signed by a lower number. BOLT 2 now has a flag for that.
        next_commitment_number: `${nextCommitmentNumber - (nextFunding?.retransmitFlags ?? 0)}`,
        next_revocation_number: `${nextRevocationNumber}`,
        my_current_funding_locked: nameOf(myCurrentFundingLocked?.myCurrentFundingLockedTxid).replace(
          'FundingTx',
          'funding_tx',
        ),
      };
    }
    default:
      return {};
  }
}

/**
 * In the last two flows Bob has revoked commitment 10, and still names 11 as the next one that he expects. BOLT 2,
 * "Message Retransmission", makes that 12, and with 11 Alice would send her batch again.
 */
const corrected = ({ message, from, fields = {} }: Step, before: readonly Step[]): object =>
  message === 'channel_reestablish' && before.some((each) => each.from === from && each.message === 'revoke_and_ack')
    ? { ...fields, next_commitment_number: '12' }
    : fields;

it('the vectors of splices have eleven flows', ({ skip }) => {
  skip(boltVectors('bolt02/splicing-flows.json') === undefined, NO_VECTORS);
  expect(flows).toHaveLength(11);
});

it.each(flows)('$name, and the same fundings on both sides if the link is cut after any message', (flow) => {
  const pair = pairAtTen();
  const { alice, bob } = pair;
  const steps = withBobAddingNothing(flow.steps);
  const isReplaced = steps.some(({ message }) => message === 'tx_init_rbf');
  const names = isReplaced ? ['FundingTx1', 'FundingTx2a', 'FundingTx2b'] : ['FundingTx1', 'FundingTx2'];
  const txids = new Set<string>();
  const nameOf = (txid: Uint8Array | undefined): string =>
    txid === undefined ? 'null' : `${names[[...txids].indexOf(displayTxid(txid))]}`;
  for (const [at, step] of steps.entries()) {
    const what = `step ${at}: ${step.from} ${step.message}`;
    for (const txid of [alice, bob].flatMap(fundingsOf)) txids.add(txid);
    if (step.message === 'interactive-tx') construct(pair);
    else {
      const party = step.from === 'alice' ? alice : bob;
      if (party.outbox.length === 0) bringAbout(pair, party, step.message);
      expect(typesIn(party)[0], what).toBe(step.message.replace('commit_sig', 'commitment_signed'));
      expect(fieldsOf(decodeMessage(party.outbox[0]!), party, nameOf), what).toMatchObject(
        corrected(step, steps.slice(0, at)),
      );
      if (step.lost) party.outbox.shift();
      else pair.deliverOne(party);
    }
    const cut = pair.clone();
    talkAgain(cut);
    expect(fundingsOf(cut.alice), what).toEqual(fundingsOf(cut.bob));
    for (const party of [cut.alice, cut.bob])
      expect([party.state('quiescence'), complaintsOf(party, ['warning', 'error'])], what).toEqual(['active', []]);
  }
  for (const party of [alice, bob]) {
    party.send({ type: 'turnEnded' });
    expect([typesIn(party), commitmentsOf(party).length]).toEqual([[], fundingsOf(alice).length]);
  }
});
