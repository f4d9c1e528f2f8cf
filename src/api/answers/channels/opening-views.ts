/** Shows what was agreed when a channel was opened: its aliases, its type and the promised addresses. */
import { channelTypeOf } from '../../../../machines/channel/channel-type.ts';
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData, SideParameters } from '../../../../machines/channel/data.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { FEATURES, hasFeature, type FeatureName } from '../../../../protocols/wire/features.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import type { Output } from '../../contract.ts';

type Channel = Output<'channel'>;

export function aliasesView({
  data,
  value,
}: Pick<ChannelSnapshot, 'data' | 'value'>): Pick<Channel, 'localScidAlias' | 'remoteScidAlias' | 'zeroConf'> {
  const { localAlias, remoteAlias, isZeroConf, confirmation } = data;
  const unconfirmed = value.announcement === 'missing' ? 'missing' : 'unconfirmed';
  return {
    ...(localAlias !== undefined && { localScidAlias: formatScid(localAlias) }),
    ...(remoteAlias !== undefined && { remoteScidAlias: formatScid(remoteAlias) }),
    ...(isZeroConf && { zeroConf: confirmation === undefined ? unconfirmed : 'confirmed' }),
  };
}

export function termsView(data: ChannelData, chainName: string): Pick<Channel, 'channelType' | 'closeTo'> {
  const addressOf = (side: SideParameters | undefined): string | undefined =>
    side?.upfrontShutdownScript.length
      ? segwitAddress(side.upfrontShutdownScript, bitcoinNetwork(chainName))
      : undefined;
  const [local, remote] = [addressOf(data.local), addressOf(data.remote)];
  const closeTo = { ...(local !== undefined && { local }), ...(remote !== undefined && { remote }) };
  const channelType = (Object.keys(FEATURES) as FeatureName[]).filter((name) => hasFeature(channelTypeOf(data), name));
  // A backup does not hold the type.
  return { ...(!data.isRecovered && { channelType }), ...(Object.keys(closeTo).length > 0 && { closeTo }) };
}
