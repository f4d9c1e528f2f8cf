/** Signs the commitment that a cheater keeps. */
import type { Transaction } from 'bitcoinjs-lib';
import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import type { Database } from '../../../common/storage/database.ts';
import { ChannelStore, mustLoad } from '../../../lightning/channels/channel-store.ts';
import { signedCommitment } from '../../../lightning/channels/channel-wire.ts';
import { LiveChannel } from '../../../lightning/channels/live-channel.ts';

export interface KeptCommitment {
  readonly funding: Outpoint;
  readonly number: number;
  /** It has both signatures. */
  readonly transaction: Transaction;
}

export function signLatestCommitment(database: Database, signer: Signer, channelId: string): KeptCommitment {
  const store = new ChannelStore(database);
  const snapshot = store
    .indexes('live')
    .map((index) => mustLoad(store, index))
    .find(({ data }) => data.channelId !== undefined && hexOf(data.channelId) === channelId);
  const { channelIndex = 0, funding, localSignatures } = snapshot?.data ?? {};
  if (snapshot === undefined || funding === undefined || localSignatures === undefined)
    throw new RunnelError('cheat_failed', `the cheater has no signed commitment of channel ${channelId}`);
  const keys = { node: signer.node, channel: signer.channel(channelIndex), onchain: signer.onchain };
  const { data, htlcs } = LiveChannel.restore(snapshot, keys, defaultPolicy, store.headToContinue(channelIndex));
  const pointOf = (number: number): Uint8Array => keys.channel.perCommitmentPoint(number);
  const request = localCommitment(negotiated(data), htlcs, pointOf, 'latest');
  const transaction = signedCommitment(request, localSignatures.signature, keys, request.commitmentNumber);
  return { funding, number: request.commitmentNumber, transaction };
}
