import { randomSecretKey } from '../../../protocols/crypto/secret-key.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { BlindedPath } from '../../../protocols/onion/blinded-path.ts';
import { blindPath, unblind, type Ecdh } from '../../../protocols/onion/blinding.ts';
import { OnionRouteError } from '../../../protocols/onion/errors.ts';
import { createOnionMessage, type OnionMessage } from '../../../protocols/onion/onion-message.ts';
import { encodeRecipientData } from '../../../protocols/onion/recipient-data.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import type { Dialler } from './dialler.ts';
import { OnionMessageError } from './errors.ts';
import { findWay } from './find-way.ts';
import { MAX_DUMMY_HOPS, SEARCH_WORK } from './limits.ts';
import type { Surroundings } from './surroundings.ts';
import type { Content, Destination, SendOptions, Sent } from './types.ts';

export interface SenderOptions {
  readonly around: Surroundings;
  readonly dialler: Dialler;
  readonly ecdh: Ecdh;
  readonly randomBytes: RandomBytes;
  /** Gets a message whose destination is this node. */
  readonly toSelf: (message: OnionMessage) => void;
}

type PathRest = Pick<BlindedPath, 'firstPathKey' | 'hops'>;

/** A message goes through `hops` to `target`, and from there along `rest`, whose first hop is the target's. */
export interface Way extends Sent {
  readonly target: NodeId;
  readonly rest: PathRest;
  /** The destination names this node first. It is the target, unless the path begins at the sender. */
  readonly named: NodeId;
}

/** Finds the way of a message, and sends the message along it. */
export class Sender {
  readonly #options: SenderOptions;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** Finds a way that differs from those that were `tried`, as far as it can. Throws `OnionMessageError`. */
  async wayTo(to: Destination, options: SendOptions, tried: readonly Way[] = []): Promise<Way> {
    const { around, dialler } = this.#options;
    const { mustHide = false, hide = mustHide, hiddenBehind } = options;
    const { target, rest, named } = this.#resolve(to);
    options.spend?.(rest.hops.length);
    // The peer knows who is behind it. But a path that begins here and leads on beyond the peer may be a stranger's guess.
    const isForPeer = target === hiddenBehind && target !== around.self && (named === target || rest.hops.length === 1);
    if (hiddenBehind !== undefined && !isForPeer) {
      if (!around.graph.hasNode(named)) {
        const message = "the reply path begins at a node that is not public: a reply would reveal this node's identity";
        throw new OnionMessageError('message_no_way', message);
      }
      // A path that begins here is forwarded like anybody's message. A search would get further than others do.
      if (named === around.self && typeof to !== 'string')
        return { named, target: named, rest: to, hops: [], connected: false };
    }
    if (target === around.self) return { named, target, rest, hops: [], connected: false };
    this.#requireFeature(target);
    const before = tried.filter((way) => way.target === target);
    const last = before.at(-1);
    const mayConnect = (options.mayConnect ?? true) && hiddenBehind === undefined;
    // A message that is to hide repeats its way where there is no other. Any other one tries a connection first.
    // A detour may reach a path's first node from its second, and lnd sends no message back where it came from. So a
    // later try may go straight to that first node, which is not the recipient.
    const staysAround = mustHide || (hide && rest.hops.length === 1);
    const avoidsDirect = before.some(({ hops }) => staysAround || hops.length === 0);
    // The target may drop whatever comes over the connection, so a route gets its turn again after such a try.
    const routed = before.findLast(({ hops: [first] }) => first !== undefined && around.isConnected(first));
    const hops =
      this.#hopsTo(target, { ...options, hide }, before, avoidsDirect) ??
      (last?.hops.length === 0 ? routed?.hops : undefined) ??
      (hide || !mayConnect ? last?.hops : undefined);
    if (mustHide && (hops === undefined || hops.length === 0)) {
      const message = `no path for onion messages leads to ${target} through other nodes, so the sender would be revealed`;
      throw new OnionMessageError('message_not_hidden', message, { nodeId: target });
    }
    if (hops !== undefined)
      return { named, target, rest, hops, connected: dialler.use(hops[0] ?? target) && hops.length === 0 };
    if (around.demandsChannel(target) && !around.isConnected(target)) {
      if (last !== undefined) return { ...last, named, rest };
      const message = `no path for onion messages leads to ${target}, which accepts them only from peers with a channel`;
      throw new OnionMessageError('message_no_way', message, { nodeId: target });
    }
    if (!mayConnect)
      throw new OnionMessageError('message_no_way', `no path for onion messages leads to ${target}`, {
        nodeId: target,
      });
    try {
      if (!around.isConnected(target)) await dialler.connect(target);
    } catch (error) {
      if (last === undefined || !(error instanceof OnionMessageError)) throw error;
      return { ...last, named, rest };
    }
    this.#requireFeature(target);
    return { named, target, rest, hops: [], connected: dialler.use(target) };
  }

  /** Throws `OnionMessageError` if the message is too large, or the first peer does not take it now. */
  send(way: Way, content: Content, replyPath?: BlindedPath): void {
    const { around, toSelf } = this.#options;
    const message = this.#wrap(way, content, replyPath);
    const first = way.hops[0] ?? way.target;
    if (first === around.self) return toSelf(message);
    if (around.hand(first, message)) return;
    throw new OnionMessageError('message_peer_busy', `the peer ${first} accepts no messages now`, { nodeId: first });
  }

  #requireFeature(nodeId: NodeId): void {
    if (this.#options.around.takesMessages(nodeId) !== false) return;
    const message = `${nodeId} does not support onion messages: its features lack option_onion_messages`;
    throw new OnionMessageError('message_unsupported', message, { nodeId });
  }

  /**
   * Searches from the peers with channels first. Other peers allow this node fewer messages or none, and may be gone
   * before an answer comes. That holds for the target too: BOLT 4, "The `onion_message` Message", asks a node to accept
   * messages from peers without a channel, but lnd silently drops them, and its features do not say so.
   */
  #hopsTo(
    target: NodeId,
    { hide = false, hiddenBehind, broughtBy, spend }: SendOptions,
    before: readonly Way[],
    avoidsDirect: boolean,
  ): NodeId[] | undefined {
    const { around, randomBytes } = this.#options;
    const { graph, self, hasChannel } = around;
    const avoided = new Set([self, ...before.flatMap(({ hops }) => hops)]);
    const mayPass = (nodeId: NodeId): boolean => !avoided.has(nodeId) && around.takesMessages(nodeId) === true;
    // Anybody can connect to the nodes that they suspect. Only the hidden one would answer over that connection.
    const isSafe = (peer: NodeId): boolean => hiddenBehind === undefined || peer === hiddenBehind || hasChannel(peer);
    const mayBegin = (peer: NodeId): boolean =>
      around.isConnected(peer) && around.acceptsOurs(peer) && isSafe(peer) && !(avoidsDirect && peer === target);
    const [high = 0, low = 0] = randomBytes(2);
    const from = (peers: readonly NodeId[]): NodeId[] | undefined => {
      if (peers.length === 0) return undefined;
      spend?.(SEARCH_WORK);
      return findWay({ graph, target, peers: new Set(peers), mayPass, hide, chance: high * 256 + low });
    };
    const mayGoDirect = !hide && mayBegin(target);
    // Without a channel, the connection comes first only if a route has failed, or if the target itself has used it.
    if (mayGoDirect && (hasChannel(target) || before.length > 0 || target === broughtBy)) return [];
    // An answer leaves by the peer that brought the message. The shortest way to a reply path may lead through its maker,
    // and lnd sends no message back where it came from.
    const goesBack = hiddenBehind !== undefined && hasChannel(hiddenBehind) && mayBegin(hiddenBehind);
    const back = goesBack && !mayBegin(target) ? from([hiddenBehind]) : undefined;
    if (back !== undefined) return back;
    const all = around.peers().filter(mayBegin);
    const sure = all.filter((peer) => hasChannel(peer));
    const hops = from(sure) ?? (mayGoDirect ? [] : undefined);
    const isGood = hops !== undefined && (!hide || hops.length > 0);
    const best = isGood || sure.length === all.length ? hops : from(all);
    // eclair demands a channel only for messages that it is to pass on, so a link to the target is a last resort.
    const isLinked = around.demandsChannel(target) && around.isConnected(target) && isSafe(target) && !avoidsDirect;
    return best ?? (isLinked ? [] : undefined);
  }

  /**
   * Returns the first node that a destination `named`, and the `target` to which the message must be brought. They
   * differ where a path begins at this node, which then reads its own hops.
   */
  #resolve(to: Destination): Pick<Way, 'named' | 'target' | 'rest'> {
    const { around, ecdh } = this.#options;
    if (typeof to === 'string') {
      return { named: to, target: to, rest: blindPath([{ nodeId: bytesOf(to), data: new Uint8Array() }], this.#key()) };
    }
    const named = this.#firstNodeOf(to);
    let target = named;
    let rest: PathRest = to;
    for (let own = 0; target === around.self && own <= MAX_DUMMY_HOPS; own++) {
      const [hop, ...hops] = rest.hops;
      if (hop === undefined || hops.length === 0) break;
      const unblinding = unblind(rest.firstPathKey, ecdh);
      const data = unblinding.decrypt(hop.encryptedData);
      const onward = data?.nextNodeId ?? data?.shortChannelId;
      const next = onward === undefined ? undefined : around.nextNode(onward);
      if (data === undefined || data.pathId !== undefined || next === undefined) {
        throw new OnionMessageError('message_bad_path', 'the blinded path begins at this node, and leads to no other');
      }
      target = next;
      rest = { firstPathKey: unblinding.nextPathKey(data), hops };
    }
    return { named, target, rest };
  }

  #firstNodeOf({ firstNode }: BlindedPath): NodeId {
    if (firstNode instanceof Uint8Array) return hexOf(firstNode);
    const channel = this.#options.around.graph.channel(firstNode.shortChannelId);
    if (channel !== undefined) return firstNode.direction === 0 ? channel.nodeId1 : channel.nodeId2;
    throw new OnionMessageError(
      'message_bad_path',
      'the blinded path begins at a channel that this node does not know',
    );
  }

  /** Blinds the hops as a path of their own, whose last one hands over to the rest (BOLT 4, "Route Blinding"). */
  #wrap({ hops, target, rest }: Way, content: Content, replyPath: BlindedPath | undefined): OnionMessage {
    const clear = hops.map((nodeId, index) => {
      const next = hops[index + 1];
      const data =
        next === undefined
          ? { nextNodeId: bytesOf(target), nextPathKeyOverride: rest.firstPathKey }
          : { nextNodeId: bytesOf(next) };
      return { nodeId: bytesOf(nodeId), data: encodeRecipientData(data) };
    });
    const own = clear.length === 0 ? undefined : blindPath(clear, this.#key());
    const path = own === undefined ? rest : { firstPathKey: own.firstPathKey, hops: [...own.hops, ...rest.hops] };
    try {
      return createOnionMessage({ sessionKey: this.#key(), path, records: [content], replyPath });
    } catch (error) {
      if (!(error instanceof OnionRouteError) || error.code !== 'onion_too_large') throw error;
      const excessBytes = Number(error.details['length']) - Number(error.details['limit']);
      const message = `the message is ${excessBytes} bytes too long for an onion with its ${path.hops.length} hops`;
      throw new OnionMessageError('message_too_large', message, { excessBytes });
    }
  }

  #key(): Uint8Array {
    return randomSecretKey(this.#options.randomBytes);
  }
}
