import { toMsat, toSatFloor } from '../../../../../protocols/units.ts';
import { memberOf } from '../../../topology/site.ts';
import { LEAST_SAT, payToRevoke } from '../../cheat/revoke.ts';
/** Tells of a node that broadcasts a revoked commitment, and loses the whole channel for it. */
import type { ChannelPart } from '../../dashboard-route.ts';
import { closeBooks, openBooks } from '../books.ts';
import { check, refusal, type Classroom, type End, type Lesson, type Script } from '../classroom.ts';
import { channelAt, channelToSend, confirm, foundInChannel, otherEnd, sweep } from '../moves.ts';
import { lookAtChannel, msat, sat } from '../words.ts';

export const cheat: Lesson = {
  name: 'cheat',
  title: 'Someone cheats with an old state',
  summary: 'A node pays, and broadcasts the commitment from before the payment. Its peer takes all that it has.',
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

async function* play(room: Classroom, end: End): Script {
  const { name: cheater, peer: victim, channelId } = end;
  const look = (node: string, text: string, part?: ChannelPart) => lookAtChannel(room, node, channelId, text, part);
  const books = await openBooks(room);

  const kept = await room.keepCommitment(cheater, channelId);
  yield {
    title: `${cheater} keeps a commitment`,
    text:
      `In the channel, ${cheater} has ${msat(end.localMsat)} and ${victim} ${msat(end.remoteMsat)}. Commitment ` +
      `${kept.number} says so, and has both signatures. ${cheater} puts a copy aside, which an honest node never does.`,
    look: await look(cheater, `Commitment ${kept.number} at ${cheater}`, 'commitments'),
  };

  const amountMsat = toMsat(toSatFloor(end.spendableMsat) / 2n);
  const parties = { cheater: memberOf(room, cheater), victim: memberOf(room, victim) };
  await payToRevoke({ ...parties, channelId, amountMsat }, room.until);
  const { localMsat, commitments } = await channelAt(room, cheater, channelId);
  const latest = commitments?.local.commitmentNumber ?? 0;
  check(latest > kept.number, `the payment replaces commitment ${kept.number}`);
  yield {
    title: 'A payment revokes it',
    text:
      `${cheater} pays ${victim} ${msat(amountMsat)}, and has ${msat(localMsat)} left in commitment ${latest}. To get ` +
      `there, ${cheater} had to give ${victim} the secret of commitment ${kept.number}. The copy is still a valid ` +
      'transaction, but a revoked one.',
    look: await look(victim, `The revocations in ${victim}'s journal`),
  };

  await room.kill(cheater);
  await room.rpc.call('sendrawtransaction', [kept.transaction.toHex()]);
  const cheatedAt = await confirm(room, [kept.transaction.getId()]);
  const stolen = await foundInChannel(room, otherEnd(end), `${victim} sees the cheat`, ({ pending }) =>
    pending?.outputs.find(({ kind }) => kind === 'revoked_to_local'),
  );
  yield {
    title: `${cheater} broadcasts the old commitment`,
    text:
      `${cheater} turns its node off and broadcasts the copy. Miners know nothing of revocations, so block ` +
      `${cheatedAt} holds it. It would pay ${cheater} ${sat(stolen.amountSat)}, but only from block ` +
      `${stolen.deadline} on. ${victim} can spend that output at once, with the secret and a key of its own.`,
    look: await look(victim, `The revoked commitment, as ${victim} sees it`, 'chain'),
  };

  const punishedAt = await sweep(room, [otherEnd(end)]);
  const { pending } = await channelAt(room, victim, channelId);
  const taken = pending?.outputs.find(({ kind }) => kind === 'revoked_to_local');
  check(taken?.account === 'recovered', `${victim} has ${cheater}'s output`);
  const punisher = taken.takenByTower === true ? `${victim}'s tower` : victim;
  yield {
    title: `${punisher} punishes`,
    text:
      `With secret and key, ${punisher} has signed a penalty transaction that takes all of ${cheater}'s ` +
      `${sat(taken.amountSat)}. By block ${punishedAt}, ${victim}'s wallet has that and its own balance, less fees. ` +
      `${cheater} tried to win ${msat(amountMsat)}, and has lost the ${msat(localMsat)} that were rightly its own.`,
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
