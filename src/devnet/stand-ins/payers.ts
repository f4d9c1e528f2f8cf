/** Lets stand-ins pay, with the router of a whole node. They share one router, and so what it learns. */
import type { HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import type { PaymentFailure } from '../../../machines/payment/payment.ts';
import type { Route } from '../../../machines/payment/route.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { sumOf, type Msat, type NodeId } from '../../../protocols/units.ts';
import type { Clock, RandomBytes } from '../../common/runtime/clock.ts';
import { decodeGivenGraph } from '../../lightning/gossip/given-graph.ts';
import { makePartOnion } from '../../lightning/payments/sending/part-onion.ts';
import { notSent, readPartFailure, readPartSuccess } from '../../lightning/payments/sending/part-outcome.ts';
import { planInvoice, type PaymentPlan, type PayRequest } from '../../lightning/payments/sending/payment-request.ts';
import { requestBeside } from '../../lightning/payments/sending/search-routes.ts';
import { ChannelGraph } from '../../lightning/routing/graph/channel-graph.ts';
import { withAdvice } from '../../lightning/routing/liquidity/interpret-outcome.ts';
import { MissionControl } from '../../lightning/routing/liquidity/mission-control.ts';
import type { LocalChannel } from '../../lightning/routing/route-request.ts';
import { Router } from '../../lightning/routing/router.ts';
import { CHAIN_HASH, type GraphState } from './forwarding.ts';
import type { Gateways } from './gateways.ts';
import type { AnnouncedChannel } from './messages.ts';
import type { Relay } from './relay.ts';
import type { NetworkState } from './state.ts';

export interface Attempt {
  readonly route: Route;
  /** Absent for a part that succeeded. */
  readonly failure?: PaymentFailure;
}

export interface Paid {
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly attempts: readonly Attempt[];
  readonly preimage?: Uint8Array | undefined;
  /** Why the payment failed. */
  readonly failure?: Pick<PaymentFailure, 'code' | 'message'> | undefined;
}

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
  #announced: readonly AnnouncedChannel[] = [];
  /** The stand-in for which the router works at the moment. */
  #payer = 0;

  constructor(parts: PayerParts) {
    this.#parts = parts;
    this.#graph.restore(decodeGivenGraph(parts.keyed.image));
    const selfNow = (): NodeId => parts.keyed.graph.nodeId(this.#payer);
    this.#router = new Router({
      get self() {
        return selfNow();
      },
      chainHash: CHAIN_HASH,
      graph: this.#graph,
      liquidity: new MissionControl(parts.clock),
      localChannels: (peer) => this.#localChannels(peer),
    });
  }

  /** Resolves once no part is in flight. Rejects, as a whole node does, if the invoice cannot be paid at all. */
  async pay(node: number, request: PayRequest): Promise<Paid> {
    const { keyed, gateways, randomBytes, clock, state } = this.#parts;
    this.#takeAnnounced(await gateways.look());
    const own = gateways.channelsOf(node);
    const plan = planInvoice(
      request,
      {
        nodeId: keyed.graph.nodeId(node),
        currency: 'bcrt',
        chainHash: CHAIN_HASH,
        randomBytes,
        isOwnInvoice: () => false,
        signer: { ecdh: (publicKey) => secp256k1.ecdh(publicKey, keyed.secretKey(node)) },
        router: this.#routerOf(node),
        directory: {
          byShortChannelId: (id) => own.find(({ shortChannelId }) => shortChannelId === id) ?? this.#peerOver(node, id),
          hasRouteBlinding: () => true,
        },
      },
      { nowMs: clock.now(), blockHeight: state.blockHeight },
    );
    return new Promise((resolve) => this.#run(node, plan, resolve));
  }

  /** Sends what is not in flight, and again after each part that fails, until the limits of the plan are reached. */
  #run(node: number, plan: PaymentPlan, onEnd: (paid: Paid) => void): void {
    const { relay, clock, randomBytes, state } = this.#parts;
    const { paymentHash, amountMsat, search } = plan;
    const attempts: Attempt[] = [];
    const inFlight = new Set<Route>();
    let { request } = search;
    let outcome: Pick<Paid, 'preimage' | 'failure'> | undefined;

    const sendRest = (): Paid['failure'] => {
      if (clock.now() >= plan.deadlineMs) return { code: 'timeout', message: 'the payment has timed out' };
      if (attempts.length >= plan.maxAttempts)
        return { code: 'no_route', message: `${attempts.length} attempts have failed` };
      const rest = requestBeside({ ...request, blockHeight: Math.max(request.blockHeight, state.blockHeight) }, [
        ...inFlight,
      ]);
      const found = this.#routerOf(node).findParts(rest, Math.max(1, search.maxParts - inFlight.size));
      if (!found.found) return { code: 'no_route', message: found.message };
      for (const { route } of found.parts) {
        const {
          packet: onion,
          sharedSecrets,
          pathKey,
        } = makePartOnion({ route, number: 0 }, search, plan, randomBytes);
        const first = {
          to: route.hops[0]?.shortChannelId ?? 0n,
          amountMsat: route.totalAmountMsat,
          cltvExpiry: route.cltvExpiry,
        };
        inFlight.add(route);
        relay.send(node, paymentHash, { ...first, onion, ...(pathKey && { pathKey }) }, (removal) => {
          inFlight.delete(route);
          resolved(route, sharedSecrets, removal);
          step();
        });
      }
      return undefined;
    };
    const resolved = (route: Route, sharedSecrets: readonly Uint8Array[], removal: HtlcRemoval | undefined): void => {
      if (removal?.kind === 'fulfilled') {
        this.#routerOf(node).reportOutcome(readPartSuccess(route, sharedSecrets, removal.attribution));
        attempts.push({ route });
        outcome = { preimage: removal.paymentPreimage };
        return;
      }
      const { failure, outcome: learned } =
        removal === undefined
          ? notSent(route, 'temporary_channel_failure', 'the channel cannot take it now')
          : readPartFailure(route, sharedSecrets, removal, request.policyOverrides ?? []);
      const advice = this.#routerOf(node).reportOutcome(learned);
      attempts.push({ route, failure });
      request = withAdvice(request, advice);
      if (!advice.retry) outcome ??= { failure };
    };
    const step = (): void => {
      const isCovered = sumOf([...inFlight].map((route) => route.amountMsat)) >= amountMsat;
      const failure = outcome === undefined && !isCovered ? sendRest() : undefined;
      if (inFlight.size === 0) onEnd({ paymentHash, amountMsat, attempts, ...(outcome ?? { failure }) });
    };
    step();
  }

  #routerOf(node: number): Router {
    this.#payer = node;
    return this.#router;
  }

  #peerOver(node: number, shortChannelId: bigint): { readonly peer: NodeId } | undefined {
    const { keyed } = this.#parts;
    const edge = keyed.edgeFrom(node, shortChannelId);
    return edge === undefined ? undefined : { peer: keyed.graph.nodeId(keyed.source(edge ^ 1)) };
  }

  /** A payer knows the balances of its own channels, and which of its peers are offline. */
  #localChannels(only: NodeId | undefined): LocalChannel[] {
    const { keyed, balances, conditions, gateways } = this.#parts;
    const inGraph = keyed.enabledEdgesFrom(this.#payer).flatMap((edge): LocalChannel[] => {
      const peer = keyed.graph.nodeId(keyed.source(edge ^ 1));
      const policy = only === undefined || only === peer ? keyed.policy(edge) : undefined;
      if (policy === undefined) return [];
      return [
        {
          shortChannelId: keyed.shortChannelId(edge),
          peer,
          spendableMsat: balances.at(edge),
          htlcMinimumMsat: policy.htlcMinimumMsat,
          htlcMaximumMsat: policy.htlcMaximumMsat,
          online: !conditions.isCut(edge),
          inboundFee: keyed.policy(edge ^ 1)?.inboundFee,
        },
      ];
    });
    return [...inGraph, ...gateways.channelsOf(this.#payer)];
  }

  /** Gateways hear of an update at different times, so the newest one counts. */
  #takeAnnounced(announced: readonly AnnouncedChannel[]): void {
    if (announced === this.#announced) return;
    const graph = this.#graph;
    for (const { channel } of this.#announced) graph.removeChannel(channel.shortChannelId);
    for (const { channel, policies } of announced) {
      graph.addChannel(channel);
      for (const direction of [0, 1] as const) {
        const policy = policies[direction];
        if (policy !== undefined && policy.timestamp > graph.timestamp(channel.shortChannelId, direction))
          graph.applyUpdate(channel.shortChannelId, direction, policy);
      }
    }
    this.#announced = announced;
  }
}
