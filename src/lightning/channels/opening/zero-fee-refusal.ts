/**
 * Decides who may open a channel with zero-fee commitments. Such a commitment is relayed only with a CPFP transaction, so
 * a node without confirmed UTXOs cannot leave the channel unless the peer agrees.
 */
import type { NodeId } from '../../../../protocols/units.ts';
import { relaysZeroFee, type RelayOptions } from '../../chain/zero-fee-relay.ts';
import type { LightningOptions } from '../../options.ts';
import type { PeerLog } from '../../peers/peer-log.ts';

type Settings = RelayOptions &
  Pick<LightningOptions, 'refusesZeroFee' | 'zeroConfPeers' | 'splicePeers' | 'contributions'>;

interface Parts {
  /** Returns whether the owner has configured this LSP, or the node is buying a channel from it. */
  readonly isOwnLsp: (nodeId: NodeId) => boolean;
  readonly couldCloseAnother: () => boolean;
  readonly peerLog: PeerLog;
}

/** Each refusal has a text for the peer, and one for the owner's log. */
const REFUSALS = {
  backend: {
    peer: 'the accepter does not support the channel_type zero_fee_commitments with its chain backend',
    owner: 'the chain backend cannot relay its commitments; use Bitcoin Core 29 or later to accept such channels',
  },
  setting: {
    peer: 'the accepter refuses the channel_type zero_fee_commitments',
    owner: 'channel.refuse_zero_fee is set; remove it to accept such channels',
  },
  funds: {
    peer: 'the accepter allows no further channel of the channel_type zero_fee_commitments from an unknown peer now',
    owner:
      'the wallet could not pay for its force close; to accept such channels, send funds to an address of `runnel newaddress` and wait for a confirmation',
  },
} as const;

/** Returns the text of the `error` for a peer that may not open a zero-fee channel now, and logs the reason. */
export function zeroFeeRefusal(settings: Settings, parts: Parts, nodeId: NodeId): string | undefined {
  const cause = causeOf(settings, parts, nodeId);
  if (cause === undefined) return undefined;
  const { peer, owner } = REFUSALS[cause];
  parts.peerLog(nodeId)?.warn({ peer: nodeId }, `refused a zero-fee channel: ${owner}`);
  return `${peer}: open a channel with option_anchors`;
}

function causeOf(settings: Settings, parts: Parts, nodeId: NodeId): keyof typeof REFUSALS | undefined {
  if (!relaysZeroFee(settings)) return 'backend';
  if (settings.refusesZeroFee === true) return 'setting';
  return isNamed(settings, nodeId) || parts.isOwnLsp(nodeId) || parts.couldCloseAnother() ? undefined : 'funds';
}

/** Only the settings make a peer known. A connection or an earlier channel does not, since anybody can create those. */
const isNamed = ({ zeroConfPeers = [], splicePeers = [], contributions }: Settings, nodeId: NodeId): boolean =>
  zeroConfPeers.includes(nodeId) || splicePeers.includes(nodeId) || contributions?.amountsSat.has(nodeId) === true;
