/** Tells of a node that loses its database, and gets its money back with its seed and its channel backup. */
import { sumOf, toMsat } from '../../../../../protocols/units.ts';
import { listed } from '../../../../common/listed.ts';
import { isUsable } from '../../../topology/site.ts';
import { balancesOf, closeBooks, coinsIn, openBooks } from '../books.ts';
import { check, clientOf, endsIn, refusal, type Classroom, type End, type Lesson, type Script } from '../classroom.ts';
import { balances, CLOSED, commitmentOf, pair, payouts, round } from '../figure-parts.ts';
import type { FigureTransaction } from '../figure.ts';
import { channelAt, commitmentAt, confirm, foundInChannel, otherEnd, sweep } from '../moves.ts';
import { lookAt, lookAtChannel } from '../words.ts';

export const database: Lesson = {
  name: 'database',
  title: 'A node loses its database',
  summary:
    'With only its seed and a small backup, a node asks its peers to close. Its history is gone, its money is not.',
  numSteps: 6,
  async cast(room) {
    const names = room.members().map(({ name }) => name);
    const ends = (await endsIn(room)).filter(isUsable);
    // Each channel of the node is closed and opened again, so the node with the fewest is chosen.
    const [[first, ...others] = []] = names
      .map((node) => ends.filter(({ name }) => name === node))
      .filter((own) => own.some(({ spendableMsat }) => spendableMsat > 0n))
      .filter((own) => own.every(({ peer }) => names.includes(peer)))
      .toSorted((a, b) => a.length - b.length);
    if (first !== undefined) return play(room, [first, ...others]);
    throw refusal(
      'this lesson needs a node with money in a channel, whose peers are all nodes of the cluster',
      'add a channel with `runnel cluster add-channel`',
    );
  },
};

async function* play(room: Classroom, ends: readonly [End, ...End[]]): Script {
  const [first] = ends;
  const { name: loser } = first;
  const peers = listed([...new Set(ends.map(({ peer }) => peer))]);
  const channels = ends.length === 1 ? 'its channel' : `its ${ends.length} channels`;
  const books = await openBooks(room);
  const coins = [...books.coins].filter(([, { owner }]) => owner === loser);
  const inChannels = {
    owner: loser,
    amount: round(sumOf(ends.map(({ localMsat }) => localMsat))),
    note: `in ${channels}`,
  };
  const inWallet = {
    owner: loser,
    amount: round(toMsat(sumOf(coins.map(([, coin]) => coin.amountSat)))),
    note: 'in its wallet',
  };
  const held = await Promise.all(
    ends.map(async (end) => ({ end, commitment: await commitmentAt(room, otherEnd(end)) })),
  );

  const { backup } = await clientOf(room, loser).exportbackup();
  yield {
    title: `What ${loser} has`,
    text:
      `${loser} has ${inChannels.amount.text} in ${channels} with ${peers}. Its database ` +
      `holds the commitments, and changes with each payment. Its static channel backup of ${backup.length} bytes only says ` +
      'which channels there are, and with whom.',
    figure: [
      {
        lines: ends.map((end) => pair(end, balances(end), { secret: 'seed', note: 'has its database and a backup' })),
        wallets: { title: `What ${loser} has:`, shares: [inChannels, inWallet] },
      },
    ],
    look: lookAt({ view: 'channels', node: loser }, `${loser}'s channels, while it still knows them`),
  };

  await room.kill(loser);
  await room.loseDatabase(loser);
  await foundInChannel(room, otherEnd(first), `${first.peer} misses ${loser}`, (own) => own.connection === 'offline');
  yield {
    title: 'The database is lost',
    text:
      `${loser} is killed, and its database is taken away. Only its seed and the backup are left. An older copy of the ` +
      'database would be worse than none: its commitments are revoked, and to broadcast one is to cheat.',
    figure: [
      {
        lines: ends.map((end) =>
          pair(
            end,
            { ...balances(end), note: `only ${end.peer} knows these balances` },
            { isDown: true, secret: 'seed', note: 'has lost its database' },
          ),
        ),
      },
    ],
    look: lookAt({ view: 'mesh' }, `The mesh without ${loser}`),
  };

  await room.start(loser);
  const txids: string[] = [];
  for (const end of ends) {
    const { state } = await channelAt(room, loser, end.channelId);
    check(state === 'fallenBehind', `${loser}'s channel with ${end.peer} reports data loss`);
    txids.push(await foundInChannel(room, otherEnd(end), `${end.peer} closes`, ({ closing }) => closing?.txid));
  }
  const refound = await coinsIn(room);
  check(
    coins.every(([outpoint]) => refound.has(outpoint)),
    `${loser} finds all UTXOs of its wallet`,
  );
  yield {
    title: `${loser} restores, and asks for a close`,
    text:
      `With the seed, ${loser} finds its wallet's UTXOs, ${inWallet.amount.text}, on the chain. With the backup ` +
      `it finds ${channels}, but no commitment that it could broadcast. So it asks ${peers} to force close, and ` +
      'must trust that the latest commitment is used.',
    figure: [
      {
        lines: ends.map((end) =>
          pair(end, { ...balances(end), arrow: 'asks for a close' }, { secret: 'seed', note: 'has no commitment' }),
        ),
        wallets: { title: 'Found with the seed:', shares: [inWallet] },
      },
    ],
    look: await lookAtChannel(room, loser, first.channelId, `${loser}'s channel: data loss`),
  };

  const closedAt = await confirm(room, txids);
  const sweptAt = await sweep(room, ends);
  const lines = ends.map((end) => pair(end, CLOSED, { secret: 'seed' }));
  const closings = (note: string): FigureTransaction[] =>
    held.map(({ end, commitment }) => {
      const { peer } = end;
      const [theirs, own] = payouts({ name: peer, peer: loser }, commitment);
      const shares = [
        { ...own, note: `in its wallet by block ${sweptAt}` },
        { ...theirs, note },
      ];
      return { ...commitmentOf(end, `${peer}'s latest commitment`, commitment, shares), block: `block ${closedAt}` };
    });
  yield {
    title: `${loser} sweeps its balance`,
    text:
      `The force close by ${peers} confirms in block ${closedAt}. A commitment pays the other side to a static ` +
      `key, so the seed is enough to spend that output. By block ${sweptAt}, ${loser} has its balance in its ` +
      'wallet.',
    figure: [{ lines, transactions: closings('must wait for a delay') }],
    look: await lookAtChannel(room, loser, first.channelId, `The output that ${loser} has swept`, 'chain'),
  };

  const endedAt = await sweep(room, ends.map(otherEnd));
  yield {
    title: 'The node that force closes must wait',
    text:
      'A node that broadcasts its commitment gets its own balance only after a delay, even if its peer asked for ' +
      `the close. So ${peers} must wait until block ${endedAt}. ${loser} has its money, but has lost ${channels} ` +
      'and all records of its payments.',
    figure: [{ lines, transactions: closings(`in its wallet by block ${endedAt}`) }],
    look: await lookAtChannel(room, first.peer, first.channelId, `Why ${first.peer} closed the channel`),
  };

  return closeBooks(room, books, ends, balancesOf(ends));
}
