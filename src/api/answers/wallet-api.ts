import { RunnelError } from '../../../protocols/errors.ts';
import { outpointText, parseOutpoint } from '../../bitcoin/wallet/records.ts';
import { checkRelayed } from '../../bitcoin/wallet/relayed-feerate.ts';
import type { FundedTransaction, ListedUtxo } from '../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { mapped, sliced } from '../long-lists.ts';
import { buildWithdrawal } from './build-withdrawal.ts';
import { channelBalances } from './channels/channel-balances.ts';
import { channelSplicedBy, replaceSplice } from './channels/replace-splice.ts';
import { broadcastBooked } from './closing/broadcast-booked.ts';
import { raiseFee } from './closing/raise-fee.ts';
import { depositMark } from './deposit-notes.ts';
import { onchainBalance } from './overview-api.ts';
import { findWaitingTransaction } from './refs/find-transaction.ts';
import { riskView } from './risk-view.ts';
import { ADDRESS_WARNING, signerMark } from './signer-advice.ts';
import { explainFunds } from './unspendable.ts';

/** The number of blocks within which a withdrawal should confirm if the user names no feerate. */
export const WITHDRAW_TARGET_BLOCKS = 6;

/** Shows the UTXOs and the unconfirmed deposits as they are now. Only their addresses are computed in steps. */
export function* listedUtxos<View>(
  { wallet }: Pick<ApiNode, 'wallet'>,
  which: 'all' | 'available',
  viewOf: (utxo: ListedUtxo) => View | undefined,
): Steps<View[]> {
  const deposits = wallet.listDeposits();
  const views = yield* mapped(wallet.unspent(which), (utxo) => viewOf(wallet.listed(utxo)));
  return [...views, ...(yield* mapped(deposits, viewOf))];
}

/** The API's methods for the on-chain wallet. */
export function walletApi(
  node: ApiNode,
): Pick<
  NodeApi,
  | 'newaddress'
  | 'descriptors'
  | 'balance'
  | 'utxos'
  | 'freezeutxo'
  | 'unfreezeutxo'
  | 'confirmloss'
  | 'withdraw'
  | 'consolidate'
  | 'bumpfee'
> {
  const { chain, clock } = node.options;
  let withdrawals = 0;

  const feerateOf = async (given: number | undefined): Promise<number> => {
    await checkRelayed(chain, given);
    return given ?? chain.feeratePerKw(WITHDRAW_TARGET_BLOCKS);
  };

  const send = (built: FundedTransaction, sendsAll: boolean, label: string | undefined) => {
    node.wallet.recordWithdrawal(built, sendsAll);
    const refusal = node.remoteSigner?.refuseWithdrawal(built.transaction);
    if (refusal !== undefined) {
      node.wallet.abandonTransaction(built.txid);
      throw new RunnelError(refusal.code, refusal.reason);
    }
    if (label !== undefined) node.wallet.history.setLabel(built.txid, label);
    return broadcastBooked(node, built.transaction, () => node.wallet.abandonTransaction(built.txid));
  };

  return {
    newaddress: async ({ type }) => {
      const { address, isReused } = node.wallet.newAddress(type);
      return {
        address,
        ...(isReused && { reused: true }),
        ...(node.remoteSigner && { addressWarning: ADDRESS_WARNING }),
        ...depositMark(node),
      };
    },
    descriptors: async () => ({ descriptors: node.wallet.descriptors() }),
    balance: async ({ risk }) => {
      const channels = channelBalances(node);
      const unspendable = explainFunds(node, 0, channels);
      return {
        onchain: onchainBalance(node),
        channels,
        risk: risk === true ? riskView(node) : { totalSat: node.risk.totalSat() },
        ...(unspendable.length > 0 && { unspendable }),
      };
    },
    utxos: async () => ({
      utxos: await sliced(
        listedUtxos(node, 'all', ({ txid, outputIndex, ...rest }) => ({
          outpoint: outpointText({ txid, outputIndex }),
          ...rest,
        })),
      ),
      ...signerMark(node),
      ...depositMark(node),
    }),
    confirmloss: async () => ({ lostSat: node.unbackedLimit.confirm(), maxUnbackedSat: node.unbackedLimit.sat }),
    freezeutxo: async ({ utxos }) => {
      node.wallet.freeze(utxos.map(parseOutpoint));
      return { frozenSat: node.wallet.frozenSat() };
    },
    unfreezeutxo: async ({ utxos }) => {
      node.wallet.unfreeze(utxos.map(parseOutpoint));
      return { frozenSat: node.wallet.frozenSat() };
    },
    withdraw: async ({ feeratePerKw, label, maxTotalSat, ...terms }) => {
      const feerate = await feerateOf(feeratePerKw);
      const reference = `withdraw-${clock.now()}-${withdrawals++}`;
      const built = buildWithdrawal(node, terms, feerate, reference);
      const { transaction, txid, sentSat, feeSat } = built;
      if (maxTotalSat !== undefined && sentSat + feeSat > maxTotalSat) {
        node.wallet.release(reference);
        const message =
          `amount and fee would be ${formatSat(sentSat + feeSat)}, more than the ` +
          `${formatSat(maxTotalSat)} allowed`;
        throw new ApiError('refused', 'total_exceeded', message, { hint: 'nothing was sent; estimate the fee again' });
      }
      const { amountSat, recipients } = terms;
      const more = await send(built, (amountSat ?? recipients) === undefined, label);
      return {
        txid,
        ...(recipients && { numRecipients: recipients.length }),
        amountSat: sentSat,
        feeSat,
        rawTransaction: transaction.toHex(),
        ...built.left,
        ...more,
      };
    },
    consolidate: async ({ belowSat, feeratePerKw, label }) => {
      const feerate = await feerateOf(feeratePerKw);
      const reference = `withdraw-${clock.now()}-${withdrawals++}`;
      const built = node.wallet.buildMerge({ belowSat, feeratePerKw: feerate, reference });
      const { transaction, txid, numLeft, changeSat: amountSat, feeSat } = built;
      const more = await send(built, false, label);
      const numMerged = transaction.ins.length;
      return { txid, numMerged, numLeft, amountSat, feeSat, rawTransaction: transaction.toHex(), ...more };
    },
    bumpfee: async ({ txid: ref, feeratePerKw, addUtxos }) => {
      const txid = findWaitingTransaction(node, ref);
      const channel = channelSplicedBy(node, txid);
      const bumped = await (channel === undefined
        ? raiseFee(node, txid, feeratePerKw, addUtxos)
        : replaceSplice(node, channel, txid, feeratePerKw));
      if (bumped.kind === 'replacement') node.wallet.history.copyLabel(bumped.bumpedTxid, bumped.txid);
      return bumped;
    },
  };
}
