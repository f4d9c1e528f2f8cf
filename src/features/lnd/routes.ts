/** Converts routes. A hop's amount and expiry are what it receives in Runnel's API, and what it forwards in lnd's. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { HopSchema, RouteSchema, type Hop, type Route } from 'lightning/generated/lightning_pb.js';
import type { z } from 'zod';
import { inboundIdOf, ownIdOf } from '../../../machines/channel/announcement/short-ids.ts';
import { formatScid, parseScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { toSatFloor, type NodeId } from '../../../protocols/units.ts';
import { ownChannel } from '../../api/answers/payments/steering.ts';
import type { CoreContract, Output } from '../../api/contract.ts';
import type { Node } from '../../node/node.ts';
import { allowOnly } from './fields.ts';
import { edgeOf, listedIdOf } from './graph-view.ts';
import { failure, unsupported } from './status.ts';

type RouteView = Output<'payment'>['attempts'][number]['route'];
type SendRoute = z.input<CoreContract['sendroute']['input']>;
type HopInit = Extract<MessageInitShape<typeof HopSchema>, { $typeName?: never }>;
export type FinalRecords = Pick<HopInit, 'mppRecord' | 'ampRecord' | 'customRecords'>;

const MIN_CUSTOM_TYPE = 65_536n;

/** Our channels have their listed ids. A blinded path appears as its introduction node, with the fee of all of it. */
export function routeOf(node: Node, route: RouteView, final: FinalRecords = {}): MessageInitShape<typeof RouteSchema> {
  const hops = route.hops.map(({ nodeId, shortChannelId, amountMsat, feeMsat, cltvExpiry }, index) => {
    const [next, id] = [route.hops[index + 1], parseScid(shortChannelId)];
    const before = nodeId === node.nodeId ? node.channels.ofPeer(route.hops[index - 1]?.nodeId ?? '') : [];
    const own = index === 0 ? ownChannel(node, id) : before.find((channel) => inboundIdOf(channel) === id);
    return {
      chanId: listedIdOf(own?.data) || id,
      // lnd no longer looks the capacity up, and gives the amount that the channel carries.
      chanCapacity: toSatFloor(amountMsat),
      amtToForward: toSatFloor(amountMsat - feeMsat),
      amtToForwardMsat: amountMsat - feeMsat,
      fee: toSatFloor(feeMsat),
      feeMsat,
      expiry: next?.cltvExpiry ?? cltvExpiry,
      pubKey: nodeId,
      tlvPayload: true,
      ...(next === undefined && final),
    };
  });
  return {
    totalTimeLock: route.cltvExpiry,
    totalFees: toSatFloor(route.feeMsat),
    totalFeesMsat: route.feeMsat,
    totalAmt: toSatFloor(route.totalMsat),
    totalAmtMsat: route.totalMsat,
    firstHopAmountMsat: route.totalMsat,
    hops,
  };
}

// Clients send back the routes that they were given. The fees, the capacity and the amounts in sat only describe such
// a route, and every payload is TLV, so lnd does not read these fields either. Nor does it read the metadata.
const DESCRIBE_ROUTE = ['totalFees', 'totalFeesMsat', 'totalAmt', 'firstHopAmountMsat', 'customChannelData'] as const;
const DESCRIBE_HOP = ['chanCapacity', 'amtToForward', 'fee', 'feeMsat', 'tlvPayload', 'metadata'] as const;
const HOP_FIELDS = ['chanId', 'pubKey', 'expiry', 'amtToForwardMsat', ...DESCRIBE_HOP] as const;

/** Returns a route as the method `sendroute` takes it. Throws unless Runnel would send exactly this route. */
export function givenRouteOf(
  node: Node,
  route: Route | undefined,
): Pick<SendRoute, 'paymentSecret' | 'totalMsat' | 'records'> & { route: NonNullable<SendRoute['route']> } {
  if (route === undefined) throw failure('unable to send, no routes provided');
  allowOnly(RouteSchema, route, ['hops', 'totalTimeLock', 'totalAmtMsat', ...DESCRIBE_ROUTE], 'route');
  const last = route.hops.at(-1);
  if (last === undefined) throw failure('empty route hops provided');
  let [from, amountMsat, cltvExpiry] = [node.nodeId, route.totalAmtMsat, route.totalTimeLock];
  const hops = route.hops.map((hop) => {
    allowOnly(HopSchema, hop, hop === last ? [...HOP_FIELDS, 'mppRecord', 'customRecords'] : HOP_FIELDS, 'route.hops');
    if (hop === last && hop.amtToForwardMsat !== amountMsat)
      throw unsupported('route.hops.amt_to_forward_msat', `the last hop receives ${amountMsat} msat, so give that`);
    if (hop === last && hop.expiry !== cltvExpiry)
      throw unsupported('route.hops.expiry', `the last hop's HTLC expires at block ${cltvExpiry}, so give that`);
    const nodeId = hop.pubKey === '' ? otherEndOf(node, hop.chanId, from) : hop.pubKey.toLowerCase();
    const own = from === node.nodeId || nodeId === node.nodeId ? ownChannel(node, hop.chanId) : undefined;
    const id = own && (from === node.nodeId ? ownIdOf(own.data) : inboundIdOf(own));
    const shortChannelId = formatScid(id ?? hop.chanId);
    const given = { nodeId, shortChannelId, amountMsat: `${amountMsat}`, cltvExpiry };
    [from, amountMsat, cltvExpiry] = [nodeId, hop.amtToForwardMsat, hop.expiry];
    return given;
  });
  const records = recordsOf(last.customRecords);
  return { route: { hops }, ...mppOf(last), ...(records.length > 0 && { records }) };
}

/** Returns custom records as Runnel's API takes them. */
export const recordsOf = (records: Hop['customRecords']): string[] =>
  Object.entries(records).map(([type, value]) => {
    if (BigInt(type) < MIN_CUSTOM_TYPE) throw failure(`no custom records with types below ${MIN_CUSTOM_TYPE} allowed`);
    return `${type}=${hexOf(value)}`;
  });

function mppOf({ mppRecord }: Hop): Pick<SendRoute, 'paymentSecret' | 'totalMsat'> {
  if (mppRecord === undefined) return {};
  const { paymentAddr, totalAmtMsat } = mppRecord;
  const missing = [totalAmtMsat === 0n && 'total_msat', paymentAddr.length === 0 && 'payment_addr'].filter(Boolean);
  if (missing.length > 0) throw failure(`missing ${missing.join(' and ')}`);
  if (paymentAddr.length !== 32)
    throw failure(`unable to parse payment_addr: invalid hash length of ${paymentAddr.length}, want 32`);
  return { paymentSecret: hexOf(paymentAddr), totalMsat: `${totalAmtMsat}` };
}

function otherEndOf(node: Node, chanId: bigint, from: NodeId): NodeId {
  const { nodeId1, nodeId2 } = edgeOf(node, chanId) ?? {};
  if (nodeId1 === undefined || nodeId2 === undefined)
    throw failure(`unable to fetch channel edges by channel ID ${chanId}: edge not found`);
  if (from !== nodeId1 && from !== nodeId2) throw failure('channel edge does not match expected node');
  return from === nodeId1 ? nodeId2 : nodeId1;
}
