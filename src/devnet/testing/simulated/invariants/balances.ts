/** Checks the balances that nodes show while transactions still wait for blocks. */
import { ANCHOR_SAT } from '../../../../../machines/commitment/fees.ts';
import { sumOf } from '../../../../../protocols/units.ts';
import { channelBalances } from '../../../../node/api/channels/channel-balances.ts';
import type { Mesh } from '../mesh.ts';
import type { MeshNode } from '../node.ts';
import { sharesOf } from './channels.ts';
import { ALL, endsOf, type ChannelEnd } from './ends.ts';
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
    ]);
    const shownSat = shownBy(node);
    return shownSat <= mostSat ? [] : [`${node.name} shows a balance of ${shownSat} sat, and has ${mostSat} at most`];
  });
}

function shownBy({ node }: MeshNode): bigint {
  const { confirmedSat, unconfirmedSat, reservedSat, immatureSat } = node.wallet.balance();
  const { localMsat, openingMsat, closingMsat } = channelBalances(node);
  return confirmedSat + unconfirmedSat + reservedSat + immatureSat + (localMsat + openingMsat + closingMsat) / 1_000n;
}

/** A node may get all of a channel but its peer's share. After the close, it may get all that no wallet has yet. */
function mostOfChannelSat(end: ChannelEnd, ledger: Ledger): bigint {
  const { funding, fundingSatoshis } = end.snapshot.data;
  const coin = funding && ledger.coin(funding.txid, funding.outputIndex);
  if (coin?.spentBy === undefined) return fundingSatoshis - sharesOf(end).remoteMsat / 1_000n + ANCHOR_SAT;
  return untakenSat(coin);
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
