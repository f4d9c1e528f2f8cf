import { quiescenceOf } from '../../../../machines/channel/channel.ts';
import { channelIdOf, fundingOf, negotiated } from '../../../../machines/channel/context.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { capacityAfter, feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { MAX_COUNT } from '../../../../machines/interactive/rules.ts';
import { SHARED_INPUT_WEIGHT } from '../../../../machines/interactive/weights.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { addressToScript, bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { dustLimit, feeFor, transactionWeight } from '../../../bitcoin/wallet/coin-selection.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { WalletError, type UtxoChoice, type Wallet } from '../../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { SpliceError } from '../../../lightning/channels/splicing/own-utxos.ts';
import type { SpliceOrder, SpliceOutcome, SplicePlan, Splicer } from '../../../lightning/channels/splicing/splicer.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findLiveChannel } from '../refs/find-channel.ts';
import { choiceOf } from '../refs/find-utxos.ts';
import { FUNDING_TARGET_BLOCKS } from './open-api.ts';
import { FUNDING_SCRIPT } from './open-plan.ts';

/** The API's methods that resize channels. */
export function spliceApi(node: ApiNode): Pick<NodeApi, 'spliceIn' | 'spliceOut'> {
  return {
    async spliceIn({ channel: ref, amountSat, feeratePerKw, maxTotalSat, utxos }) {
      const feerate = await spliceFeerate(node, feeratePerKw);
      const channel = findLiveChannel(node, ref, { preferOpen: true });
      return begin(node, channel, planIn(node, channel, amountSat, feerate, choiceOf(utxos)), maxTotalSat);
    },

    async spliceOut({ channel: ref, amountSat, address, feeratePerKw, maxTotalSat, breakLease }) {
      const feerate = await spliceFeerate(node, feeratePerKw);
      const channel = findLiveChannel(node, ref, { preferOpen: true });
      const lease = breakLease === true ? undefined : node.slots.soldChannels.leaseWarning(channel);
      if (lease !== undefined) {
        throw new ApiError('refused', 'channel_leased', `${lease}, and a splice out would shrink it`, {
          hint: 'wait for the lease to expire, or break it with `--break-lease`',
        });
      }
      const script = scriptOut(node, address);
      const begun = await begin(node, channel, planOut(node, channel, amountSat, script, feerate), maxTotalSat);
      return { ...begun, address: address ?? segwitAddress(script, bitcoinNetwork(node.options.chainName)) };
    },
  };
}

async function begin(
  node: ApiNode,
  channel: LiveChannel,
  { order, amountSat, feeSat }: PlannedSplice,
  maxTotalSat: Sat | undefined,
): Promise<Output<'spliceIn'>> {
  if (maxTotalSat !== undefined && amountSat + feeSat > maxTotalSat) {
    const message = `amount and fee would be ${formatSat(amountSat + feeSat)}, more than the ${formatSat(maxTotalSat)} allowed`;
    throw new ApiError('refused', 'total_exceeded', message, { hint: 'nothing was spliced; estimate the fee again' });
  }
  const { data } = channel;
  const { splice, ...warned } = await spliced(node.splicer, channel, order);
  return {
    channelId: hexOf(channelIdOf(data)),
    txid: displayTxid(splice.funding.txid),
    spentOutpoint: outpointKey(fundingOf(negotiated(data))),
    amountSat,
    feeSat: feeOf(splice.contribution),
    capacitySat: capacityAfter(data, splice),
    ...warned,
  };
}

/** Carries out an order. Neither a warning nor the error `node_stopping` means that the splice is over. */
export async function spliced(
  splicer: Pick<Splicer, 'splice'>,
  channel: LiveChannel,
  order: SpliceOrder,
): Promise<Pick<SpliceOutcome, 'splice'> & { readonly warning?: string }> {
  const name = isDualFundingPending(channel.data) ? 'replacement' : 'splice';
  try {
    const { splice, isBroadcast } = await splicer.splice(channel, order);
    if (isBroadcast) return { splice };
    const warning =
      `the peer's signatures have not arrived: the ${name} continues when the peer reconnects, so do not repeat this ` +
      'command';
    return { splice, warning };
  } catch (error) {
    if (!(error instanceof RunnelError) || error.code !== 'node_stopping') throw error;
    throw new ApiError(
      'unavailable',
      'node_stopping',
      `the node is stopping, and the ${name} may continue after a restart`,
      {
        hint: 'repeat the command only if `runnel channel <channel>` shows that it had no effect',
      },
    );
  }
}

// Turns what the owner asks for into an order for the splicer. A splice and its estimate share these functions.

/** The splicer would take this order now. `amountSat` is what moves, without the fee. */
export interface PlannedSplice extends SplicePlan {
  readonly order: SpliceOrder;
  readonly amountSat: Sat;
}

/** The funding output that a splice spends is one of its inputs. */
const MAX_COINS = MAX_COUNT - 1;

export async function spliceFeerate({ options: { chain } }: ApiNode, given: number | undefined): Promise<number> {
  await checkRelayed(chain, given);
  return given ?? chain.feeratePerKw(FUNDING_TARGET_BLOCKS);
}

/** Plans a splice in, of the whole wallet if no amount is given. Throws the reason if it cannot be made now. */
export function planIn(
  node: ApiNode,
  channel: LiveChannel,
  givenSat: Sat | undefined,
  feeratePerKw: number,
  choice?: UtxoChoice,
): PlannedSplice {
  const leastSat = dustLimit(FUNDING_SCRIPT);
  if (givenSat !== undefined && givenSat < leastSat)
    throw new ApiError(
      'invalid',
      'invalid_amount',
      `expected at least ${formatSat(leastSat)}, got ${formatSat(givenSat)}`,
    );
  const amountSat = givenSat ?? maxOf(mostInSat(node, channel, feeratePerKw, choice), leastSat);
  const order = { kind: 'in', amountSat, feeratePerKw, choice } as const;
  try {
    const plan = node.splicer.preview(channel, order);
    const { length } = plan.contribution.inputs;
    if (length <= MAX_COINS) return { order, amountSat, ...plan };
    throw new WalletError(
      'transaction_too_large',
      `a splice can spend at most ${MAX_COINS} UTXOs, but this amount needs ${length}`,
    );
  } catch (error) {
    // The wallet's own figures are those of a new channel, whose transaction is smaller.
    if (!(error instanceof WalletError) || !['insufficient_funds', 'fee_reserve'].includes(error.code)) throw error;
    const sendableSat = mostInSat(node, channel, feeratePerKw, choice);
    const kept = `the fee reserve of ${formatSat(node.wallet.feeReserve().neededSat)}`;
    const message = `the ${choice ? 'chosen UTXOs' : 'wallet'} can add ${atMost(sendableSat)} now, after the fee and ${kept}`;
    const neededSat =
      amountSat + feeFor(SHARED_INPUT_WEIGHT + transactionWeight(1, [FUNDING_SCRIPT.length]), feeratePerKw);
    throw new WalletError('insufficient_funds', message, { sendableSat, neededSat, ...(choice && { isChosen: true }) });
  }
}

/** Returns what the confirmed or the chosen UTXOs can add to a channel, after the fee and the fee reserve. */
function mostInSat(
  { wallet }: ApiNode,
  { index }: LiveChannel,
  feeratePerKw: number,
  choice: UtxoChoice | undefined,
): Sat {
  try {
    const { transaction, outputIndexes } = wallet.dryRun(() => {
      if (choice === undefined && wallet.reserve.htlcNeedSat(index) > 0n)
        wallet.reserveUtxos(wallet.reserve.keptUtxos(), 'kept for HTLCs');
      return wallet.fundAll(FUNDING_SCRIPT, { feeratePerKw, reference: 'estimate', choice, isInteractive: true });
    });
    const sentSat = transaction.outs[outputIndexes[0] ?? 0]?.value ?? 0n;
    return maxOf(sentSat - feeFor(SHARED_INPUT_WEIGHT, feeratePerKw), 0n);
  } catch (error) {
    if (error instanceof WalletError && ['insufficient_funds', 'fee_reserve'].includes(error.code)) return 0n;
    throw error;
  }
}

/** Returns the script that a splice out pays. Throws `WalletError` `invalid_address`. */
export const scriptOut = (
  { wallet, options }: Pick<ApiNode, 'options'> & { readonly wallet: Pick<Wallet, 'payoutScript'> },
  address: string | undefined,
): Uint8Array =>
  address === undefined ? wallet.payoutScript() : addressToScript(address, bitcoinNetwork(options.chainName));

/** The splicer refuses an amount in these words, after it has found that the channel could be spliced. */
const ABOUT_AMOUNT = /^expected (at least [\d\u202f]+ sat,|this node to keep)/;

/** Plans a splice out, of all that the channel can spare if no amount is given. Throws as `planIn` does. */
export function planOut(
  { splicer }: ApiNode,
  channel: LiveChannel,
  givenSat: Sat | undefined,
  script: Uint8Array,
  feeratePerKw: number,
): PlannedSplice {
  const sendableSat = channel.lifecycle === 'normal' ? splicer.maxSpliceOutSat(channel, script, feeratePerKw) : 0n;
  const amountSat = givenSat ?? sendableSat;
  const order = { kind: 'out', output: { script, amountSat }, isAll: givenSat === undefined, feeratePerKw } as const;
  try {
    return { order, amountSat, ...splicer.preview(channel, order) };
  } catch (error) {
    const isTooMuch = givenSat === undefined || givenSat > sendableSat;
    if (!(error instanceof SpliceError) || !isTooMuch || !ABOUT_AMOUNT.test(error.message)) throw error;
    const most = atMost(givenSat === undefined ? 0n : sendableSat);
    const message =
      `${most} can be spliced out now: our balance must also cover the fee, the channel reserve, and a buffer for ` +
      'the commitment fee if this node opened the channel';
    throw new ApiError('refused', 'splice_refused', message, {
      details: { sendableSat },
      hint: 'splice out less or `all`, or set a lower feerate; only `runnel close` frees the whole balance',
    });
  }
}

const atMost = (amountSat: Sat): string => (amountSat === 0n ? 'nothing' : `at most ${formatSat(amountSat)}`);

/** The API's method that asks for quiescence. */
export function quiescenceApi(node: ApiNode): Pick<NodeApi, 'quiesce'> {
  return {
    quiesce: async ({ channel: ref }) => {
      const channelIndex = await node.dispatcher.inTurn((turn) => {
        const channel = findLiveChannel(node, ref, { preferOpen: true });
        requireQuiescible(channel);
        turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'quiesce' } });
        return channel.index;
      });
      const channel = await outcomeOf(node, channelIndex);
      return {
        channelId: hexOf(channelIdOf(channel.data)),
        initiator: quiescenceOf(channel.value) === 'initiator' ? 'local' : 'remote',
        numHtlcs: channel.htlcs.size,
      };
    },
  };
}

function requireQuiescible({ lifecycle, value, data }: LiveChannel): void {
  const hint = 'see `runnel channels`';
  if (lifecycle !== 'normal')
    throw new ApiError('conflict', 'channel_not_usable', `expected an open channel, but it is ${lifecycle}`, { hint });
  if (value.connection !== 'online')
    throw new ApiError('conflict', 'channel_not_usable', `the channel is ${value.connection}`, {
      hint: 'connect to the peer with `runnel connect`, and try again',
    });
  if (!hasNegotiated(data, 'option_quiesce'))
    throw new ApiError('conflict', 'feature_not_negotiated', 'the peer does not offer option_quiesce');
}

/** Resolves when the channel is quiescent. Rejects if the attempt ends before that, as it does within a minute. */
function outcomeOf({ channels, options }: ApiNode, channelIndex: number): Promise<LiveChannel> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const channel = channels.get(channelIndex);
      const state = channel && quiescenceOf(channel.value);
      if (state === 'requested' || state === 'sent' || state === 'replying') return;
      unsubscribe();
      if (channel !== undefined && state !== undefined) return resolve(channel);
      const message = 'the peer disconnected before the channel was quiescent';
      reject(new ApiError('conflict', 'quiescence_ended', message, { hint: 'the log and `runnel journal` say why' }));
    };
    const unsubscribe = options.events.subscribe(({ type }) => {
      if (type === 'channel') look();
    });
    look();
  });
}
