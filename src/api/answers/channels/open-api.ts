import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isValidShutdownScript } from '../../../../machines/commitment/closing-transaction.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type NodeId, type Sat } from '../../../../protocols/units.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { addressToScript, bitcoinNetwork } from '../../../bitcoin/wallet/address.ts';
import { checkRelayed } from '../../../bitcoin/wallet/relayed-feerate.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { OpenRequest } from '../../../lightning/channels/opening/channel-opener.ts';
import { commitmentFeerate } from '../../../lightning/fees/feerates.ts';
import type { Input, NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findPayee } from '../refs/find-node.ts';
import { choiceOf } from '../refs/find-utxos.ts';
import { awaitBroadcast } from './await-broadcast.ts';
import { dualFundingView, lacksSignatures } from './dual-funding-views.ts';
import { connectAll, withFundingAdvice } from './open-advice.ts';
import { fundingFeeSat, largestChannel, termsOf } from './open-plan.ts';

/** The number of blocks within which a funding transaction should confirm if the user names no feerate. */
export const FUNDING_TARGET_BLOCKS = 6;

const UNSIGNED =
  "the peer's signatures have not arrived, so this node has not broadcast the funding transaction. The open " +
  'continues when they arrive, so do not repeat this command: `runnel pending` shows the channel';

/** The API's methods that open channels. */
export function openApi(node: ApiNode): Pick<NodeApi, 'open' | 'openmany'> {
  const open = async (requests: readonly OpenRequest[], maxTotalSat?: Sat) => {
    if (requests[0]?.choice !== undefined || maxTotalSat !== undefined) {
      const amountsSat = requests.map(({ amountSat }) => amountSat);
      const totalSat = sumOf(amountsSat) + fundingFeeSat(node, amountsSat, termsOf(requests));
      if (maxTotalSat !== undefined && totalSat > maxTotalSat) {
        const message = `amount and fee would be ${formatSat(totalSat)}, more than the ${formatSat(maxTotalSat)} allowed`;
        throw new ApiError('refused', 'total_exceeded', message, {
          hint: 'nothing was opened; estimate the fee again',
        });
      }
    }
    const opened = await node.opener.open(requests).catch((error: unknown) => {
      throw withFundingAdvice(node, requests, error);
    });
    await awaitBroadcast(node);
    const [fundingTxid = ''] = opened.flatMap(({ data: { funding } }) => (funding ? [displayTxid(funding.txid)] : []));
    return {
      fundingTxid,
      channels: opened.map(({ nodeId, data }) => ({
        nodeId,
        channelId: hexOf(channelIdOf(data)),
        fundingOutpoint: `${fundingTxid}:${data.funding?.outputIndex ?? 0}`,
        ...dualFundingView(data),
      })),
      ...(opened.some(({ data }) => lacksSignatures(data)) && { warning: UNSIGNED }),
    };
  };

  return {
    openmany: async (input) => open(await openRequests(node, input)),
    async open({ nodeId, amountSat, all, maxTotalSat, ...more }) {
      const asked = await openRequests(node, { channels: [{ nodeId, amountSat: amountSat ?? 0n }], ...more });
      const largest = all === true ? largestChannel(node, termsOf(asked), asked[0]?.nodeId) : undefined;
      const { channels, ...common } = await open(
        asked.map((request) => ({ ...request, ...largest })),
        maxTotalSat,
      );
      const [{ nodeId: _, ...channel } = { nodeId, channelId: '', fundingOutpoint: '' }] = channels;
      return { ...channel, ...common, ...(largest && { amountSat: largest.amountSat }) };
    },
  };
}

/** Checks what the owner asks for, connects to the peers, and returns a request for each channel, in their order. */
export async function openRequests(
  node: ApiNode,
  { channels, feeratePerKw, zeroConf, closeTo, utxos, ...common }: Input<'openmany'>,
): Promise<OpenRequest[]> {
  const { chain, opensPrivately = false } = node.options;
  if (common.public === true && common.private === true)
    throw new ApiError('invalid', 'private_and_public', 'a channel is either private or public: choose one');
  const arePrivate = common.private ?? (opensPrivately && common.public !== true);
  const wanted = channels.map((channel) => ({ ...channel, nodeId: findPayee(node, channel.nodeId) }));
  const peers = wanted.map(({ nodeId }) => nodeId);
  const twice = peers.find((nodeId, place) => peers.indexOf(nodeId) !== place);
  if (twice !== undefined)
    throw new ApiError('invalid', 'peer_named_twice', `expected one channel for each peer, got two for ${twice}`);
  await checkRelayed(chain, feeratePerKw);
  await connectAll(node, peers);
  const promise = closeTo === undefined ? {} : { closeTo: promisedScript(node, closeTo, peers) };
  const feerates = {
    fundingFeeratePerKw: feeratePerKw ?? (await chain.feeratePerKw(FUNDING_TARGET_BLOCKS)),
    feeratePerKw: await commitmentFeerate(chain, feeratePerKw),
  };
  return wanted.map(({ nodeId, amountSat, pushMsat = common.pushMsat, private: isPrivate = arePrivate }) => ({
    nodeId,
    amountSat,
    pushMsat: pushMsat ?? 0n,
    announce: !isPrivate,
    isZeroConf: zeroConf === true,
    choice: choiceOf(utxos),
    ...promise,
    ...feerates,
  }));
}

/** Returns the address's script, if a `shutdown` to these peers may name it (BOLT 2, "Closing Initiation: shutdown"). */
function promisedScript({ options, peers }: ApiNode, address: string, nodeIds: readonly NodeId[]): Uint8Array {
  const script = addressToScript(address, bitcoinNetwork(options.chainName));
  if (!isValidShutdownScript(script, { anySegwit: true }))
    throw new ApiError(
      'invalid',
      'invalid_address',
      `expected a segwit address to close to, got the legacy address ${address}`,
    );
  const isRefusedBy = (nodeId: NodeId): boolean =>
    peers.isUp(nodeId) &&
    !isValidShutdownScript(script, { anySegwit: hasFeature(peers.features(nodeId), 'option_shutdown_anysegwit') });
  const refusing = nodeIds.find(isRefusedBy);
  if (refusing === undefined) return script;
  throw new ApiError('refused', 'open_failed', `${refusing} does not offer option_shutdown_anysegwit`, {
    hint: 'close to a segwit version 0 address, such as bc1q…',
  });
}
