/** Moves HTLCs from one stand-in to the next, and their resolutions back. `state.ts` lists the phases of an HTLC. */
import { equals } from 'uint8arrays';
import { masked } from '../../../machines/channel/updates/steps.ts';
import { channelFailure } from '../../../machines/forwarding/rules.ts';
import type { HtlcRemoval } from '../../../machines/htlc/htlc.machine.ts';
import { MIN_BLOCKS_TO_FULFILL, MPP_TIMEOUT_MS } from '../../../machines/invoice/rules.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { wrapFailure, wrapFulfillment } from '../../../protocols/onion/attribution.ts';
import { signFailure } from '../../../protocols/onion/error-packet.ts';
import { OnionError } from '../../../protocols/onion/errors.ts';
import { failureCode, failureFromMalformed, type FailureMessage } from '../../../protocols/onion/failures.ts';
import type { FinalPayload } from '../../../protocols/onion/payload.ts';
import { sumOf } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { readOnion, type NextHop } from '../../lightning/payments/switch/onion-reader.ts';
import { choose, graphChoices, namedEdge, type GraphState } from './forwarding.ts';
import type { Gateways } from './gateways.ts';
import { onionKey, type Add, type FromGateway, type Incoming } from './messages.ts';
import { judgePart } from './payee.ts';
import { credit, type Htlc, type NetworkState, type Phase, type Receipt, type Source } from './state.ts';

export interface RelayParts extends GraphState {
  readonly state: NetworkState;
  /** A mesh in one process lets the timers of `work` pass at once, and those of `waiting` in real time. */
  readonly clocks: { readonly work: Clock; readonly waiting: Clock };
  readonly gateways: Gateways;
  /** Without it, the stand-ins learn of blocks only from gateways that run. */
  readonly chainHeight?: (() => number) | undefined;
  readonly mayHold: () => boolean;
}

/** Called with the peer's removal of a payer's HTLC, or with undefined if the HTLC was never sent. */
export type OnResolved = (removal: HtlcRemoval | undefined) => void;

export class Relay {
  readonly #parts: RelayParts;
  readonly #work: Tasks;
  readonly #waiting: Tasks;
  /** The payers that wait for their parts. A snapshot keeps the HTLCs, and ends the payers. */
  readonly #payers = new Map<number, OnResolved>();

  constructor(parts: RelayParts) {
    this.#parts = parts;
    this.#work = new Tasks(parts.clocks.work);
    this.#waiting = new Tasks(parts.clocks.waiting);
    for (const htlc of this.htlcs) this.#enter(htlc, htlc.phase);
  }

  get htlcs(): Htlc[] {
    return Object.values(this.#parts.state.htlcs);
  }

  stop(): void {
    this.#work.stop();
    this.#waiting.stop();
  }

  /** Sends one part of a stand-in's own payment. */
  send(node: number, paymentHash: Uint8Array, next: NextHop, onResolved: OnResolved): void {
    const { amountMsat, cltvExpiry } = next;
    const add = { amountMsat, cltvExpiry, paymentHash, onionRoutingPacket: new Uint8Array() };
    const htlc = this.#add(node, { type: 'payer' }, add);
    this.#payers.set(htlc.serial, onResolved);
    this.#forward(htlc, next, undefined);
  }

  /** Ends the holds that are under way, and returns their number. */
  release(isMeant: (htlc: Htlc) => boolean = () => true): number {
    const held = this.htlcs.filter((htlc) => htlc.phase.name === 'held' && isMeant(htlc));
    for (const htlc of held) this.#process(htlc);
    return held.length;
  }

  fromGateway(node: number, message: FromGateway): void {
    const { state } = this.#parts;
    const own = this.htlcs.filter((htlc) => htlc.node === node);
    const received = (key: string) => own.find(({ source }) => source.type === 'gateway' && source.key === key);
    const offered = (key: string) => own.find(({ phase }) => phase.name === 'forwarded' && phase.exit === key);
    switch (message.type) {
      case 'height':
        state.blockHeight = message.height;
        return this.#failExpiring();
      case 'received':
        if (received(message.key) === undefined) this.#arrive(node, { type: 'gateway', key: message.key }, message.add);
        return;
      case 'ended':
        return this.#ended(received(message.key), message.isPaid);
      case 'removed': {
        const htlc = offered(message.key);
        if (htlc?.phase.name !== 'forwarded') return;
        if (message.removal.kind === 'fulfilled') credit(state.bridgedMsat, node, -htlc.phase.outgoingMsat);
        return this.#passBack(htlc, message.removal);
      }
      case 'refused': {
        const htlc = offered(message.key);
        return htlc && this.#fail(htlc, message.failure);
      }
      case 'ready':
        for (const htlc of own) {
          const { source, phase } = htlc;
          if (phase.name === 'forwarded' && phase.exit !== undefined && !message.offered.includes(phase.exit))
            this.#fail(htlc, channelFailure(new Uint8Array()));
          if (source.type !== 'gateway' || phase.name !== 'removing') continue;
          if (message.received.includes(source.key)) this.#returned(htlc, phase.removal);
          else this.#ended(htlc, phase.removal.kind === 'fulfilled');
        }
    }
  }

  #add(node: number, source: Source, add: Add): Htlc {
    const { state } = this.#parts;
    const [serial, phase] = [(state.numHtlcs += 1), { name: 'arriving', untilMs: 0 } as const];
    return (state.htlcs[serial] = { ...add, serial, node, source, phase, receivedAtMs: this.#now() });
  }

  #arrive(node: number, source: Source, add: Add): void {
    const htlc = this.#add(node, source, add);
    this.#enter(htlc, { name: 'arriving', untilMs: this.#now() + this.#latencyMs(htlc) });
  }

  #enter(htlc: Htlc, phase: Phase): void {
    const timer = String(htlc.serial);
    htlc.phase = phase;
    this.#work.cancel(timer);
    this.#waiting.cancel(timer);
    if (phase.name === 'arriving') this.#work.at(timer, phase.untilMs, () => this.#arrived(htlc));
    if (phase.name === 'held') this.#waiting.at(timer, phase.untilMs, () => this.#process(htlc));
    if (phase.name === 'accepted')
      this.#waiting.at(timer, phase.untilMs, () => this.#fail(htlc, { type: 'mpp_timeout' }));
    if (phase.name === 'returning') this.#work.at(timer, phase.untilMs, () => this.#returned(htlc, phase.removal));
  }

  #arrived(htlc: Htlc): void {
    htlc.receivedAtMs = this.#now();
    const heldMs = this.#parts.conditions.heldMs(htlc.node, edgeOf(htlc), htlc.serial);
    if (heldMs === undefined || !this.#parts.mayHold() || this.#isExpiring(htlc)) this.#process(htlc);
    else this.#enter(htlc, { name: 'held', untilMs: this.#now() + heldMs });
  }

  /** A stand-in gives up an HTLC in time, so that no real channel is force closed over it. */
  #failExpiring(): void {
    this.release((htlc) => this.#isExpiring(htlc));
    for (const htlc of this.htlcs)
      if (htlc.phase.name === 'accepted' && this.#isExpiring(htlc)) this.#fail(htlc, { type: 'mpp_timeout' });
  }

  #isExpiring({ cltvExpiry }: Htlc): boolean {
    return cltvExpiry < this.#parts.state.blockHeight + MIN_BLOCKS_TO_FULFILL;
  }

  #process(htlc: Htlc): void {
    const { keyed, state, chainHeight } = this.#parts;
    const [secretKey, nodeId] = [keyed.secretKey(htlc.node), bytesOf(keyed.graph.nodeId(htlc.node))];
    state.blockHeight = chainHeight?.() ?? state.blockHeight;
    let onion: ReturnType<typeof readOnion>;
    try {
      const details = { ...htlc, direction: 'received', id: 0n } as const;
      onion = readOnion(details, { nodeId, ecdh: (publicKey) => secp256k1.ecdh(publicKey, secretKey) });
    } catch (error) {
      if (!(error instanceof OnionError)) throw error;
      const { sha256OfOnion } = error.failure;
      return this.#answer(htlc, { kind: 'malformed', sha256OfOnion, failureCode: failureCode(error.failure) });
    }
    const { instruction } = onion;
    htlc.sharedSecret = onion.sharedSecret;
    htlc.introducedOnionHash = onion.introducedOnionHash;
    if (instruction.type === 'fail') return this.#fail(htlc, instruction.failure);
    if (instruction.type === 'receive') return this.#receive(htlc, instruction.payload);
    const [{ amountMsat, cltvExpiry }, edge] = [htlc, edgeOf(htlc)];
    const inboundFee = edge === undefined ? undefined : keyed.policy(edge ^ 1)?.inboundFee;
    this.#forward(htlc, instruction.next, { amountMsat, cltvExpiry, inboundFee });
  }

  #forward(htlc: Htlc, next: NextHop, incoming: Incoming | undefined): void {
    const { keyed, balances, state, gateways } = this.#parts;
    const { node, paymentHash, serial: upstream } = htlc;
    const { amountMsat, cltvExpiry, onion, pathKey } = next;
    const named = namedEdge(keyed, node, next.to);
    if (named === undefined) {
      this.#enter(htlc, { name: 'forwarded', outgoingMsat: amountMsat, exit: onionKey(onion) });
      const offer = { type: 'offer', paymentHash, next, ...(incoming && { incoming }) } as const;
      return gateways.tell(node, offer) ? undefined : this.#fail(htlc, { type: 'unknown_next_peer' });
    }
    const edge = incoming ? choose(incoming, next, state.blockHeight, graphChoices(this.#parts, named, next)) : named;
    if (typeof edge !== 'number') return this.#fail(htlc, edge);
    if (!balances.offer(edge, amountMsat)) return this.#fail(htlc, channelFailure(new Uint8Array()));
    this.#enter(htlc, { name: 'forwarded', outgoingMsat: amountMsat });
    const add = { amountMsat, paymentHash, cltvExpiry, onionRoutingPacket: onion, ...(pathKey && { pathKey }) };
    this.#arrive(keyed.source(edge ^ 1), { type: 'edge', edge, upstream }, add);
  }

  #receive(htlc: Htlc, payload: FinalPayload): void {
    const { state } = this.#parts;
    const earlier = this.htlcs.filter(
      ({ node, phase, paymentHash }) =>
        node === htlc.node && phase.name === 'accepted' && equals(paymentHash, htlc.paymentHash),
    );
    const verdict = judgePart(state, htlc, payload, earlier, this.#now());
    if (verdict.type === 'fail') return this.#fail(htlc, verdict.failure);
    if (verdict.type === 'wait') {
      const first = earlier[0]?.phase;
      const untilMs = first?.name === 'accepted' ? first.untilMs : this.#now() + MPP_TIMEOUT_MS;
      const { amtToForwardMsat } = payload;
      return this.#enter(htlc, { name: 'accepted', untilMs, amtToForwardMsat, totalMsat: verdict.totalMsat });
    }
    const parts = [...earlier, htlc];
    const receivedMsat = sumOf(parts.map(({ amountMsat }) => amountMsat));
    delete state.invoices[hexOf(htlc.paymentHash)];
    Object.assign(this.#receiptOf(htlc), { payee: htlc.node, receivedMsat });
    credit(state.gainedMsat, htlc.node, receivedMsat);
    for (const part of parts) this.#fulfill(part, verdict.preimage, undefined);
  }

  /** Passes on how the outgoing HTLC of a forward or a payment was removed (BOLT 4, "Returning Errors"). */
  #passBack(htlc: Htlc, removal: HtlcRemoval): void {
    const { state } = this.#parts;
    const isPayer = htlc.source.type === 'payer';
    if (removal.kind === 'fulfilled' && htlc.phase.name === 'forwarded') {
      const gainedMsat = (isPayer ? 0n : htlc.amountMsat) - htlc.phase.outgoingMsat;
      credit(state.gainedMsat, htlc.node, gainedMsat);
      if (isPayer) this.#receiptOf(htlc).isFromStandIn = true;
      else this.#receiptOf(htlc).feesMsat.push(gainedMsat);
    }
    if (isPayer) this.#tellPayer(htlc, removal);
    else if (removal.kind === 'fulfilled')
      this.#fulfill(htlc, removal.paymentPreimage, removal.attribution, removal.fulfillmentPayload);
    else if (removal.kind === 'failed') this.#fail(htlc, removal);
    else this.#fail(htlc, failureFromMalformed(removal.failureCode, removal.sha256OfOnion));
  }

  #fulfill(htlc: Htlc, paymentPreimage: Uint8Array, downstream: Uint8Array | undefined, payload?: Uint8Array): void {
    const heldMs = this.#now() - htlc.receivedAtMs;
    const wrapped = wrapFulfillment(htlc.sharedSecret as Uint8Array, heldMs, payload, downstream);
    this.#answer(htlc, { kind: 'fulfilled', paymentPreimage, ...wrapped });
  }

  /** Fails an HTLC with the stand-in's own failure, or with that of a later node. A blinded path hides both. */
  #fail(htlc: Htlc, cause: FailureMessage | Extract<HtlcRemoval, { kind: 'failed' }>): void {
    const { sharedSecret, introducedOnionHash: sha256OfOnion } = htlc;
    if (sharedSecret === undefined) return this.#tellPayer(htlc, undefined);
    const told = sha256OfOnion === undefined ? cause : ({ type: 'invalid_onion_blinding', sha256OfOnion } as const);
    const [packet, downstream] = 'kind' in told ? [told.reason, told.attribution] : [signFailure(sharedSecret, told)];
    const wrapped = wrapFailure(sharedSecret, this.#now() - htlc.receivedAtMs, packet, downstream);
    this.#answer(htlc, { kind: 'failed', ...wrapped });
  }

  #answer(htlc: Htlc, removal: HtlcRemoval): void {
    const untilMs = this.#now() + this.#latencyMs(htlc);
    this.#enter(htlc, { name: 'returning', untilMs, removal: masked(htlc, removal) });
  }

  #returned(htlc: Htlc, removal: HtlcRemoval): void {
    const { state, balances, gateways } = this.#parts;
    const { source } = htlc;
    if (source.type === 'gateway') {
      this.#enter(htlc, { name: 'removing', removal });
      gateways.tell(htlc.node, { type: 'remove', key: source.key, removal });
      return;
    }
    delete state.htlcs[htlc.serial];
    if (source.type !== 'edge') return;
    balances.resolve(source.edge, htlc.amountMsat, removal.kind === 'fulfilled');
    this.#passBack(state.htlcs[source.upstream] as Htlc, removal);
  }

  /** The HTLC has left the gateway's real channel. On chain, that can happen before the stand-ins have resolved it. */
  #ended(htlc: Htlc | undefined, isPaid: boolean): void {
    if (htlc?.source.type !== 'gateway') return;
    if (isPaid) credit(this.#parts.state.bridgedMsat, htlc.node, htlc.amountMsat);
    if (htlc.phase.name === 'removing') delete this.#parts.state.htlcs[htlc.serial];
    else htlc.source = { type: 'expired' };
  }

  #tellPayer(htlc: Htlc, removal: HtlcRemoval | undefined): void {
    const onResolved = this.#payers.get(htlc.serial);
    delete this.#parts.state.htlcs[htlc.serial];
    this.#payers.delete(htlc.serial);
    // The payer may be in the middle of sending its parts.
    this.#work.after(0, () => onResolved?.(removal));
  }

  #receiptOf({ paymentHash }: Htlc): Receipt {
    return (this.#parts.state.receipts[hexOf(paymentHash)] ??= { feesMsat: [] });
  }

  #latencyMs(htlc: Htlc): number {
    return this.#parts.conditions.latencyMs(htlc.node, edgeOf(htlc));
  }

  #now(): number {
    return this.#parts.clocks.work.now();
  }
}

const edgeOf = ({ source }: Htlc): number | undefined => (source.type === 'edge' ? source.edge : undefined);
