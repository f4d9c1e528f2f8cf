import type { ChannelData } from '../../../machines/channel/data.ts';
import { candidateFundingOutputs } from '../../../machines/channel/resolution/found-splices.ts';
import { unexplainedOutputs } from '../../../machines/channel/resolution/unexplained.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { p2wsh, scriptPubkeyOf } from '../../../machines/commitment/scripts.ts';
import { isSharedAnchor } from '../../../machines/onchain/output.ts';
import { returnScript, streamScript } from '../../../machines/stream/script.ts';
import type { StreamTerms } from '../../../machines/stream/terms.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import { memoized } from '../../common/memoized.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { Slots } from '../slots.ts';
import type { Streams } from '../streams/streams.ts';

export interface WatchedScriptsOptions {
  readonly wallet: Pick<Wallet, 'watchedScripts'>;
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly streams: Pick<Streams, 'all'>;
  readonly slots: Pick<Slots, 'outsideCoins'>;
}

/**
 * Creates the `watchedScripts` callback for `Chain.follow`. The callback lists the node's output scripts.
 *
 * A block's compact filter contains the script of every output that the block creates or spends (BIP 158, "Contents").
 * By watching an output's script, we therefore see both the creation and the spend of that output. In the same way, we
 * see our own transactions and any double spends of their inputs.
 *
 * The list stays correct after a reorg, because it is derived from the current state alone and includes the scripts of
 * spent outputs.
 */
export function watchedScripts({
  wallet,
  channels,
  streams,
  slots,
}: WatchedScriptsOptions): () => Uint8Array[] | undefined {
  const ofChannel = memoized(scriptsOfChannel);
  const ofStream = memoized(scriptsOfStream);
  return () =>
    wallet.watchedScripts()?.concat(
      [...channels.all()].flatMap(({ data }) => ofChannel(data)),
      streams.all().flatMap(({ terms }) => ofStream(terms)),
      slots.outsideCoins.watchedScripts(),
    );
}

/**
 * Returns the scripts of all outputs that `BlockWatch` looks for: funding outputs, and the outputs of the channel's
 * close.
 */
function scriptsOfChannel(data: ChannelData): Uint8Array[] {
  const { local, remote, outputs, confirmation, splices = [], formerFundings = [] } = data;
  if (remote === undefined) return [];
  const others = [...(confirmation === undefined ? formerFundings : []), ...splices];
  const keys = [remote.fundingPubkey, ...others.map(({ remoteFundingPubkey }) => remoteFundingPubkey)];
  return [
    ...keys.map((key) => fundingOutput(local.fundingPubkey, key).scriptPubkey),
    ...candidateFundingOutputs(data).map(({ script }) => Uint8Array.from(script)),
    // Leave out the shared anchor. Its script is the same for all channels, and would match nearly every block.
    ...outputs.flatMap((row) =>
      row.outpoint === undefined || isSharedAnchor(row) ? [] : [scriptPubkeyOf(row.witnessScript)],
    ),
    ...unexplainedOutputs(data).map(({ script }) => script),
  ];
}

/**
 * Returns the scripts of a stream channel's funding output, and of the output that returns unspent funds to the payer.
 */
export const scriptsOfStream = (terms: StreamTerms): Uint8Array[] => [
  p2wsh(streamScript(terms)),
  p2wsh(returnScript(terms.refundKey)),
];
