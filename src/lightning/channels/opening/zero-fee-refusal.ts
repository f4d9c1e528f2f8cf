/**
 * Decides which peers may open a channel with zero-fee commitments. A zero-fee commitment is only relayed together with
 * a CPFP transaction. Without confirmed UTXOs to fund the CPFP transaction, we could not force close, and would depend
 * on the peer's cooperation to close the channel.
 */
import type { NodeId } from '../../../../protocols/units.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import { relaysZeroFee, type RelayOptions } from '../../chain/zero-fee-relay.ts';
import type { LightningOptions } from '../../options.ts';
import type { PeerLog } from '../../peers/peer-log.ts';

type Settings = RelayOptions &
  Pick<LightningOptions, 'refusesZeroFee' | 'zeroConfPeers' | 'splicePeers' | 'contributions'>;

interface Parts {
  /** Returns true if the owner has configured this peer as an LSP, or if we are buying a channel from this peer. */
  readonly isOwnLsp: (nodeId: NodeId) => boolean;
  readonly couldCloseAnother: () => boolean;
  readonly peerLog: PeerLog;
}

/**
 * For each reason to refuse a zero-fee channel: the error text that we send to the peer, and the text that we log for
 * the node's owner.
 */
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

/**
 * If the peer may not open a zero-fee channel now, logs the reason and returns the text for our `error` message.
 * Otherwise returns undefined.
 */
export function zeroFeeRefusal(settings: Settings, parts: Parts, nodeId: NodeId): PeerText | undefined {
  const cause = causeOf(settings, parts, nodeId);
  if (cause === undefined) return undefined;
  const { peer, owner } = REFUSALS[cause];
  parts.peerLog(nodeId)?.warn({ peer: nodeId }, `refused a zero-fee channel: ${owner}`);
  return peerText`${peer}: open a channel with option_anchors`;
}

function causeOf(settings: Settings, parts: Parts, nodeId: NodeId): keyof typeof REFUSALS | undefined {
  if (!relaysZeroFee(settings)) return 'backend';
  if (settings.refusesZeroFee === true) return 'setting';
  return isNamed(settings, nodeId) || parts.isOwnLsp(nodeId) || parts.couldCloseAnother() ? undefined : 'funds';
}

/**
 * Returns true if the owner's settings list this peer. An existing connection or an earlier channel is not enough to
 * trust a peer, since anybody can connect to us or open a channel.
 */
const isNamed = ({ zeroConfPeers = [], splicePeers = [], contributions }: Settings, nodeId: NodeId): boolean =>
  zeroConfPeers.includes(nodeId) || splicePeers.includes(nodeId) || contributions?.amountsSat.has(nodeId) === true;
