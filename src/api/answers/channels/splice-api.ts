import { channelIdOf, fundingOf, negotiated } from '../../../../machines/channel/context.ts';
import { capacityAfter, feeOf } from '../../../../machines/channel/splice/fundings.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { SpliceOrder, SpliceOutcome, Splicer } from '../../../lightning/channels/splicing/splicer.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findLiveChannel } from '../refs/find-channel.ts';
import { planIn, planOut, scriptOut, spliceFeerate, type PlannedSplice } from './splice-orders.ts';

/** The API's methods that resize channels. */
export function spliceApi(node: ApiNode): Pick<NodeApi, 'spliceIn' | 'spliceOut'> {
  return {
    async spliceIn({ channel: ref, amountSat, feeratePerKw, maxTotalSat }) {
      const feerate = await spliceFeerate(node, feeratePerKw);
      const channel = findLiveChannel(node, ref);
      return begin(node, channel, planIn(node, channel, amountSat, feerate), maxTotalSat);
    },

    async spliceOut({ channel: ref, amountSat, address, feeratePerKw, maxTotalSat, breakLease }) {
      const feerate = await spliceFeerate(node, feeratePerKw);
      const channel = findLiveChannel(node, ref);
      const lease = breakLease === true ? undefined : node.slots.soldChannels.leaseWarning(channel);
      if (lease !== undefined) {
        throw new ApiError('refused', 'channel_leased', `${lease}, and a splice out would shrink it`, {
          hint: 'wait for the end of the lease, or break your promise with `--break-lease`',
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
    const message = `amount and fee would be ${amountSat + feeSat} sat, more than the ${maxTotalSat} sat allowed`;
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
  try {
    const { splice, isBroadcast } = await splicer.splice(channel, order);
    if (isBroadcast) return { splice };
    const warning = "the peer's signatures have not come: the splice goes on when it is back, so do not repeat this";
    return { splice, warning };
  } catch (error) {
    if (!(error instanceof RunnelError) || error.code !== 'node_stopping') throw error;
    throw new ApiError(
      'unavailable',
      'node_stopping',
      'the node is stopping, and the splice may go on after its start',
      {
        hint: 'do not repeat the command before `runnel channel <channel>` shows that it was not done',
      },
    );
  }
}
