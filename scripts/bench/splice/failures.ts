/** Counts the payments that fail across a splice, its replacement and its announcement. */
import { range } from '../../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { SMALL } from '../payments/load.ts';
import { withLines } from '../payments/nodes/lines.ts';
import type { Contender, Member } from '../payments/nodes/member.ts';
import {
  AMOUNT_SAT,
  channelBetween,
  clientOf,
  DEPTH,
  FEERATE_PER_KW,
  PATIENCE_MS,
  payerOf,
  untilBroadcast,
  untilLocked,
  type Finding,
} from './splices.ts';
import { Traffic } from './traffic.ts';

/** The payments never stop for a step, so there are somewhat more of them than `numPayments`. */
export function measureFailures(runnel: Contender, numPayments: number): Promise<Finding> {
  const fifth = Math.ceil(numPayments / 5);
  return withLines([{ title: runnel.title, contenders: [runnel, runnel, runnel] }], {}, async ([started], chain) => {
    const [first, middle, last] = started?.members ?? [];
    if (first === undefined || middle === undefined || last === undefined) throw new RangeError('expected three nodes');
    const client = clientOf(middle);
    const channel = await channelBetween(middle, last);
    const ways = [payerOf(first, last, SMALL), payerOf(last, first, SMALL)];
    const traffic = new Traffic(range(0, SMALL.atOnce / 2).flatMap(() => ways));
    try {
      await traffic.pass(fifth);
      const { txid } = await client.spliceIn({ channel, amountSat: AMOUNT_SAT, feeratePerKw: FEERATE_PER_KW });
      await traffic.pass(fifth);
      const replacement = await client.bumpfee({ txid, feeratePerKw: 2 * FEERATE_PER_KW });
      if (replacement.kind !== 'replacement') throw new Error(`expected a replacement, got a ${replacement.kind}`);
      await untilBroadcast(chain, replacement.txid);
      await traffic.pass(fifth);
      for (const _ of range(0, DEPTH)) {
        await chain.mine(1);
        await traffic.pass(Math.ceil(fifth / DEPTH));
      }
      const newId = await untilLocked(middle, last, channel);
      for (const end of [first, last]) await untilAnnounced(end, newId);
      await traffic.pass(fifth);
    } finally {
      await traffic.stop();
    }
    const { failures, numEnded } = traffic;
    return {
      text: `${failures.length} of ${numEnded} payments failed across a splice, its RBF attempt and its announcement`,
      failures,
    };
  });
}

function untilAnnounced(node: Member, id: string): Promise<void> {
  return waitUntil(`${node.name} has the new announcement`, PATIENCE_MS, async () => {
    const edge = (await node.graph()).channels.find(({ shortChannelId }) => shortChannelId === id);
    return edge?.policy1 && edge.policy2 ? undefined : 'it lacks a policy';
  });
}
