/** Tells of a node that broadcasts a revoked commitment, and loses the whole channel for it. */
import { toMsat, toSatFloor, type Sat } from '../../../../../protocols/units.ts';
import type { Output } from '../../../../sdk/client/client.ts';
import { memberOf } from '../../../topology/site.ts';
import { LEAST_SAT, payToRevoke } from '../../cheat/revoke.ts';
import type { ChannelPart } from '../../dashboard-route.ts';
import { closeBooks, openBooks } from '../books.ts';
import { check, refusal, type Classroom, type End, type Lesson, type Script } from '../classroom.ts';
import { balances, CLOSED, commitmentOf, pair, payouts, round } from '../figure-parts.ts';
import { channelAt, channelToSend, commitmentAt, confirm, foundInChannel, otherEnd, sweep } from '../moves.ts';
import { lookAtChannel, sat } from '../words.ts';

export const cheat: Lesson = {
  name: 'cheat',
  title: 'Someone cheats with an old state',
  summary:
    "A node pays, and broadcasts the commitment from before the payment. Its peer claims the cheater's whole " +
    'balance.',
  numSteps: 5,
  cast: async (room) => play(room, await channelToSend(room, LEAST_SAT)),
};

/** Returns the lesson for a channel that the user has chosen. `channel` names it as the cheater's API takes it. */
export const cheatOn = (cheater: string, channel: string): Lesson => ({
  ...cheat,
  async cast(room) {
    const { channelId } = await channelAt(room, cheater, channel);
    const isChosen = (end: End): boolean => end.name === cheater && end.channelId === channelId;
    const end = await channelToSend(room, LEAST_SAT, isChosen);
    if (isChosen(end)) return play(room, end);
    throw refusal(
      `a cheat needs an open channel over which ${cheater} can send ${sat(LEAST_SAT)}, and no second one with that peer`,
      'choose another channel or cheater',
    );
  },
});

/** Returns the fee of one of a channel's closing transactions, if the node knows it. */
function feeIn(tree: Output<'channel'>['closingTree'], txid: string | undefined): Sat | undefined {
  if (tree?.kind === 'transaction' && tree.txid === txid) return tree.feeSat;
  return tree?.children.map((child) => feeIn(child, txid)).find((feeSat) => feeSat !== undefined);
}

async function* play(room: Classroom, end: End): Script {
  const { name: cheater, peer: victim, channelId } = end;
  const look = (node: string, text: string, part?: ChannelPart) => lookAtChannel(room, node, channelId, text, part);
  const books = await openBooks(room);

  const kept = await room.keepCommitment(cheater, channelId);
  const old = await commitmentAt(room, end);
  const [loot, rest] = payouts(end, old);
  const copyWith = (own = loot) =>
    commitmentOf(end, `${cheater}'s copy of commitment ${kept.number}`, old, [own, rest]);
  yield {
    title: `${cheater} keeps a commitment`,
    text:
      `In the channel, ${cheater} has ${round(end.localMsat).text} and ${victim} ${round(end.remoteMsat).text}. ` +
      `Commitment ${kept.number} is a transaction with both signatures that would pay this out, less a fee. ${cheater} puts a ` +
      'copy aside, which an honest node never does.',
    figure: [
      { lines: [pair(end, balances(end))], transactions: [{ ...copyWith(), note: 'signed by both, and put aside' }] },
    ],
    look: await look(cheater, `Commitment ${kept.number} at ${cheater}`, 'commitments'),
  };

  const amountMsat = toMsat(toSatFloor(end.spendableMsat) / 2n);
  const parties = { cheater: memberOf(room, cheater), victim: memberOf(room, victim) };
  await payToRevoke({ ...parties, channelId, amountMsat }, room.until);
  const now = await channelAt(room, cheater, channelId);
  const latest = now.commitments?.local;
  check(
    latest !== undefined && latest.commitmentNumber > kept.number,
    `the payment replaces commitment ${kept.number}`,
  );
  const [paid, left] = [round(amountMsat), round(now.localMsat)];
  const knowing = { secret: 'revocation secret' };
  yield {
    title: 'A payment revokes it',
    text:
      `${cheater} pays ${victim} ${paid.text}, and has ${left.text} left. To get commitment ` +
      `${latest.commitmentNumber}, ${cheater} had to give ${victim} the revocation secret of commitment ` +
      `${kept.number}. The copy is still a valid transaction, but a revoked one.`,
    figure: [
      {
        lines: [
          pair(
            end,
            { ...balances(now), arrow: `pays ${paid.text}` },
            {},
            { ...knowing, note: 'can take all if the copy is used' },
          ),
        ],
        transactions: [
          { ...copyWith(), isRevoked: true, note: 'from before the payment' },
          {
            ...commitmentOf(end, `Commitment ${latest.commitmentNumber}`, latest, payouts(end, latest)),
            note: 'the latest, after the payment',
          },
        ],
      },
    ],
    look: await look(victim, `The revocations in ${victim}'s journal`),
  };

  await room.kill(cheater);
  await room.rpc.call('sendrawtransaction', [kept.transaction.toHex()]);
  const cheatedAt = await confirm(room, [kept.transaction.getId()]);
  const stolen = await foundInChannel(room, otherEnd(end), `${victim} sees the cheat`, ({ pending }) =>
    pending?.outputs.find(({ kind }) => kind === 'revoked_to_local'),
  );
  check(`${toMsat(stolen.amountSat)}` === loot.amount.amountMsat, `${victim} sees the output that ${cheater} kept`);
  const mined = { block: `block ${cheatedAt}`, isRevoked: true };
  yield {
    title: `${cheater} broadcasts the old commitment`,
    text:
      `${cheater} turns its node off and broadcasts the copy. Miners know nothing of revocations, so it confirms ` +
      `in block ${cheatedAt}. It would pay ${cheater} ${loot.amount.text}, but only from block ` +
      `${stolen.deadline} on. ${victim} can spend that output at once, with the revocation secret and a key of ` +
      'its own.',
    figure: [
      {
        lines: [
          pair(
            end,
            CLOSED,
            { isDown: true, note: `turns its node off, and cheats with the copy to get back ${paid.text}` },
            knowing,
          ),
        ],
        transactions: [{ ...copyWith({ ...loot, note: `must wait until block ${stolen.deadline}` }), ...mined }],
      },
    ],
    look: await look(victim, `The revoked commitment, as ${victim} sees it`, 'chain'),
  };

  const punishedAt = await sweep(room, [otherEnd(end)]);
  const { pending, closingTree } = await channelAt(room, victim, channelId);
  const taken = pending?.outputs.find(({ kind }) => kind === 'revoked_to_local');
  check(taken?.account === 'recovered', `${victim} has ${cheater}'s output`);
  const feeSat = feeIn(closingTree, taken.spendingTxid);
  const fee = feeSat === undefined ? 'a fee' : `a fee of ${sat(feeSat)}`;
  const punisher = taken.takenByTower === true ? `${victim}'s tower` : victim;
  yield {
    title: `${punisher} punishes`,
    text:
      `With the secret, ${punisher} has signed a penalty transaction that claims ${cheater}'s whole output, ` +
      `${loot.amount.text}. By block ${punishedAt}, ${victim}'s wallet has that amount and its own balance, less ` +
      `fees. ${cheater} tried to win ${paid.text}, and has lost what was rightly its own: ${left.text}.`,
    figure: [
      {
        lines: [
          pair(
            end,
            CLOSED,
            { isDown: true, note: `tried to win ${paid.text}, and loses its own ${left.text}` },
            { ...knowing, note: `keeps its own money, and takes ${cheater}'s` },
          ),
        ],
        transactions: [
          { ...copyWith({ ...loot, isGone: true, note: 'taken by the penalty' }), ...mined },
          {
            title: `Penalty, signed by ${punisher}`,
            block: `by block ${punishedAt}`,
            isChild: true,
            outputs: [
              {
                owner: victim,
                amount: round(toMsat(taken.amountSat)),
                note: `all of ${cheater}'s output, before ${fee}`,
              },
            ],
          },
        ],
      },
    ],
    look: await look(victim, 'The penalty among the closing transactions', 'chain'),
  };

  await room.start(cheater);
  return closeBooks(
    room,
    books,
    [end],
    [
      [victim, toMsat(end.capacitySat)],
      [cheater, 0n],
    ],
  );
}
