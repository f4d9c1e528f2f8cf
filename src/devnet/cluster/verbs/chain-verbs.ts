/** The verbs for the chain and the time of a running cluster. */
import { Argument, Option } from 'commander';
import { perVbyte } from '../../../common/feerates.ts';
import { parseSeconds } from '../../../common/input/durations.ts';
import { counted, table } from '../../../common/text.ts';
import type { ChainStatus } from '../chain/inputs.ts';
import { autoMineText, durationText, feesText } from '../chain/texts.ts';
import { MAX_BLOCKS, MAX_REORG_DEPTH } from '../choices.ts';
import type { ControlClient } from '../control/client.ts';
import { numberIn, type ClusterVerb } from './verb.ts';

const statusOf = async (cluster: ControlClient): Promise<ChainStatus> =>
  (await cluster.request('GET', '/cluster/chain')) as ChainStatus;

const sentence = (text: string): string => `${text.slice(0, 1).toUpperCase()}${text.slice(1)}.`;

/** Sends a command, and answers with the chain after it. */
async function command(cluster: ControlClient, name: string, body: object, text: (chain: ChainStatus) => string) {
  await cluster.post(`/cluster/${name}`, body);
  const chain = await statusOf(cluster);
  return { json: chain, text: sentence(text(chain)) };
}

const heightText = ({ height, mempool: { length } }: ChainStatus): string =>
  `the chain is at block ${height}, with ${counted(length, 'transaction')} in the mempool`;

const chain: ClusterVerb = {
  name: 'chain',
  summary: 'Show the height, the mempool, and how blocks are mined',
  example: 'runnel cluster chain',
  async run({ cluster }) {
    const status = await statusOf(cluster);
    const lines = [
      heightText(status),
      autoMineText(status.autoMine),
      feesText(status.fees),
      ...status.withheld.map(({ txid, untilHeight }) => `blocks up to ${untilHeight} leave out ${txid}`),
      ...(status.warpedSeconds === 0 ? [] : [`the clocks were warped by ${durationText(status.warpedSeconds)}`]),
    ].map(sentence);
    const rows = status.mempool.map((each) => [each.txid, perVbyte(each.feeratePerKw), each.isInNextBlock]);
    if (rows.length > 0) lines.push('', table(['TXID', 'FEERATE', 'IN NEXT BLOCK'], rows, ''));
    return { json: status, text: lines.join('\n') };
  },
};

const mine: ClusterVerb = {
  name: 'mine',
  summary: 'Mine blocks',
  example: 'runnel cluster mine 6',
  args: [new Argument('[blocks]', `Number of blocks, up to ${MAX_BLOCKS} (default: 1)`)],
  run: ({ args: [blocks = '1'], cluster }) => command(cluster, 'mine', { blocks: numberIn(blocks) }, heightText),
};

const automine: ClusterVerb = {
  name: 'automine',
  summary: 'Mine at an interval, or whenever a transaction enters the mempool',
  description: 'Without options, blocks are mined only on command.',
  example: 'runnel cluster automine --when-waiting',
  options: [
    new Option('--every <time>', 'Time from one block to the next, such as 5s or 10m'),
    new Option('--when-waiting', 'Mine six blocks whenever the mempool has a transaction that miners accept'),
  ],
  async run({ options: { every = '0', whenWaiting }, cluster }) {
    const body = { everySeconds: parseSeconds(String(every)) ?? every, whenWaiting };
    return command(cluster, 'automine', body, ({ autoMine }) => autoMineText(autoMine));
  },
};

const faucet: ClusterVerb = {
  name: 'faucet',
  summary: 'Send play money to a node of the cluster or to any address',
  description: 'The command also mines a block, so that the funds are confirmed at once.',
  example: 'runnel cluster faucet alice 0.5btc',
  args: [
    new Argument('<node>', 'Name of a node of the cluster, or a Bitcoin address, such as one from `runnel newaddress`'),
    new Argument('<amount>', 'Amount in sat, or with its unit: 0.5btc'),
  ],
  options: [new Option('--no-confirm', 'Mine no block: the transaction waits in the mempool')],
  async run({ args: [to, amountSat], options: { confirm }, cluster }) {
    const { txid } = (await cluster.request('POST', '/cluster/faucet', { to, amountSat, confirm })) as { txid: string };
    return { json: { txid }, text: `The faucet has paid in ${txid}.` };
  },
};

const reorg: ClusterVerb = {
  name: 'reorg',
  summary: 'Replace the last blocks by empty ones',
  description: 'The new branch is one block longer. The transactions of the old blocks return to the mempool.',
  example: 'runnel cluster reorg 3',
  args: [new Argument('<depth>', `Number of blocks to replace, up to ${MAX_REORG_DEPTH}`)],
  run: ({ args: [depth], cluster }) => command(cluster, 'reorg', { depth: numberIn(depth) }, heightText),
};

const fees: ClusterVerb = {
  name: 'fees',
  summary: 'Make a fee spike, or end it',
  description:
    'Omitted options return to their defaults, so the bare command ends a spike. With bitcoind, use only --miners.',
  example: 'runnel cluster fees --miners 50sat/vB --estimate 50sat/vB',
  options: [
    new Option('--miners <feerate>', 'Minimum feerate that miners accept, counting CPFP'),
    new Option('--minimum <feerate>', 'Minimum feerate of the mempool, which evicts and rejects cheaper transactions'),
    new Option('--estimate <feerate>', 'The estimate that nodes get for every target'),
  ],
  run: ({ options: { miners, minimum, estimate }, cluster }) =>
    command(cluster, 'fees', { miners, minimum, estimate }, (status) => feesText(status.fees)),
};

const withhold: ClusterVerb = {
  name: 'withhold',
  summary: 'Keep a transaction and its descendants out of the next blocks',
  description: '`runnel cluster chain` lists the mempool. An RBF replacement has another txid, and is mined.',
  example: 'runnel cluster withhold <txid> 10',
  args: [
    new Argument('<transaction>', 'Its txid'),
    new Argument('<blocks>', 'Number of blocks; 0 releases the transaction'),
  ],
  run: ({ args: [txid, blocks], cluster }) =>
    command(cluster, 'withhold', { txid, blocks: numberIn(blocks) }, ({ height }) =>
      Number(blocks) === 0 ? 'the transaction is not withheld' : `blocks up to ${height + Number(blocks)} leave it out`,
    ),
};

const warp: ClusterVerb = {
  name: 'warp',
  summary: 'Move the clocks of all nodes and the chain forward',
  description: 'All nodes stop, and start again at the later time. One block is mined then.',
  example: 'runnel cluster warp 2 weeks',
  args: [new Argument('<time...>', 'How far, such as 90s, 3h or 2 weeks')],
  run: ({ args, cluster }) =>
    command(
      cluster,
      'warp',
      { by: args.flat().join(' ') },
      ({ warpedSeconds }) => `the clocks were warped by ${durationText(warpedSeconds)} in all`,
    ),
};

export const chainVerbs: readonly ClusterVerb[] = [chain, mine, automine, faucet, reorg, fees, withhold, warp];
