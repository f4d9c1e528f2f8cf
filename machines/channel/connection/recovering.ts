import { newChannelData } from '../channel.ts';
import type { ChannelData, ChannelFailure, Funding, SideParameters } from '../data.ts';
import { signedOpenings } from '../dual-funding/funding-views.ts';
import { channelIdOfBasepoints, channelIdOfFunding } from '../opening/channel-id.ts';
import { formatOf, variedType } from '../opening/channel-type.ts';
import type { ChannelPolicy } from '../policy.ts';
import { isDualFundingPending } from '../splice/attempts.ts';
import { onFirstFunding } from '../splice/funding-views.ts';

/**
 * The static backup of a funded channel. The backup contains no secrets, and payments do not change it. With the backup
 * and the seed, we can find any of the peer's commitments on chain and sweep our funds from the `to_remote` output.
 *
 * If `seeksFunding` is set, the funding transaction is not final. The backup's outpoint and amounts then describe one
 * RBF attempt, but a different attempt may confirm.
 */
export interface StaticChannel extends Pick<
  ChannelData,
  | 'channelIndex'
  | 'isOpener'
  | 'openedAtHeight'
  | 'remoteNodeId'
  | 'announce'
  | 'channelType'
  | 'dualFunding'
  | 'seeksFunding'
  | 'fundingSatoshis'
  | 'shortChannelId'
  | 'local'
  | 'localShutdownScript'
> {
  readonly funding: Funding;
  readonly remote: SideParameters;
}

/** Returns whether the channel needs a static backup, which is the case once we have agreed to a funding outpoint. */
export const isStatic = (data: ChannelData): boolean =>
  isDualFundingPending(data) ? signedOpenings(data).length > 0 : data.funding !== undefined;

/** A restored channel carries no HTLCs, and earlier versions would reject a backup with this field. */
const backedUp = ({ maxHtlcOutputs: _unused, ...side }: SideParameters): SideParameters => side;

/**
 * Returns the channel's static backup, or undefined if the channel does not need a backup yet (see `isStatic`). The
 * backup describes the original funding output, so splices do not change the backup.
 */
export function staticChannelOf(channel: ChannelData): StaticChannel | undefined {
  const data = onFirstFunding(channel);
  const { funding, remote } = data;
  if (funding === undefined || remote === undefined || !isStatic(data)) return undefined;
  return {
    channelIndex: data.channelIndex,
    isOpener: data.isOpener,
    openedAtHeight: data.openedAtHeight,
    remoteNodeId: data.remoteNodeId,
    announce: data.announce,
    // We back up only the commitment format (anchors or zero-fee), because restoring the channel does not need the rest
    // of the channel type. As a result, the backup of an anchor channel has no `channelType` field. Earlier versions of
    // Runnel do not know that field, and would reject a backup that contained it.
    ...variedType([], formatOf(data)),
    ...(data.dualFunding && { dualFunding: data.dualFunding }),
    ...((isDualFundingPending(data) || data.seeksFunding === true) && { seeksFunding: true }),
    fundingSatoshis: data.fundingSatoshis,
    shortChannelId: data.shortChannelId,
    local: backedUp(data.local),
    localShutdownScript: data.localShutdownScript,
    funding,
    remote: backedUp(remote),
  };
}

export const staticChannelId = ({
  dualFunding,
  funding,
  local,
  remote,
}: Pick<StaticChannel, 'dualFunding' | 'funding' | 'local' | 'remote'>): Uint8Array =>
  dualFunding === undefined
    ? channelIdOfFunding(funding.txid, funding.outputIndex)
    : channelIdOfBasepoints(local.revocationBasepoint, remote.revocationBasepoint);

/** This error asks the peer to fail the channel (BOLT 2, "Message Retransmission"). */
const recovered: ChannelFailure = {
  code: 'data_lost',
  reason: 'this node has lost the state of the channel, and asks for it to be closed with your latest commitment',
  by: 'local',
};

/**
 * Rebuilds a channel's data from a static backup. The caller must send `recover` as the channel's first event. The
 * backup contains no balances or commitments, so we cannot force close the rebuilt channel.
 */
export function recoveredChannelData(
  { local, remote, funding, shortChannelId, localShutdownScript, ...channel }: StaticChannel,
  node: { readonly localNodeId: Uint8Array; readonly chainHash: Uint8Array; readonly policy: ChannelPolicy },
): ChannelData {
  const channelId = staticChannelId({ ...channel, funding, local, remote });
  const fresh = newChannelData({
    ...channel,
    ...node,
    temporaryChannelId: channelId,
    feeratePerKw: 0,
    openingFeeratePerKw: 0,
    publicKeys: local,
    shutdownScript: localShutdownScript,
  });
  return { ...fresh, isRecovered: true, channelId, local, remote, funding, shortChannelId, failure: recovered };
}
