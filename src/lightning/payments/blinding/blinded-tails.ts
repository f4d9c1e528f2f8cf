/** Prepares an invoice's blinded paths for the router (BOLT 4, "Route Blinding"). */
import { hexOf } from '../../../../protocols/hex.ts';
import type { BlindedPayInfo, PayablePath } from '../../../../protocols/onion/blinded-path.ts';
import { unblind } from '../../../../protocols/onion/blinding.ts';
import type { PaymentRelay } from '../../../../protocols/onion/recipient-data.ts';
import { MAX_MSAT, maxOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { featureBits } from '../../../../protocols/wire/features.ts';
import type { NodeSigner } from '../../../bitcoin/keys/signer-api.ts';
import { onionBytesOf } from '../../routing/blinded/blinded-payloads.ts';
import type { BlindedTail } from '../../routing/blinded/blinded-tail.ts';
import type { EdgePolicy } from '../../routing/graph/channel.ts';
import { PAYLOADS_BYTES } from '../../routing/hop-payloads.ts';
import type { Router } from '../../routing/router.ts';
import { PaymentError } from '../errors.ts';
import type { ChannelDirectory } from '../switch/directory.ts';

/** Used to look up a path's introduction node, and to decrypt the first hop if we are that node. */
export interface PathReader {
  readonly nodeId: NodeId;
  readonly signer: Pick<NodeSigner, 'ecdh'>;
  readonly directory: Pick<ChannelDirectory, 'hasRouteBlinding'> & {
    byShortChannelId(shortChannelId: bigint): { readonly peer: NodeId } | undefined;
  };
  readonly router: Pick<Router, 'nodeAt'>;
}

/**
 * We use only the first `MAX_BLINDED_PATHS` paths of an invoice, to limit the work that a malicious invoice can cause.
 * We lose little by ignoring the rest, because payees list their best paths first.
 */
export const MAX_BLINDED_PATHS = 20;

/** The reasons why a path is unusable. Each is printed after "path N". */
const FAULTS = {
  feature: 'requires a feature that Runnel lacks',
  channel: 'begins at a channel that this node does not know',
  own: 'ends at this node',
  unreadable: 'begins at this node with data that it cannot use',
  gone: 'leads over a channel that this node does not have',
  size: 'is too long for an onion',
} as const;

type Fault = keyof typeof FAULTS;
type Entry = Omit<BlindedTail, 'index' | 'onionBytes'>;

/**
 * Returns the blinded paths that are usable for a payment of `totalMsat`. Throws `PaymentError` if no path is usable.
 */
export function blindedTails(paths: readonly PayablePath[], totalMsat: Msat, reader: PathReader): BlindedTail[] {
  const read = paths.slice(0, MAX_BLINDED_PATHS).map((path, index): BlindedTail | Fault => {
    const entry = entryOf(path, reader);
    if (typeof entry === 'string') return entry;
    const onionBytes = onionBytesOf(entry, totalMsat);
    return onionBytes > PAYLOADS_BYTES ? 'size' : { index, onionBytes, ...entry };
  });
  const faults = read.filter((each) => typeof each === 'string');
  if (faults.includes('own')) throw ownInvoice();
  if (faults.length < read.length) return read.filter((each) => typeof each !== 'string');
  const why = faults.map((fault, index) => `path ${index + 1} ${FAULTS[fault]}`).join(', ');
  throw new PaymentError('paths_unusable', `no blinded path of the invoice can be used: ${why}`);
}

export const ownInvoice = (): PaymentError =>
  new PaymentError('payee_is_self', "expected another node's invoice, got one whose blinded paths end at this node");

function entryOf({ path: { firstNode, firstPathKey, hops }, payInfo }: PayablePath, reader: PathReader): Entry | Fault {
  // BOLT 12, "Invoices": we must not use a path with an unknown even feature bit. No path features are defined yet, so
  // any even bit is unknown.
  if (featureBits(payInfo.features).some((bit) => bit % 2 === 0)) return 'feature';
  const introduction = firstNode instanceof Uint8Array ? hexOf(firstNode) : reader.router.nodeAt(firstNode);
  if (introduction === undefined) return 'channel';
  let entry: Entry | Fault = { introduction, pathKey: firstPathKey, hops, isEntered: false, policy: policyOf(payInfo) };
  // Remove our own hops from the start of the path. There may be several, because the payee may repeat our node as a
  // dummy hop to hide the path's length.
  while (typeof entry !== 'string' && entry.introduction === reader.nodeId) entry = behindOwnHop(entry, reader);
  return entry;
}

/**
 * Handles a blinded path whose introduction node is our own node. Decrypts our hop to find the next node, and returns
 * the path without our hop.
 */
function behindOwnHop({ pathKey, hops, policy }: Entry, { signer, directory }: PathReader): Entry | Fault {
  const [own, ...rest] = hops;
  if (own === undefined || rest.length === 0) return 'own';
  const unblinding = unblind(pathKey, (point) => signer.ecdh(point));
  const data = unblinding.decrypt(own.encryptedData);
  if (data?.paymentRelay === undefined) return 'unreadable';
  const { shortChannelId, nextNodeId, paymentRelay } = data;
  const next =
    shortChannelId === undefined ? nextNodeId && hexOf(nextNodeId) : directory.byShortChannelId(shortChannelId)?.peer;
  if (next === undefined) return shortChannelId === undefined ? 'unreadable' : 'gone';
  return {
    introduction: next,
    pathKey: unblinding.nextPathKey(data),
    hops: rest,
    // Set `isEntered` only if the next peer supports route blinding, because this flag makes us send a `path_key` in
    // `update_add_htlc`. A peer without that support would disconnect each time we sent or retransmitted the HTLC.
    isEntered: directory.hasRouteBlinding(next),
    policy: withoutRelay(policy, paymentRelay),
  };
}

const MILLION = 1_000_000n;

/**
 * Removes our own fee and CLTV delta from a path's aggregated policy. To aggregate the fees, the payee multiplied the
 * later hops' fees by (1 + our fee rate) and rounded up (BOLT 4, "`payload` format"). We divide by the same factor and
 * round down, which recovers the later hops' fees exactly.
 */
function withoutRelay(policy: EdgePolicy, relay: PaymentRelay): EdgePolicy {
  const rate = BigInt(relay.feeProportionalMillionths);
  const rest = (total: number, own: bigint): number =>
    Number((maxOf(BigInt(total) - own, 0n) * MILLION) / (MILLION + rate));
  return {
    ...policy,
    feeBaseMsat: rest(policy.feeBaseMsat, relay.feeBaseMsat),
    feeProportionalMillionths: rest(policy.feeProportionalMillionths, rate),
    cltvExpiryDelta: Math.max(0, policy.cltvExpiryDelta - relay.cltvExpiryDelta),
  };
}

const policyOf = (payInfo: BlindedPayInfo): EdgePolicy => ({
  timestamp: 0,
  disabled: false,
  cltvExpiryDelta: payInfo.cltvExpiryDelta,
  htlcMinimumMsat: payInfo.htlcMinimumMsat,
  // Treat 0 as "no limit". lnd's `collectRelayInfo` sets 0 for a path that contains only the payee.
  htlcMaximumMsat: payInfo.htlcMaximumMsat === 0n ? MAX_MSAT : payInfo.htlcMaximumMsat,
  feeBaseMsat: Number(payInfo.feeBaseMsat),
  feeProportionalMillionths: payInfo.feeProportionalMillionths,
});
