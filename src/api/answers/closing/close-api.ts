import { equals } from 'uint8arrays';
import type { CloseCommand } from '../../../../machines/channel/events.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import {
  isClosingCooperatively,
  isResolvingOnChain,
  isForceable,
  isOpen,
} from '../../../../machines/channel/lifecycle.ts';
import { isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { hasViableSplice } from '../../../../machines/channel/splice/double-spends.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { addressToScript, bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { checkFeerate } from '../../../bitcoin/wallet/spender.ts';
import { alarmAdvice } from '../../../common/alarms/alarm-advice.ts';
import { perVbyte } from '../../../common/feerates.ts';
import { coldClosingScript } from '../../../lightning/chain/cold-payouts.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { SIGNING_MINUTES } from '../../../lightning/channels/splicing/splicer.ts';
import { closingFeerate } from '../../../lightning/fees/feerates.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { awaitBroadcast } from '../channels/await-broadcast.ts';
import { summaryOf } from '../channels/channel-views.ts';
import { shownLive } from '../channels/shown-channel.ts';
import { forceCloseWarning } from '../reserve-warnings.ts';
import { canReplaceClose } from './can-replace-close.ts';
import { forcedCost, ownCommitment, pendingOf } from './pending-api.ts';
import { raiseFee } from './raise-fee.ts';

type CloseOptions = Omit<Parameters<NodeApi['close']>[0], 'channel'>;

/** Closes a channel together with its peer, or by force with our commitment. */
export function closeChannel(node: ApiNode, channel: LiveChannel, options: CloseOptions): Promise<Output<'close'>> {
  const fault = node.channels.faultOf(channel.index);
  if (fault !== undefined && (fault.isHalted || options.force !== true)) {
    throw new ApiError('unavailable', 'channel_frozen', 'the channel is frozen after a fault in this node', {
      hint: 'restart the node, and report the bug',
    });
  }
  const lease = options.breakLease === true ? undefined : node.slots.soldChannels.leaseWarning(channel);
  if (lease !== undefined) {
    throw new ApiError('refused', 'channel_leased', lease, {
      hint: 'wait for the lease to expire, or break it with `--break-lease`',
    });
  }
  if (options.force === true && node.unverifiedChannels.stateOf(channel) === 'suspect') {
    const message =
      'the stored state of this channel may be stale, and broadcasting a revoked commitment would lose all of its ' +
      'funds';
    throw new ApiError('refused', 'state_unconfirmed', message, { hint: alarmAdvice.state_unconfirmed });
  }
  if (options.force === true) return forceClose(node, channel);
  const { address, feeratePerKw } = options;
  if (address !== undefined) checkPromise(node, channel, address);
  // A mistyped feerate could give the whole balance to miners. Neither the peer nor bitcoind checks that it is too
  // high.
  if (feeratePerKw !== undefined) checkFeerate(feeratePerKw);
  const txid = feeratePerKw === undefined || address !== undefined ? undefined : waitingTxid(node, channel);
  return txid === undefined ? closeTogether(node, channel, options) : payMore(node, channel, txid, feeratePerKw);
}

/** Throws if the address is not our upfront shutdown script (BOLT 2, "Closing Initiation: shutdown"). */
function checkPromise({ options }: ApiNode, { data }: LiveChannel, address: string): void {
  const network = bitcoinNetwork(options.chainName);
  const promised = data.local.upfrontShutdownScript;
  if (promised.length === 0 || equals(promised, addressToScript(address, network))) return;
  throw new ApiError(
    'refused',
    'close_address_promised',
    `the channel was opened with --close-to ${segwitAddress(promised, network)}, so the peer refuses any other address`,
    { hint: 'close without an address; `--force` pays to the wallet of this node, after a delay' },
  );
}

/** The closing transaction, if it is unconfirmed. */
export function waitingTxid(node: ApiNode, channel: LiveChannel): DisplayTxid | undefined {
  if (!isResolvingOnChain(channel.lifecycle)) return undefined;
  const { closing } = pendingOf(node, shownLive(node, channel)).view;
  return closing?.confirmations === 0 ? closing.txid : undefined;
}

/** Raises the fee of the transaction that ends the channel. Nothing else of it can change. */
async function payMore(
  node: ApiNode,
  channel: LiveChannel,
  closingTxid: DisplayTxid,
  feeratePerKw: number | undefined,
): Promise<Output<'close'>> {
  const { txid, kind, feeSat } = await raiseFee(node, closingTxid, feeratePerKw);
  const isReplaced = waitingTxid(node, channel) === txid;
  return {
    ...summaryOf(node, shownLive(node, channel)),
    closingTxid: isReplaced ? txid : closingTxid,
    raisedBy: { txid, kind, feeSat },
  };
}

async function closeTogether(
  node: ApiNode,
  channel: LiveChannel,
  { address, feeratePerKw }: CloseOptions,
): Promise<Output<'close'>> {
  const { chain, chainName } = node.options;
  await checkRelayed(chain, feeratePerKw);
  const { lifecycle } = channel;
  const isBegun = isClosingCooperatively(lifecycle);
  if (isBegun && feeratePerKw !== undefined && address === undefined) return changeFee(node, channel, feeratePerKw);
  if (!isOpen(lifecycle)) throw refusal(node, channel, false);
  // The close would wait for ever, and take no payments meanwhile (BOLT 2, "Closing Initiation: shutdown").
  if (channel.data.splices !== undefined && !hasViableSplice(channel.data)) {
    const message = 'a cooperative close has to wait for the pending splice, which can never confirm';
    throw new ApiError('conflict', 'splice_cannot_confirm', message, {
      hint: "ask the peer's operator to replace the splice by RBF, or close with `--force`",
    });
  }
  if (isDualFundingPending(channel.data)) {
    throw new ApiError(
      'conflict',
      'channel_not_usable',
      'a dual-funded channel cannot be closed cooperatively until it is open',
      {
        hint:
          'wait for its confirmations, or abandon it with `--force`, which reclaims our inputs if the funding ' +
          'transaction is unconfirmed',
      },
    );
  }
  const scriptpubkey =
    address === undefined ? coldClosingScript(node, channel) : addressToScript(address, bitcoinNetwork(chainName));
  const feerate = feeratePerKw ?? (await closingFeerate(chain, channel.data));
  await askToClose(node, channel, { scriptpubkey, feeratePerKw: feerate, isChosen: feeratePerKw !== undefined });
  const own = channel.value.connection === 'offline' ? ownCommitment(channel) : undefined;
  return { ...summaryOf(node, shownLive(node, channel)), ...(own && { ifForced: forcedCost(node, channel, own) }) };
}

/**
 * Offers the peer a higher fee. The opener pays the fee and may raise its offer until both agree: BOLT 2, "Legacy
 * Closing Negotiation: closing_signed". With `option_simple_close` either side may offer a fee of its own.
 */
async function changeFee(node: ApiNode, channel: LiveChannel, feeratePerKw: number): Promise<Output<'close'>> {
  if (!channel.data.isOpener && !hasNegotiated(channel.data, 'option_simple_close')) {
    throw new ApiError(
      'conflict',
      'closing_fee_of_peer',
      'the peer opened the channel, so the peer proposes and pays the fee of the cooperative close',
      {
        hint: 'wait, or force close with `runnel close --force`',
      },
    );
  }
  await askToClose(node, channel, { scriptpubkey: undefined, feeratePerKw, isChosen: true });
  const { feeratePerKw: offered } = channel.data.closing;
  if (offered !== feeratePerKw) {
    throw new ApiError(
      'conflict',
      'closing_fee_offered',
      `the peer was offered ${perVbyte(offered)}, and may accept at any moment: expected a higher feerate, got ` +
        `${perVbyte(feeratePerKw)}`,
    );
  }
  return summaryOf(node, shownLive(node, channel));
}

const askToClose = (
  node: ApiNode,
  { index: channelIndex }: LiveChannel,
  command: Omit<CloseCommand, 'type'>,
): Promise<void> =>
  node.dispatcher.inTurn((turn) =>
    turn.dispatch({ to: 'channel', channelIndex, event: { type: 'close', ...command } }),
  );

/** Broadcasts our latest commitment: BOLT 5, "Failing a Channel". */
async function forceClose(node: ApiNode, channel: LiveChannel): Promise<Output<'close'>> {
  // Without the peer, only a tower can show that the disk is an old copy. The turn lets the channel hear of that.
  if (channel.value.connection !== 'online') {
    await node.towers.compare();
    await node.dispatcher.inTurn(() => {});
  }
  const { lifecycle } = channel;
  const own = ownCommitment(channel);
  // A channel that has failed while it was unverified has not broadcast its commitment yet.
  const wasWithheld =
    own !== undefined && node.unverifiedChannels.end('ownerCloses', [channel]).length > 0 && lifecycle === 'failed';
  if ((!isForceable(lifecycle) && !wasWithheld && !canReplaceClose(node, channel)) || own === undefined)
    throw refusal(node, channel, true);
  await node.dispatcher.inTurn((turn) => {
    turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'forceClose' } });
  });
  // An update may have completed in the same turn, and the newest commitment is the one that was broadcast.
  const latest = ownCommitment(channel) ?? own;
  const result = {
    ...summaryOf(node, shownLive(node, channel)),
    closingTxid: displayTxid(latest.txid),
    ...forceCloseWarning(node, channel),
  };
  await awaitBroadcast(node);
  return result;
}

/** Says how to get a closing transaction into a block, if it is withheld or its fee is too low. */
function moreFor(node: ApiNode, channel: LiveChannel, txid: DisplayTxid): string {
  if (channel.lifecycle === 'failed' && node.unverifiedChannels.stateOf(channel) !== 'trusted')
    return alarmAdvice.state_unconfirmed;
  return canReplaceClose(node, channel)
    ? '`--force` replaces it with our commitment transaction, which can be fee-bumped'
    : `\`runnel bumpfee ${txid}\` raises its fee`;
}

/** Says why a channel in its present state cannot be closed like this, and what to do. */
function refusal(node: ApiNode, channel: LiveChannel, isForced: boolean): ApiError {
  const { closing, text } = pendingOf(node, shownLive(node, channel)).view;
  const see = 'see `runnel pending`';
  switch (channel.lifecycle) {
    case 'opening':
      return new ApiError(
        'conflict',
        'channel_opening',
        'the channel is still being opened, so it cannot be closed yet',
        {
          hint: 'the open times out if the peer does not continue; `runnel disconnect` aborts it now',
        },
      );
    // Only a dual funding is stored before this node has a commitment.
    case 'confirming':
      return new ApiError('conflict', 'channel_opening', 'the peer has not signed yet, so there is nothing to close', {
        hint:
          'the node aborts the open and releases our UTXOs if the peer does not sign ' +
          `within ${SIGNING_MINUTES} minutes`,
      });
    case 'fallenBehind':
      return new ApiError('refused', 'channel_fallen_behind', `this node cannot close the channel: ${text}`, {
        hint:
          'keep the node running and connected to the peer; if we broadcast a revoked commitment, the peer could ' +
          'claim all funds',
      });
    case 'failed':
    case 'closing': {
      const details = closing && { kind: closing.kind, txid: closing.txid, confirmations: closing.confirmations };
      const by = closing?.txid === undefined ? '' : ` (${closing.txid})`;
      const message = `the channel cannot be closed again: ${text}${by}`;
      const hint =
        closing?.txid === undefined || closing.confirmations > 0
          ? see
          : `${moreFor(node, channel, closing.txid)}; ${see}`;
      return new ApiError('conflict', 'channel_closing', message, { details, hint });
    }
    case 'shuttingDown':
    case 'negotiatingClose':
    case 'signingClose':
      return new ApiError('conflict', 'channel_closing', `the channel cannot be closed again: ${text}`, {
        hint: isForced
          ? see
          : `${see}; \`--feerate\` proposes a new fee if this node pays it, and \`--force\` force closes the channel`,
      });
    default:
      return new ApiError('conflict', 'channel_not_open', `expected an open channel, this one is ${channel.lifecycle}`);
  }
}
