/** Tells of a fee spike: what it does to a commitment, to a payment, and to a channel that has to close. */
import { toMsat } from '../../../../../protocols/units.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { memberOf } from '../../../topology/site.ts';
import type { ChannelPart } from '../../dashboard-route.ts';
import { balancesOf, closeBooks, openBooks } from '../books.ts';
import { check, clientOf, refusal, type Classroom, type End, type Lesson, type Script } from '../classroom.ts';
import { balances, CLOSED, commitmentOf, exactSat, openerOf, pair, payouts, type Commitment } from '../figure-parts.ts';
import { channelAt, channelToSend, commitmentAt, confirm, foundInChannel, otherEnd, sweep } from '../moves.ts';
import { lookAt, lookAtChannel, msat, sat } from '../words.ts';

const FACTOR = 10;
const AMOUNT_MSAT = toMsat(1_000n);
/** The node pays at most half of its balance for a close, which must be enough during the spike. */
const LEAST_SAT = 100_000n;

export const fees: Lesson = {
  name: 'fees',
  title: 'Fees rise tenfold',
  summary: 'Payments cost the same as before. A commitment pays too little to confirm, so it is fee-bumped by CPFP.',
  numSteps: 6,
  async cast(room) {
    if ((await room.chain()).kind !== 'embedded') {
      const message = 'this lesson sets the fee estimate, which a bitcoind derives from real transactions only';
      throw refusal(message, 'start a cluster without --chain bitcoind');
    }
    return play(room, await channelToSend(room, LEAST_SAT, ({ opener }) => opener === 'local'));
  },
};

async function* play(room: Classroom, end: End): Script {
  const { name, peer, channelId } = end;
  const opener = openerOf(end);
  const look = (text: string, part?: ChannelPart) => lookAtChannel(room, name, channelId, text, part);
  const books = await openBooks(room);

  const usual = await commitmentAt(room, end);
  const drawn = (commitment: Commitment) => ({
    ...commitmentOf(end, `Commitment ${commitment.commitmentNumber}`, commitment, payouts(end, commitment)),
    note: `pays ${perVbyte(commitment.feeratePerKw)}`,
  });
  yield {
    title: 'A commitment has its fee built in',
    text:
      `The commitment of ${name} and ${peer} is signed now, but may be broadcast months later. At today's ` +
      `${perVbyte(usual.feeratePerKw)} it pays miners ${sat(usual.feeSat)}, out of the balance of ${opener}, who ` +
      'opened the channel. Each side that has money in it also gets a small output, its anchor.',
    figure: [{ lines: [pair(end, balances(end))], transactions: [drawn(usual)] }],
    look: await look("The commitment's fee and anchors", 'commitments'),
  };

  const spike = FACTOR * usual.feeratePerKw;
  try {
    await room.fees({ miners: spike, estimate: spike });
    await room.mine(1);
    const raised = await foundInChannel(room, end, 'the commitment has a new feerate', ({ commitments }) => {
      return commitments !== undefined && commitments.local.feeratePerKw > usual.feeratePerKw && commitments.local;
    });
    yield {
      title: 'Fees rise tenfold',
      text:
        `Confirmation now costs ${perVbyte(spike)}. ${opener} sends update_fee, and both sign commitments that pay ` +
        `${sat(raised.feeSat)}. That is only ${perVbyte(raised.feeratePerKw)}, on purpose: it is enough for the ` +
        'mempool, and more would lock up money that is seldom needed.',
      figure: [
        {
          lines: [pair(end, { ...balances(end), note: `confirmation now costs ${perVbyte(spike)}` })],
          transactions: [{ ...drawn(usual), isRevoked: true }, drawn(raised)],
        },
      ],
      look: await look('update_fee in the journal'),
    };

    const paid = await clientOf(room, name).keysend({ nodeId: end.nodeId, amountMsat: AMOUNT_MSAT });
    check(paid.status === 'succeeded', `${name} can pay ${peer}`);
    const settled = await foundInChannel(room, end, 'the payment is settled', (own) => own.numHtlcs === 0 && own);
    await foundInChannel(room, otherEnd(end), 'the payment is settled', ({ numHtlcs }) => numHtlcs === 0);
    yield {
      title: 'Payments are not affected',
      text:
        `${name} pays ${peer} ${msat(paid.amountMsat)}, for a fee of ${msat(paid.feeMsat)}. A payment only ` +
        'replaces commitments and stays off chain, so on-chain fees do not affect it. They matter when a channel ' +
        'opens or closes.',
      figure: [
        {
          lines: [
            pair(end, {
              ...balances(settled),
              arrow: `pays ${msat(paid.amountMsat)}`,
              note: `for a fee of ${msat(paid.feeMsat)}`,
            }),
          ],
        },
      ],
      look: lookAt({ view: 'payment', node: name, id: paid.paymentHash }, 'The payment and its fee'),
    };

    const last = await commitmentAt(room, end);
    // A peer that hears of the close broadcasts its own commitment, and chance would decide which one confirms.
    await clientOf(room, name).disconnect({ nodeId: end.nodeId, stay: true });
    const { closingTxid = '' } = await clientOf(room, name).close({
      channel: channelId,
      force: true,
      breakLease: true,
    });
    const child = await foundInChannel(room, end, `${name} spends its anchor`, ({ closing }) => closing?.bump);
    await room.until('miners would accept the commitment with its CPFP transaction', async () => {
      const { mempool } = await room.chain();
      const isTaken = mempool.some(({ txid, isInNextBlock }) => txid === closingTxid && isInNextBlock);
      return isTaken ? undefined : `the mempool has ${mempool.map((each) => perVbyte(each.feeratePerKw)).join(', ')}`;
    });
    const closedAt = await confirm(room, [closingTxid, child.txid]);
    await room.connect(memberOf(room, name), memberOf(room, peer));
    yield {
      title: 'The anchor pays for a force close',
      text:
        `${name} loses its connection to ${peer}, and force closes. No miner would include the commitment alone, ` +
        `and its fee cannot change without ${peer}. So ${name} spends its anchor, with a UTXO of its wallet, in a ` +
        `CPFP transaction that pays ${sat(child.feeSat)}. Miners earn that fee only by including the commitment ` +
        `too, so both confirm in block ${closedAt}.`,
      figure: [
        {
          lines: [pair(end, CLOSED)],
          transactions: [
            { ...drawn(last), block: `block ${closedAt}` },
            {
              title: `CPFP, which spends ${name}'s anchor`,
              block: `block ${closedAt}`,
              isChild: true,
              outputs: [{ owner: 'miners', amount: exactSat(child.feeSat), note: `from ${name}'s wallet` }],
            },
          ],
        },
      ],
      look: await look('The confirmed commitment', 'chain'),
    };

    const sweptAt = await sweep(room, [end, otherEnd(end)]);
    const { pending } = await channelAt(room, name, channelId);
    check(pending !== undefined, `${name} knows what the close has cost`);
    yield {
      title: 'Each sweep pays the high price too',
      text:
        `By block ${sweptAt} each balance that is worth the fee is swept into its wallet. The close has cost ` +
        `${name} ${sat(pending.totals.feesSat)} in fees. This is why a node keeps UTXOs in its wallet, and force ` +
        'closes only when it must.',
      figure: [
        {
          lines: [pair(end, CLOSED)],
          wallets: {
            title: `Swept by block ${sweptAt}, before fees:`,
            shares: [
              ...payouts(end, last),
              { owner: 'miners', amount: exactSat(pending.totals.feesSat), note: `what the close cost ${name}` },
            ],
          },
        },
      ],
      look: await look('The fee of each closing transaction', 'chain'),
    };

    return await closeBooks(room, books, [end], balancesOf([{ ...end, ...settled }]));
  } finally {
    await room.fees({});
    await room.mine(1);
    await foundInChannel(
      room,
      end,
      'the commitment has its usual feerate',
      ({ state, feeratePerKw }) => state !== 'normal' || feeratePerKw === usual.feeratePerKw,
    );
  }
}
