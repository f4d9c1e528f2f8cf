/** Decides where a stand-in forwards an HTLC, by the rules that a whole node follows (`machines/forwarding`). */
import { chooseChannel, type Candidate } from '../../../machines/forwarding/channel-choice.ts';
import { channelFailure, forwardingFailure, forwardingFeeMsat } from '../../../machines/forwarding/rules.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { signChannelUpdate } from '../../../protocols/gossip/channel-update.ts';
import { isSurcharge, totalFeeMsat } from '../../../protocols/gossip/inbound-fee.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { FailureMessage } from '../../../protocols/onion/failures.ts';
import { CHAIN_HASHES } from '../../bitcoin/chain/chain-hashes.ts';
import type { NextHop } from '../../lightning/payments/switch/onion-reader.ts';
import type { Direction } from '../../lightning/routing/graph/channel.ts';
import type { NetworkConditions } from './conditions.ts';
import type { HiddenBalances } from './hidden-balances.ts';
import type { KeyedGraph } from './keyed-graph.ts';
import type { Incoming } from './messages.ts';

export const CHAIN_HASH = bytesOf(CHAIN_HASHES.regtest);

/** The channels to the next node. One whose balance is too low is not `isUsable`. */
export interface Choices {
  readonly named: Candidate | undefined;
  readonly toPeer: () => readonly Candidate[];
  /** Returns the `channel_update` of the named channel. It is signed only for a failure. */
  readonly update: () => Uint8Array;
}

/** Returns the `channelIndex` of the channel that takes the HTLC, or the failure (BOLT 4, "Non-strict Forwarding"). */
export function choose(
  incoming: Incoming,
  next: NextHop,
  blockHeight: number,
  choices: Choices,
): number | FailureMessage {
  if (choices.named === undefined) return { type: 'unknown_next_peer' };
  const { inboundFee } = incoming;
  const discounted = (channel: Candidate): Candidate => ({ ...channel, inboundFees: inboundFee && [inboundFee] });
  const named = discounted(choices.named);
  // Runnel charges no surcharge, so its rules do not check one. lnd does.
  const dueMsat = totalFeeMsat(next.amountMsat, forwardingFeeMsat(next.amountMsat, named.policy), inboundFee);
  if (isSurcharge(inboundFee) && incoming.amountMsat < next.amountMsat + dueMsat)
    return { type: 'fee_insufficient', htlcMsat: incoming.amountMsat, channelUpdate: choices.update() };
  const isBlinded = next.pathKey !== undefined;
  const toPeer = (): Candidate[] => choices.toPeer().map(discounted);
  const forward = { incoming, outgoing: next, blockHeight, isBlinded };
  const choice = chooseChannel({ ...forward, named, toPeer, refusedBy: [], admissionTo: () => 'pass' });
  if (choice !== undefined) return choice.channel.channelIndex;
  const channelUpdate = choices.update();
  const failure = forwardingFailure(incoming, next, { ...named, channelUpdate }, blockHeight, isBlinded);
  return failure ?? channelFailure(channelUpdate);
}

export interface GraphState {
  readonly keyed: KeyedGraph;
  readonly balances: HiddenBalances;
  readonly conditions: NetworkConditions;
}

/** Returns the edge of the graph that an onion names, by its channel or by the next node. */
export function namedEdge(keyed: KeyedGraph, node: number, to: NextHop['to']): number | undefined {
  if (typeof to === 'bigint') return keyed.edgeFrom(node, to);
  const peer = keyed.graph.nodeIndex(to);
  return keyed.enabledEdgesFrom(node).find((edge) => keyed.source(edge ^ 1) === peer);
}

/** Returns the choices for a forward over this edge, or over another to the same node. Their indexes are edges. */
export function graphChoices({ keyed, balances, conditions }: GraphState, named: number, next: NextHop): Choices {
  const candidate = (edge: number): Candidate[] => {
    const policy = keyed.policy(edge);
    if (policy === undefined) return [];
    const isUsable = !conditions.isCut(edge) && balances.at(edge) >= next.amountMsat;
    return [{ channelIndex: edge, policy, olderFees: [], isDisabled: policy.disabled, isUsable }];
  };
  const [node, peer] = [keyed.source(named), keyed.source(named ^ 1)];
  return {
    named: candidate(named)[0],
    toPeer: () => keyed.edgesFrom(node).flatMap((edge) => (keyed.source(edge ^ 1) === peer ? candidate(edge) : [])),
    update() {
      const policy = keyed.policy(named);
      if (policy === undefined) return new Uint8Array();
      const channel = { chainHash: CHAIN_HASH, shortChannelId: keyed.shortChannelId(named), dontForward: false };
      const disabled = policy.disabled || conditions.isCut(named);
      const update = { ...channel, ...policy, direction: (named & 1) as Direction, disabled };
      return signChannelUpdate(update, (hash) => secp256k1.sign(hash, keyed.secretKey(node))).raw;
    },
  };
}
