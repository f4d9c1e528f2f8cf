/** Finds the channels and nodes that a caller's constraints on a route name. */
import { answersTo, inboundIdOf, ownIdOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { scidIn } from '../../../common/input/short-channel-id.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { routeInvalid } from '../../../lightning/payments/sending/given-routes.ts';
import type { Steering, ViaHop } from '../../../lightning/routing/route-request.ts';
import { DEFAULT_WEIGHTS, type Weights } from '../../../lightning/routing/weights.ts';
import type { Input } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findLiveChannel } from '../refs/find-channel.ts';
import { findNode, findPayee } from '../refs/find-node.ts';

type WeightFields = Pick<Input<'pay'>, keyof Weights>;
type Fields = Pick<Input<'pay'>, 'firstChannels' | 'lastHop' | 'avoidNodes' | 'avoidChannels'> & WeightFields;

/** Looking up an alias or an id prefix reads the whole graph, so a list may have only so many of them. */
const MAX_NAMES = 20;
const NODE_ID_DIGITS = 66;

/** An omitted weight defaults to the node's setting. */
export function weightsOf({ options }: ApiNode, given: WeightFields): Weights {
  const standard = options.weights ?? DEFAULT_WEIGHTS;
  return {
    attemptCostMsat: Number(given.attemptCostMsat ?? standard.attemptCostMsat),
    attemptCostPpm: given.attemptCostPpm ?? standard.attemptCostPpm,
    timeValuePpb: given.timeValuePpb ?? standard.timeValuePpb,
  };
}

/** Replaces the fields that choose a route by `steering` and `weights`. Throws `ApiError` for a name that matches nothing. */
export function withSteering<Given extends Fields>(
  node: ApiNode,
  given: Given,
): Omit<Given, keyof Fields> & { readonly steering?: Steering; readonly weights?: Weights } {
  const {
    firstChannels,
    lastHop,
    avoidNodes,
    avoidChannels,
    attemptCostMsat,
    attemptCostPpm,
    timeValuePpb,
    ...others
  } = given;
  const isWeighed = (attemptCostMsat ?? attemptCostPpm ?? timeValuePpb) !== undefined;
  const rest = isWeighed ? { weights: weightsOf(node, given), ...others } : others;
  if ((firstChannels ?? lastHop ?? avoidNodes ?? avoidChannels) === undefined) return rest;
  const refs = [firstChannels, avoidNodes, avoidChannels].flatMap((list) => list ?? []);
  if (refs.filter((ref) => ref.length !== NODE_ID_DIGITS && scidIn(ref) === undefined).length > MAX_NAMES)
    throw routeInvalid(
      `expected at most ${MAX_NAMES} aliases and id prefixes: give full node ids and short channel ids`,
    );
  const steering: Steering = {
    firstChannels: firstChannels?.map((ref) => ownChannelId(node, ref)),
    lastHop: lastHop === undefined ? undefined : findNode(node, lastHop),
    avoidNodes: avoidNodes?.map((ref) => findNode(node, ref)),
    avoidChannels: avoidChannels?.flatMap((ref) => idsToAvoid(node, ref)),
  };
  return { steering, ...rest };
}

/** Returns the id by which the router knows one of our channels. Throws `ApiError` unless the channel is open. */
export function ownChannelId(node: ApiNode, ref: string): bigint {
  const { data } = ownChannel(node, scidIn(ref)) ?? findLiveChannel(node, ref, { preferOpen: true });
  const shortChannelId = ownIdOf(data);
  if (shortChannelId !== undefined && data.localReady) return shortChannelId;
  throw new ApiError('refused', 'channel_not_usable', 'expected an open channel, but this channel is not open yet');
}

/** A channel of another node need not be in the graph, since a route hint may name it. */
function idsToAvoid(node: ApiNode, ref: string): bigint[] {
  const id = scidIn(ref);
  const own = id === undefined ? findLiveChannel(node, ref, { preferOpen: true }) : ownChannel(node, id);
  return [id, own && ownIdOf(own.data), own && inboundIdOf(own)].filter((each) => each !== undefined);
}

/**
 * Returns the constraints that leave only the route over these hops. Without `payee`, the last hop is the payee. Throws
 * `ApiError` or `PaymentError`.
 */
export function steeringVia(
  node: ApiNode,
  refs: readonly string[],
  payee?: NodeId,
): Steering & { readonly via: ViaHop[] } {
  const via: ViaHop[] = [];
  for (const [index, ref] of refs.entries()) {
    const id = scidIn(ref);
    const find = payee === undefined && index === refs.length - 1 ? findPayee : findNode;
    via.push(id === undefined ? { nodeId: find(node, ref) } : hopOver(node, id, via.at(-1)?.nodeId ?? node.nodeId));
  }
  if (payee !== undefined && via.at(-1)?.nodeId !== payee) via.push({ nodeId: payee });
  const [first, before, last] = [via[0], via.at(-2), via.at(-1)];
  const passed = [node.nodeId, ...via.slice(0, -1).map(({ nodeId }) => nodeId)];
  const isCircle = last?.nodeId === node.nodeId && before !== undefined;
  if (new Set(passed).size < passed.length || (!isCircle && passed.includes(last?.nodeId ?? '')))
    throw routeInvalid('a node occurs twice in the route; leave this node out at its beginning');
  if (node.channels.ofPeer(first?.nodeId ?? '').length === 0)
    throw routeInvalid(`this node has no channel with the first hop, ${refs[0]}`);
  const listed = (hop?: ViaHop): bigint[] | undefined =>
    hop?.shortChannelId === undefined ? undefined : [hop.shortChannelId];
  if (!isCircle) return { via, firstChannels: listed(first) };
  // A route hint names our private channel by another id than `lastChannels` does.
  const hops = [...via.slice(0, -1), { nodeId: node.nodeId }];
  return { via: hops, firstChannels: listed(first), lastHop: before.nodeId, lastChannels: listed(last) };
}

function hopOver(node: ApiNode, id: bigint, from: NodeId): ViaHop {
  const own = ownChannel(node, id);
  const { nodeId1, nodeId2 } = own ? { nodeId1: node.nodeId, nodeId2: own.nodeId } : (node.graph.channel(id) ?? {});
  if (nodeId1 === undefined || nodeId2 === undefined)
    throw routeInvalid(`channel ${formatScid(id)} is not in the graph: name the node that it leads to instead`);
  if (from !== nodeId1 && from !== nodeId2)
    throw routeInvalid(`channel ${formatScid(id)} does not begin at ${from}, the node before it in the route`);
  return { nodeId: from === nodeId1 ? nodeId2 : nodeId1, shortChannelId: (own && ownIdOf(own.data)) ?? id };
}

export const ownChannel = ({ channels }: ApiNode, id: bigint | undefined): LiveChannel | undefined =>
  id === undefined
    ? undefined
    : channels.withId(id).find(({ data }) => answersTo(data, id) || data.shortChannelId === id);
