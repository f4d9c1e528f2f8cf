/** Compares the figure of each step of a lesson with its words, and with what the nodes report at that step. */
import { expect } from 'vitest';
import { clientOf, type Classroom, type Lesson, type Script } from '../../../src/devnet/cluster/lessons/classroom.ts';
import type { Step } from '../../../src/devnet/cluster/lessons/contract.ts';
import { frameSchema, type Line } from '../../../src/devnet/cluster/lessons/figure.ts';
import { memberOf } from '../../../src/devnet/topology/site.ts';

const numbersIn = (text: string): string[] =>
  text.toLowerCase().match(/(about )?\d[\d\u202f.]* m?sat(\/vb)?|block \d+/g) ?? [];

/** Returns the same lesson, which fails at a step whose figure is wrong. */
export const comparingFigures = (lesson: Lesson): Lesson => ({
  ...lesson,
  cast: async (room) => compared(room, await lesson.cast(room)),
});

async function* compared(room: Classroom, script: Script): Script {
  try {
    for (;;) {
      const next = await script.next();
      if (next.value !== undefined) await compare(room, next.value);
      if (next.done === true) return next.value;
      yield next.value;
    }
  } finally {
    await script.return(undefined);
  }
}

async function compare(room: Classroom, { title, text, figure }: Step): Promise<void> {
  const frame = frameSchema.parse(figure?.at(-1));
  const json = JSON.stringify(frame).replaceAll('"expiry":', 'block ');
  expect(json, title).not.toMatch(/undefined|NaN/);
  const drawn = numbersIn(json);
  expect(
    numbersIn(text).filter((number) => !drawn.includes(number)),
    `${title}: not in the figure`,
  ).toEqual([]);
  for (const [, amountMsat = '', about, whole = '', decimals = ''] of json.matchAll(
    /"amountMsat":"(\d+)","text":"(about )?([\d\u202f]+)\.?(\d*) sat"/g,
  )) {
    const errorMsat = BigInt(whole.replaceAll('\u202f', '') + decimals.padEnd(3, '0').slice(0, 3)) - BigInt(amountMsat);
    expect(Math.abs(Number(errorMsat)), title).toBeLessThanOrEqual(about === undefined ? 0 : 500_000);
  }
  for (const line of frame.lines) await compareLine(room, line, title);
}

async function compareLine(room: Classroom, { nodes, links }: Line, title: string): Promise<void> {
  for (const [place, { balances, lock }] of links.entries()) {
    if (balances === undefined) continue;
    // The node that lost its database knows no balances, and the one that vanished cannot be asked.
    const side = nodes[place + 1]!.isDown === true ? 0 : 1;
    const [client, peer] = [clientOf(room, nodes[place + side]!.name), memberOf(room, nodes[place + 1 - side]!.name)];
    const reported = async () =>
      (await client.channels()).channels
        .filter(({ nodeId }) => nodeId === peer.id)
        .map(({ localMsat, remoteMsat }) => (side === 0 ? `${localMsat} ${remoteMsat}` : `${remoteMsat} ${localMsat}`));
    const drawn = balances.map(({ amountMsat }) => amountMsat).join(' ');
    await expect.poll(reported, { message: title, interval: 5 }).toContain(drawn);
    if (lock === undefined || lock.isOpened === true) continue;
    const ids = (await client.channels()).channels.filter(({ nodeId }) => nodeId === peer.id);
    const channels = await Promise.all(ids.map(({ channelId }) => client.channel({ channel: channelId })));
    expect(
      channels.flatMap(({ htlcs }) => htlcs),
      title,
    ).toMatchObject([{ amountMsat: BigInt(lock.amount.amountMsat), cltvExpiry: lock.expiry }]);
    expect(lock.blocksLeft, title).toBe(lock.expiry - (await room.chain()).height);
  }
}
