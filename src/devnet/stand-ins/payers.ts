/** Lets stand-ins pay, with the statechart and router of a whole node. They share one router, and so what it learns. */
import { outstanding } from '../../../machines/payment/payment.machine.ts';
import type { PaymentData, PaymentEvent, PaymentPart } from '../../../machines/payment/payment.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { decodeGivenGraph } from '../../lightning/gossip/given-graph.ts';
import { newPayment } from '../../lightning/payments/sending/live-payment.ts';
import { makePartOnion } from '../../lightning/payments/sending/part-onion.ts';
import { notSent, readPartFailure, readPartSuccess } from '../../lightning/payments/sending/part-outcome.ts';
import { planInvoice, type PaymentPlan, type PayRequest } from '../../lightning/payments/sending/payment-request.ts';
import { requestForRest } from '../../lightning/payments/sending/search-routes.ts';
import { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import { withAdvice } from '../../lightning/routing/liquidity/interpret-outcome.ts';
import { MissionControl } from '../../lightning/routing/liquidity/mission-control.ts';
import type { LocalChannel } from '../../lightning/routing/route-request.ts';
import { Router } from '../../lightning/routing/router.ts';
import { CHAIN_HASH, type GraphState } from './forwarding.ts';
import type { Gateways } from './gateways.ts';
import type { GatewayView } from './messages.ts';
import type { Relay } from './relay.ts';
import type { NetworkState } from './state.ts';

export interface PayerParts extends GraphState {
  readonly state: NetworkState;
  readonly relay: Relay;
  readonly gateways: Gateways;
  readonly clock: Clock;
  readonly randomBytes: RandomBytes;
}

export class Payers {
  readonly #parts: PayerParts;
  /** The given graph, and the real channels that the gateways have heard of. */
  readonly #graph = new ChannelGraph();
  readonly #router: Router;
  #views: ReadonlyMap<number, GatewayView | undefined> = new Map();
  /** The stand-in for which the router works at the moment. */
  #payer = 0;

  constructor(parts: PayerParts) {
    this.#parts = parts;
    this.#graph.restore(decodeGivenGraph(parts.keyed.image()));
    const selfNow = (): NodeId => parts.keyed.graph.nodeId(this.#payer);
    this.#router = new Router({
      get self() {
        return selfNow();
      },
      chainHash: CHAIN_HASH,
      graph: this.#graph,
      liquidity: new MissionControl(parts.clock),
      localChannels: (peer) => this.#localChannels(this.#payer, peer),
    });
  }

  /** Resolves once no part is in flight. Rejects, as a whole node does, if the invoice cannot be paid at all. */
  async pay(node: number, request: PayRequest): Promise<PaymentData> {
    const { keyed, gateways, randomBytes, clock, state } = this.#parts;
    this.#takeViews(await gateways.look());
    const byShortChannelId = (id: bigint): LocalChannel | undefined =>
      this.#localChannels(node).find(({ shortChannelId }) => shortChannelId === id);
    const payer = {
      nodeId: keyed.graph.nodeId(node),
      currency: 'bcrt',
      chainHash: CHAIN_HASH,
      randomBytes,
      isOwnInvoice: () => false,
      signer: { ecdh: (publicKey: Uint8Array) => secp256k1.ecdh(publicKey, keyed.secretKey(node)) },
      router: this.#routerOf(node),
      directory: { byShortChannelId, hasRouteBlinding: () => true },
    } as const;
    const plan = planInvoice(request, payer, { nowMs: clock.now(), blockHeight: state.blockHeight });
    return new Promise((resolve) => this.#run(node, plan, resolve));
  }

  /** Carries out the effects of a payment's statechart. */
  #run(node: number, plan: PaymentPlan, onEnd: (data: PaymentData) => void): void {
    const { relay, clock, randomBytes, state } = this.#parts;
    const { actor, search } = newPayment(plan, clock.now(), false);
    let { request } = search;
    const send = (event: PaymentEvent): void => {
      for (const effect of actor.send(event)) {
        if (effect.type === 'findRoutes') send(findRoutes());
        if (effect.type === 'sendPart') sendPart(effect.part);
      }
      if (actor.isFinished) onEnd(actor.data);
    };
    const findRoutes = (): PaymentEvent => {
      const blockHeight = Math.max(request.blockHeight, state.blockHeight);
      const maxParts = Math.max(1, search.maxParts - outstanding(actor.data).length);
      const result = this.#routerOf(node).findParts(requestForRest({ ...request, blockHeight }, actor.data), maxParts);
      if (result.found) return { type: 'routesFound', routes: result.parts.map(({ route }) => route) };
      return { type: 'noRoute', failure: { code: 'no_route', message: result.message } };
    };
    const sendPart = (sent: PaymentPart): void => {
      const { route, number: part } = sent;
      const { packet: onion, sharedSecrets, pathKey } = makePartOnion(sent, search, actor.data, randomBytes);
      const { hops, totalAmountMsat: amountMsat, cltvExpiry } = route;
      const next = { to: hops[0]?.shortChannelId ?? 0n, amountMsat, cltvExpiry, onion, ...(pathKey && { pathKey }) };
      relay.send(node, plan.paymentHash, next, (removal) => {
        if (removal?.kind === 'fulfilled') {
          this.#routerOf(node).reportOutcome(
            readPartSuccess(route, sharedSecrets, removal.attribution, removal.fulfillmentPayload),
          );
          return send({ type: 'htlcFulfilled', part, paymentPreimage: removal.paymentPreimage });
        }
        const { failure, outcome } = removal
          ? readPartFailure(route, sharedSecrets, removal, request.policyOverrides ?? [])
          : notSent(route, 'temporary_channel_failure', 'the channel cannot take it now');
        const advice = this.#routerOf(node).reportOutcome(outcome);
        request = withAdvice(request, advice);
        send({
          type: 'partFailed',
          part,
          failure,
          mayRetry: advice.retry,
          isUnknownToPayee: false,
          nowMs: clock.now(),
        });
      });
      send({ type: 'htlcOffered', part, htlc: { channelIndex: 0, id: 0n } });
    };
    send({ type: 'search' });
  }

  #routerOf(node: number): Router {
    this.#payer = node;
    return this.#router;
  }

  /** A payer knows the balances of its own channels, and which of its peers are offline. */
  #localChannels(node: number, only?: NodeId): LocalChannel[] {
    const { keyed, balances, conditions } = this.#parts;
    const inGraph = keyed.enabledEdgesFrom(node).flatMap((edge): LocalChannel | [] => {
      const peer = keyed.graph.nodeId(keyed.source(edge ^ 1));
      const policy = only === undefined || only === peer ? keyed.policy(edge) : undefined;
      if (policy === undefined) return [];
      const { htlcMinimumMsat, htlcMaximumMsat } = policy;
      const now = { spendableMsat: balances.at(edge), online: !conditions.isCut(edge) };
      const inboundFee = keyed.policy(edge ^ 1)?.inboundFee;
      return { shortChannelId: keyed.shortChannelId(edge), peer, htlcMinimumMsat, htlcMaximumMsat, inboundFee, ...now };
    });
    return [...inGraph, ...(this.#views.get(node)?.own ?? [])];
  }

  /** Gateways hear of an update at different times, so the newest one counts. */
  #takeViews(views: ReadonlyMap<number, GatewayView | undefined>): void {
    const graph = this.#graph;
    const [before = [], now = []] = [this.#views, views].map((all) =>
      [...all.values()].flatMap((view) => view?.announced ?? []),
    );
    const ids = new Set(now.map(({ channel }) => channel.shortChannelId));
    for (const { channel } of before) if (!ids.has(channel.shortChannelId)) graph.removeChannel(channel.shortChannelId);
    for (const { channel, policies } of now) {
      graph.addChannel(channel);
      for (const direction of [0, 1] as const) {
        const policy = policies[direction];
        if (policy !== undefined && policy.timestamp > graph.timestamp(channel.shortChannelId, direction))
          graph.applyUpdate(channel.shortChannelId, direction, policy);
      }
    }
    this.#views = views;
  }
}
