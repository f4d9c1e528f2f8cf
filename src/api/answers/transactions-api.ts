import { displayTxid } from '../../../protocols/hex.ts';
import type { Sat } from '../../../protocols/units.ts';
import { ChainRpcError, ChainUnavailableError, NeedsFullNodeError } from '../../bitcoin/chain/errors.ts';
import type { Movement } from '../../bitcoin/wallet/history.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { mapped, sliced } from '../long-lists.ts';
import { transactionsOf, transactionsOfChannels, type ChannelTransactions } from './channels/channel-transactions.ts';
import { punisherOf } from './closing/punisher.ts';
import { sweepFees } from './closing/sweep-fees.ts';
import { depositMark } from './deposit-notes.ts';
import { findChannel } from './refs/find-channel.ts';
import { findWalletTransaction } from './refs/find-transaction.ts';
import { signerMark } from './signer-advice.ts';
import { streamTransactions, type StreamTransaction } from './trade/stream-views.ts';

type WalletTransaction = Output<'transactions'>['transactions'][number];

const DEFAULT_LIMIT = 100;
/** The time of a block, which the history can do without, is waited for this long. */
const TIME_PATIENCE_MS = 2_000;

/** The API's history of the on-chain wallet. */
export function transactionsApi(node: ApiNode): Pick<NodeApi, 'transactions' | 'labeltx'> {
  const viewsOf = transactionViews(node);
  return {
    transactions: async ({ since, until, channel, limit = DEFAULT_LIMIT, offset = 0, cursor }) => {
      await readBlockTimes(node, since !== undefined || until !== undefined);
      const { total, movements, next } = node.wallet.deposits.page(node.wallet.history, {
        limit,
        offset,
        cursor,
        sinceMs: since,
        // Transactions without a block belong to the present.
        untilMs: until !== undefined && until < node.options.clock.now() ? until : undefined,
        txids: channel === undefined ? undefined : [...transactionsOf(node, findChannel(node, channel)).roles.keys()],
      });
      const marks = { ...signerMark(node), ...depositMark(node) };
      return { total, transactions: await sliced(viewsOf(movements)), ...marks, ...(next !== undefined && { next }) };
    },
    labeltx: async ({ txid: ref, label }) => {
      const txid = findWalletTransaction(node.wallet, ref);
      if (node.wallet.deposits.get(txid) !== undefined)
        throw new ApiError('refused', 'transaction_unknown', `the deposit ${txid} is unconfirmed`, {
          hint: 'label it once it confirms, since its sender can still replace it',
        });
      if (!node.wallet.history.setLabel(txid, label === '' ? undefined : label))
        throw new ApiError('notFound', 'transaction_unknown', `the wallet has no transaction ${txid}`, {
          hint: '`runnel transactions` lists them',
        });
      return { txid, ...(label !== '' && { label }) };
    },
  };
}

/** Returns the function that shows the wallet's transactions, with what they did for channels. */
export function transactionViews(node: ApiNode): (movements: readonly Movement[]) => Steps<WalletTransaction[]> {
  const channelsNow = transactionsOfChannels(node);
  return function* (movements) {
    // The movements were read at this height.
    const tip = node.wallet.tipHeight() ?? 0;
    const channels = yield* channelsNow();
    const nets = new Map(movements.map(({ txid, receivedSat, spentSat }) => [txid, receivedSat - spentSat]));
    const ofTxid = new Map([...nets.keys()].map((txid) => [txid, [] as ChannelTransactions[]]));
    for (const channel of channels) for (const txid of channel.roles.keys()) ofTxid.get(txid)?.push(channel);
    const rows = channels.flatMap(({ outputs }) => outputs);
    const fees = sweepFees(rows, nets);
    const ofTowers = new Set(
      rows.flatMap((row) =>
        row.spend && nets.has(displayTxid(row.spend.txid)) && punisherOf(row, node.wallet.history) === 'tower'
          ? displayTxid(row.spend.txid)
          : [],
      ),
    );
    const streams = streamTransactions(node, [...nets.keys()]);
    return yield* mapped(movements, (movement) => ({
      ...transactionView(
        movement,
        ofTxid.get(movement.txid) ?? [],
        streams.get(movement.txid),
        fees.get(movement.txid),
        tip,
      ),
      ...(ofTowers.has(movement.txid) && { byTower: true }),
    }));
  };
}

/**
 * Reads the times of blocks that the wallet has no time for. If the backend is offline or hangs, the answer lacks these
 * times. So it fails if transactions are to be chosen by time.
 */
export async function readBlockTimes(
  { wallet, options }: ApiNode,
  areNeeded: boolean,
  heights: readonly number[] = wallet.history.heightsWithoutTime(),
): Promise<void> {
  try {
    for (const height of heights) {
      const tip = wallet.history.tipHash();
      const asked = options.chain.blockTime(height);
      const answer = areNeeded ? asked : answerWithin(options.clock, TIME_PATIENCE_MS, asked);
      const unixSeconds = await answer.catch((error: unknown) => {
        // A light node has no header below its checkpoint, but those of the later heights.
        if (areNeeded || !(error instanceof NeedsFullNodeError)) throw error;
        return 'unknown' as const;
      });
      if (unixSeconds === 'unknown') continue;
      if (unixSeconds === undefined) return;
      // A reorg may have replaced the block meanwhile. The next call reads the time again.
      if (wallet.history.tipHash() === tip) wallet.history.setBlockTime(height, unixSeconds);
    }
  } catch (error) {
    // In the middle of a reorg the backend may not have a block of that height.
    const isPassing = error instanceof ChainUnavailableError || error instanceof ChainRpcError;
    if (areNeeded || !isPassing) throw error;
  }
}

function transactionView(
  { txid, blockHeight, blockTimeMs, receivedSat, spentSat, feeSat, label }: Movement,
  channels: readonly ChannelTransactions[],
  ofStreams: StreamTransaction | undefined,
  sweepFeeSat: Sat | undefined,
  tipHeight: number,
): WalletTransaction {
  const role = channels[0]?.roles.get(txid);
  const kind = role ?? ofStreams?.role ?? kindOf({ receivedSat, spentSat, feeSat });
  const paidSat = channels[0]?.feesSat.get(txid) ?? feeSat ?? sweepFeeSat;
  return {
    txid,
    kind,
    inSat: receivedSat > spentSat ? receivedSat - spentSat : 0n,
    outSat: spentSat > receivedSat ? spentSat - receivedSat : 0n,
    ...(paidSat !== undefined && { feeSat: paidSat }),
    channels: channels.map(({ channel }) => channel),
    ...(ofStreams && { streams: ofStreams.streams }),
    confirmations: blockHeight === undefined ? 0 : tipHeight - blockHeight + 1,
    ...(blockHeight !== undefined && { blockHeight }),
    ...(blockTimeMs !== undefined && { time: blockTimeMs / 1_000 }),
    ...(label !== undefined && { label }),
  };
}

function kindOf({
  receivedSat,
  spentSat,
  feeSat,
}: Pick<Movement, 'receivedSat' | 'spentSat' | 'feeSat'>): WalletTransaction['kind'] {
  // The wallet paid itself: the transaction raised the fee of another one, or joined UTXOs.
  if (feeSat !== undefined && spentSat - receivedSat === feeSat) return 'fee';
  return spentSat > 0n ? 'withdrawal' : 'deposit';
}
