import { hasNegotiated } from '../../../machines/channel/features.ts';
import { termsAt } from '../../../machines/channel/simple-close/closes.ts';
import { closingFee } from '../../../machines/commitment/closing-transaction.ts';
import { SHARED_INPUT_WEIGHT } from '../../../machines/interactive/weights.ts';
import { minOf, toSatFloor, type DisplayTxid } from '../../../protocols/units.ts';
import { feeFor } from '../../bitcoin/wallet/coin-selection.ts';
import { checkRelayed } from '../../bitcoin/wallet/relayed-feerate.ts';
import { checkFeerate } from '../../bitcoin/wallet/spender.ts';
import { DOUBT_WARNINGS } from '../../common/doubt-warnings.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { closingFeerate } from '../../lightning/fees/feerates.ts';
import type { Input, NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { buildWithdrawal, type WithdrawalTerms } from './build-withdrawal.ts';
import { checkDepositAwaited } from './channels/open-advice.ts';
import { FUNDING_TARGET_BLOCKS } from './channels/open-api.ts';
import { FUNDING_SCRIPT, largestChannel, mayBeInteractive } from './channels/open-plan.ts';
import { channelSplicedBy, estimateReplacement } from './channels/replace-splice.ts';
import { planIn, planOut, scriptOut, spliceFeerate } from './channels/splice-api.ts';
import { planDepositBump } from './closing/bump-deposit.ts';
import { waitingTxid } from './closing/close-api.ts';
import { forcedCost, ownCommitment } from './closing/pending-api.ts';
import { BUMP_TARGET_BLOCKS } from './closing/raise-fee.ts';
import { replacementOf } from './closing/replace-close.ts';
import { findLiveChannel } from './refs/find-channel.ts';
import { findWaitingTransaction } from './refs/find-transaction.ts';
import { choiceOf } from './refs/find-utxos.ts';
import { forceCloseWarning, spendingWarning } from './reserve-warnings.ts';
import { WITHDRAW_TARGET_BLOCKS } from './wallet-api.ts';

type Estimate = Output<'estimatefee'>;

const REFERENCE = 'estimate';

/** The API's method that says what a transaction would cost. Nothing of what it tries is kept. */
export function feeEstimatesApi(node: ApiNode): Pick<NodeApi, 'estimatefee' | 'estimatewithdrawal'> {
  const { wallet, sweeper, options } = node;
  const { chain } = options;

  /** Tries a transaction. The warning is left to the action itself unless HTLCs are at stake, which is worth a question. */
  const rehearsed = (work: () => Estimate): Estimate => {
    const before = wallet.feeReserve();
    return wallet.dryRun(() => ({
      ...work(),
      ...(node.reserve.inFlightSat() > 0n && spendingWarning(node, before)),
    }));
  };

  const withdrawal = async ({
    feeratePerKw,
    ...terms
  }: WithdrawalTerms & Pick<Input<'withdraw'>, 'feeratePerKw'>): Promise<Estimate> => {
    const feerate = feeratePerKw ?? (await chain.feeratePerKw(WITHDRAW_TARGET_BLOCKS));
    return rehearsed(() => {
      const { feeSat, sentSat, left } = buildWithdrawal(node, terms, feerate, REFERENCE);
      return { feeSat, amountSat: sentSat, ...left, ...(feeratePerKw === undefined && { feeratePerKw: feerate }) };
    });
  };

  const merge = async ({ belowSat, feeratePerKw }: Input<'estimatefee'>): Promise<Estimate> => {
    const feerate = feeratePerKw ?? (await chain.feeratePerKw(WITHDRAW_TARGET_BLOCKS));
    const { feeSat, changeSat } = wallet.dryRun(() =>
      wallet.buildMerge({ belowSat, feeratePerKw: feerate, reference: REFERENCE }),
    );
    return { feeSat, amountSat: changeSat };
  };

  const opening = async ({
    amountSat: givenSat,
    utxos,
    numChannels = 1,
    feeratePerKw,
  }: Input<'estimatefee'>): Promise<Estimate> => {
    const feerate = feeratePerKw ?? (await chain.feeratePerKw(FUNDING_TARGET_BLOCKS));
    const terms = { feeratePerKw: feerate, needsChange: false, choice: choiceOf(utxos) };
    if (terms.choice === undefined) checkDepositAwaited(node, givenSat, numChannels, feerate);
    const { amountSat, choice } =
      givenSat === undefined ? largestChannel(node, terms) : { amountSat: givenSat, ...terms };
    const share = amountSat / BigInt(numChannels);
    const outputs = Array.from({ length: numChannels }, () => ({ script: FUNDING_SCRIPT, amountSat: share }));
    return rehearsed(() => {
      const isInteractive = mayBeInteractive(node, numChannels);
      const fund = () =>
        wallet.fundTransaction({ outputs, feeratePerKw: feerate, reference: REFERENCE, choice, isInteractive });
      const { feeSat } = choice === undefined ? fund() : node.reserve.withNewChannels(numChannels, fund);
      return { feeSat, amountSat, ...(feeratePerKw === undefined && { feeratePerKw: feerate }) };
    });
  };

  const splice = async (input: Input<'estimatefee'>): Promise<Estimate> => {
    const feerate = await spliceFeerate(node, input.feeratePerKw);
    const chosen = input.feeratePerKw === undefined && { feeratePerKw: feerate };
    const channel = findLiveChannel(node, input.channel ?? '', { preferOpen: true });
    if (input.action === 'spliceIn') {
      const choice = choiceOf(input.utxos);
      const { feeSat, amountSat } = planIn(node, channel, input.amountSat, feerate, choice);
      // The wallet chooses the same UTXOs as for a channel that takes as much from it.
      return rehearsed(() => {
        const outputs = [{ script: FUNDING_SCRIPT, amountSat: amountSat + feeFor(SHARED_INPUT_WEIGHT, feerate) }];
        wallet.fundTransaction({ outputs, feeratePerKw: feerate, reference: REFERENCE, choice, isInteractive: true });
        return { feeSat, amountSat, ...chosen };
      });
    }
    const script = wallet.dryRun(() => scriptOut(node, input.address));
    const { feeSat, amountSat } = planOut(node, channel, input.amountSat, script, feerate);
    const leaseWarning = node.slots.soldChannels.leaseWarning(channel);
    return { feeSat, amountSat, ...chosen, ...(leaseWarning !== undefined && { leaseWarning }) };
  };

  const raise = async (txid: DisplayTxid, feeratePerKw: number | undefined, addUtxos?: boolean): Promise<Estimate> => {
    const feerate = feeratePerKw ?? (await chain.feeratePerKw(BUMP_TARGET_BLOCKS));
    checkFeerate(feerate);
    const spliced = channelSplicedBy(node, txid);
    if (spliced !== undefined) {
      const estimate = estimateReplacement(node, spliced, txid, feerate);
      return { ...estimate, ...(feeratePerKw === undefined && { feeratePerKw: feerate }) };
    }
    const ofDeposit = await planDepositBump(node, txid, feerate);
    if (ofDeposit !== undefined) return { feeSat: ofDeposit.feeSat, amountSat: ofDeposit.output.amountSat };
    const sweep = await sweeper.estimateRaise(txid, feerate);
    if (sweep !== undefined) {
      return rehearsed(() => {
        wallet.recordTransaction(sweep.transaction);
        return { feeSat: sweep.feeSat, amountSat: sweep.amountSat };
      });
    }
    const amountSat = wallet.reports.amountOf(txid);
    const replacement = replacementOf(node, txid, feerate);
    if (replacement !== undefined)
      return { feeSat: replacement.terms.feeSatoshis, amountSat: toSatFloor(replacement.channel.data.toLocalMsat) };
    return rehearsed(() => ({ feeSat: wallet.bumpTransaction(txid, feerate, undefined, addUtxos).feeSat, amountSat }));
  };

  const close = async (channel: LiveChannel, { force, feeratePerKw }: Input<'estimatefee'>): Promise<Estimate> => {
    if (feeratePerKw !== undefined) checkFeerate(feeratePerKw);
    const waiting = feeratePerKw === undefined ? undefined : waitingTxid(node, channel);
    if (waiting !== undefined) return raise(waiting, feeratePerKw);
    const { data } = channel;
    const amountSat = toSatFloor(data.toLocalMsat);
    const own = force === true ? ownCommitment(channel) : undefined;
    if (own !== undefined) {
      const doubt = node.unverifiedChannels.stateOf(channel) === 'unconfirmed' && {
        doubtWarning: DOUBT_WARNINGS.unconfirmed,
      };
      return {
        feeSat: forcedCost(node, channel, own).feeSat,
        amountSat,
        ...doubt,
        ...forceCloseWarning(node, channel),
      };
    }
    const feerate = feeratePerKw ?? (await closingFeerate(chain, data));
    if (hasNegotiated(data, 'option_simple_close'))
      return { feeSat: termsAt(data, 'local', feerate)?.feeSatoshis ?? 0n, amountSat };
    // The opener alone pays for the mutual close: BOLT 2, "Legacy Closing Negotiation: closing_signed".
    if (!data.isOpener) return { feeSat: 0n, amountSat };
    const { localShutdownScript: script, toRemoteMsat, local } = data;
    const isPeerPaid = toSatFloor(toRemoteMsat) >= local.dustLimitSatoshis;
    const scripts = [script, ...(isPeerPaid ? [data.remoteShutdownScript ?? script] : [])];
    return { feeSat: minOf(closingFee(feerate, scripts), amountSat), amountSat };
  };

  return {
    async estimatewithdrawal(input) {
      await checkRelayed(chain, input.feeratePerKw);
      return withdrawal(input);
    },
    async estimatefee(input) {
      await checkRelayed(chain, input.feeratePerKw);
      switch (input.action) {
        case 'withdraw':
          return withdrawal(input);
        case 'consolidate':
          return merge(input);
        case 'open':
          return opening(input);
        case 'spliceIn':
        case 'spliceOut':
          return splice(input);
        case 'close': {
          const channel = findLiveChannel(node, input.channel ?? '');
          const leaseWarning = node.slots.soldChannels.leaseWarning(channel);
          return { ...(await close(channel, input)), ...(leaseWarning !== undefined && { leaseWarning }) };
        }
        case 'bumpfee':
          return raise(findWaitingTransaction(node, input.txid ?? ''), input.feeratePerKw, input.addUtxos);
      }
    },
  };
}
