/** Checks the balances that nodes show while transactions still wait for blocks. */
import type { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { beforeLastSplice, onSplice, splicesOf } from '../../../../../machines/channel/splice/funding-views.ts';
import { ANCHOR_SAT } from '../../../../../machines/commitment/fees.ts';
import { sumOf } from '../../../../../protocols/units.ts';
import { channelBalances } from '../../../../api/answers/channels/channel-balances.ts';
import { onchainBalance } from '../../../../api/answers/overview-api.ts';
import { spendsFaucet } from '../../../cluster/chain/faucet.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import { ALL, endsOf, sharesOf, type ChannelEnd } from './channels.ts';
import { Ledger, type Coin } from './ledger.ts';

/** No node counts money twice, in its wallet and in a channel. All nodes must be up, and have seen the last block. */
export function balanceFaults(mesh: Mesh): string[] {
  const ledger = new Ledger(mesh);
  return mesh.nodes.flatMap((node) => {
    const coins = ledger.coins.filter(({ owner, spentBy }) => owner === node && spentBy === undefined);
    const mostSat = sumOf([
      ...coins.map(({ amountSat }) => amountSat),
      ...endsOf(node).map((end) => mostOfChannelSat(end, ledger)),
      undoneDepositsSat(node),
      waitingDepositsSat(mesh, node),
    ]);
    const shownSat = shownBy(node);
    return shownSat <= mostSat ? [] : [`${node.name} shows a balance of ${shownSat} sat, and has ${mostSat} at most`];
  });
}

function shownBy({ node }: MeshNode): bigint {
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = onchainBalance(node);
  const { localMsat, openingMsat, closingMsat } = channelBalances(node);
  return confirmedSat + unconfirmedSat + reservedSat + immatureSat + (localMsat + openingMsat + closingMsat) / 1_000n;
}

/** A node may get all of a channel but its peer's share. After the close, it may get all that no wallet has yet. */
function mostOfChannelSat(end: ChannelEnd, ledger: Ledger): bigint {
  const coinOf = ({ funding }: ChannelData): Coin | undefined =>
    funding && ledger.coin(funding.txid, funding.outputIndex);
  const row = end.snapshot.data;
  // The chain may be ahead of the row by a splice that is not locked, or behind it after a reorg.
  const views = [...splicesOf(row).map((splice) => onSplice(row, splice)), row, beforeLastSplice(row) ?? row];
  const data = views.find((view) => coinOf(view) !== undefined) ?? row;
  const coin = coinOf(data);
  if (coin?.spentBy !== undefined) return untakenSat(coin);
  const { remoteMsat } = sharesOf({ ...end, snapshot: { ...end.snapshot, data } });
  return data.fundingSatoshis - remoteMsat / 1_000n + ANCHOR_SAT;
}

function untakenSat({ owner, spentBy, amountSat }: Coin): bigint {
  if (owner !== undefined) return 0n;
  return spentBy === undefined ? amountSat : sumOf(spentBy.outputs.map(untakenSat));
}

/** A wallet still expects what others paid to it in blocks that a reorg has removed. */
function undoneDepositsSat({ node: { wallet } }: MeshNode): bigint {
  const { movements } = wallet.history.page({ ...ALL, offset: 0 });
  const undone = movements.filter(
    ({ txid, blockHeight }) => blockHeight === undefined && wallet.history.sourceOf(txid) === 'block',
  );
  return sumOf(undone.map(({ receivedSat }) => receivedSat));
}

/** Sums what the faucet and the other wallets pay to a node in the mempool. */
function waitingDepositsSat({ chain, nodes }: Mesh, payee: MeshNode): bigint {
  const isOfOther = (transaction: Transaction): boolean =>
    nodes.some((each) => each !== payee && each.node.wallet.utxosSpentBy(transaction).every(Boolean));
  const paid = Array.from(chain.embedded.mempool.entries(), (entry) => entry.transaction.transaction)
    .filter((transaction) => !payee.node.wallet.knows(transaction.getId()))
    .filter((transaction) => spendsFaucet(transaction) || isOfOther(transaction))
    .flatMap(({ outs }) => outs.filter(({ script }) => payee.node.wallet.owns(script)));
  return sumOf(paid.map(({ value }) => value));
}
