/** Tells of a peer that vanishes while it holds an HTLC, so that the payer needs the chain to get its money back. */
import { GRACE_BLOCKS } from '../../../../../machines/channel/resolution/deadlines.ts';
import { toMsat } from '../../../../../protocols/units.ts';
import type { ChannelPart } from '../../dashboard-route.ts';
import { balancesOf, closeBooks, openBooks } from '../books.ts';
import { check, clientOf, found, type Classroom, type End, type Lesson, type Script } from '../classroom.ts';
import { balances, CLOSED, commitmentOf, exact, pair, payouts } from '../figure-parts.ts';
import {
  channelAt,
  channelToSend,
  confirm,
  foundInChannel,
  giveBack,
  heightIn,
  otherEnd,
  payAndHold,
  sweep,
} from '../moves.ts';
import { lookAt, lookAtChannel, msat, sat } from '../words.ts';

const AMOUNT_SAT = 100_000n;
/** A short hold keeps the HTLC's expiry near. */
const HOLD_BLOCKS = 6;

export const vanish: Lesson = {
  name: 'vanish',
  title: 'A peer vanishes with an HTLC pending',
  summary:
    'The payment can neither succeed nor fail. When the HTLC expires, the payer force closes and recovers the ' +
    'money.',
  numSteps: 7,
  cast: async (room) => play(room, await channelToSend(room, 2n * AMOUNT_SAT)),
};

async function* play(room: Classroom, end: End): Script {
  const { name: payer, peer, channelId } = end;
  const look = (text: string, part?: ChannelPart) => lookAtChannel(room, payer, channelId, text, part);
  const books = await openBooks(room);
  const terms = { amountMsat: toMsat(AMOUNT_SAT), description: 'Lesson: a peer vanishes', holdBlocks: HOLD_BLOCKS };
  const invoice = await clientOf(room, peer).holdinvoice(terms);
  const { paymentHash } = invoice;
  try {
    await payAndHold(room, { payer, payee: peer, maxFeeMsat: 0n }, invoice);
    const channel = await channelAt(room, payer, channelId);
    const { htlcs, limits, commitments } = channel;
    const htlc = htlcs.find((each) => each.paymentHash === paymentHash);
    check(htlc !== undefined && commitments !== undefined, `${payer}'s channel has the HTLC`);
    const amount = exact(htlc.amountMsat);
    const locked = {
      ...balances(channel),
      lock: { amount, expiry: htlc.cltvExpiry, blocksLeft: htlc.cltvExpiry - books.height },
    };
    yield {
      title: `${payer} offers an HTLC`,
      text:
        `${payer} pays ${peer} ${msat(htlc.amountMsat)}. The money is locked in an HTLC: ${peer} can claim it with ` +
        `the preimage, and after block ${htlc.cltvExpiry} ${payer} may take it back. ${peer} has not answered yet.`,
      figure: [{ lines: [pair(end, locked)] }],
      look: await look('The HTLC in both commitments', 'htlcs'),
    };

    await room.kill(peer);
    await foundInChannel(room, end, `${payer} misses ${peer}`, ({ connection }) => connection === 'offline');
    const killedAt = await heightIn(room);
    yield {
      title: `${peer} vanishes`,
      text:
        `${peer}'s node is killed at block ${killedAt}. ${payer} cannot take the HTLC back, since ` +
        `${peer} may still return with the preimage. The payment is neither paid nor failed: ${payer} can only wait.`,
      figure: [
        { lines: [pair(end, locked, { note: 'can only wait' }, { isDown: true, note: `since block ${killedAt}` })] },
      ],
      look: await look(`${payer}'s channel: offline, with the HTLC`),
    };

    const deadline = htlc.cltvExpiry + GRACE_BLOCKS;
    await room.mine(deadline - (await heightIn(room)));
    const txid = await foundInChannel(room, end, `${payer} closes the channel`, ({ closing }) => closing?.txid);
    const closedAt = await confirm(room, [txid]);
    const [own, theirs] = payouts(end, commitments.local);
    const lines = [pair(end, { ...CLOSED, note: `closed at block ${deadline}` }, {}, { isDown: true })];
    const closingWith = (isGone: boolean) => ({
      ...commitmentOf(end, `${payer}'s latest commitment`, commitments.local, [
        own,
        theirs,
        { owner: 'HTLC', amount, isGone, note: isGone ? 'timed out' : 'expired' },
      ]),
      block: `block ${closedAt}`,
    });
    yield {
      title: `The HTLC expires, and ${payer} closes`,
      text:
        `At block ${deadline}, ${GRACE_BLOCKS} after the expiry, ${peer} is still offline. So ${payer} broadcasts ` +
        `its latest commitment, which ${peer} signed earlier. It confirms in block ${closedAt}, with a separate ` +
        'output for the HTLC.',
      figure: [{ lines, transactions: [closingWith(false)] }],
      look: await look('Why the channel closed, and its outputs'),
    };

    const timeout = await foundInChannel(
      room,
      end,
      `${payer} times the HTLC out`,
      ({ pending }) => pending?.outputs.find(({ kind }) => kind === 'htlc')?.transaction,
    );
    const timedOutAt = await confirm(room, [timeout.txid]);
    yield {
      title: `${payer} times the HTLC out`,
      text:
        `${payer}'s HTLC-timeout transaction confirms in block ${timedOutAt}, for a fee of ${sat(timeout.feeSat)}. ` +
        `The preimage is now worth nothing. But ${payer} must wait ${limits.remote?.toSelfDelay} blocks for its ` +
        `money: the time in which ${peer} could punish an old commitment.`,
      figure: [
        {
          lines,
          transactions: [
            closingWith(true),
            {
              title: 'HTLC-timeout',
              block: `block ${timedOutAt}`,
              isChild: true,
              note: `for a fee of ${sat(timeout.feeSat)}`,
              outputs: [{ owner: payer, amount, note: `must wait ${limits.remote?.toSelfDelay} blocks` }],
            },
          ],
        },
      ],
      look: await look('The outputs that wait for their delay', 'chain'),
    };

    const sweptAt = await sweep(room, [end]);
    await found(room, 'the payment has failed', async () => {
      const { status } = await clientOf(room, payer).payment({ paymentHash });
      return status === 'failed';
    });
    const swept = [
      { ...own, note: 'its balance' },
      { owner: payer, amount, note: 'the HTLC, taken back' },
    ];
    yield {
      title: 'The delay passes',
      text:
        `By block ${sweptAt}, ${payer} has swept its balance and the HTLC into its wallet. The payment has failed for ` +
        `good. ${payer} needed no help from ${peer}, but lost the channel, the fees, and ${sweptAt - books.height} ` +
        'blocks of time.',
      figure: [{ lines, wallets: { title: `In the wallets by block ${sweptAt}, before fees:`, shares: swept } }],
      look: lookAt({ view: 'payment', node: payer, id: paymentHash }, `The failed payment at ${payer}`),
    };

    await room.start(peer);
    const returnedAt = await sweep(room, [otherEnd(end)]);
    yield {
      title: `${peer} returns`,
      text:
        `${peer} starts again, reads the blocks that it missed, and finds the channel closed. Its own balance of ` +
        `${theirs.amount.text} has waited for it on the chain, and by block ${returnedAt} it has swept that output.`,
      figure: [
        {
          lines: [pair(end, CLOSED, {}, { note: 'is back' })],
          wallets: {
            title: `In the wallets by block ${returnedAt}, before fees:`,
            shares: [...swept, { ...theirs, note: 'its balance' }],
          },
        },
      ],
      look: await lookAtChannel(room, peer, channelId, `The same channel, as ${peer} sees it`),
    };

    return await closeBooks(room, books, [end], balancesOf([end]));
  } finally {
    await giveBack(room, peer, invoice);
  }
}
