/**
 * Plays a neighbour of the victim on the wire. It is the channel's chart without a node around it: it costs a fraction
 * of a node, does nothing by itself, and keeps every commitment that it ever had.
 */
import type { Transaction } from 'bitcoinjs-lib';
import {
  channelAt,
  createChannel,
  restoreChannel,
  type ChannelActor,
  type ChannelSnapshot,
  type ChannelStateValue,
} from '../../../../machines/channel/channel.ts';
import { affordableMsat } from '../../../../machines/channel/commitments/balances.ts';
import { localCommitment, remoteCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { channelIdOf, fundingOf, negotiated, type ChannelContext } from '../../../../machines/channel/context.ts';
import type { ChannelData, CommitmentSignatures } from '../../../../machines/channel/data.ts';
import type { ChannelEffect, HtlcNotice } from '../../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../../machines/channel/events.ts';
import { negotiatedFeatures } from '../../../../machines/channel/features.ts';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { defaultPolicy, type ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { onEachFunding, onFirstFunding, splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import type { Splice, SpliceRequest } from '../../../../machines/channel/splice/splice-data.ts';
import { inputsOf, type SpliceSigning } from '../../../../machines/channel/splice/transaction.ts';
import { commitmentWeight } from '../../../../machines/commitment/fees.ts';
import { newConstruction } from '../../../../machines/interactive/construction.ts';
import { encodeWitness } from '../../../../machines/interactive/witnesses.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { wireMessage, type ChannelKeys } from '../../../lightning/channels/channel-wire.ts';
import { signedSplice } from '../../../lightning/channels/splicing/splice-wire.ts';
import type { Network } from '../../../lightning/network/network.ts';
import type { Mesh } from '../simulated/mesh.ts';
import { signerOf } from '../simulated/signers.ts';
import { Commitment } from './commitment.ts';
import type { FeeMarket } from './market.ts';
import type { Action, Note } from './moves.ts';
import { PURSE_SCRIPT } from './purse.ts';
import { Valve } from './valve.ts';

/** A neighbour has neither gossip nor storage, which cost time and hold no money. */
const FEATURES = {
  option_data_loss_protect: 'required',
  var_onion_optin: 'required',
  option_static_remotekey: 'required',
  payment_secret: 'required',
  option_anchors: 'optional',
  option_channel_type: 'optional',
  option_scid_alias: 'optional',
  option_shutdown_anysegwit: 'optional',
  option_quiesce: 'optional',
  option_splice: 'optional',
} as const;

/** Only the victim's limits are tested, so a neighbour has none. */
export const POLICY: ChannelPolicy = {
  ...defaultPolicy,
  edition: 2,
  maxFeeratePerKw: 2 ** 31,
  maxDustHtlcExposureMsat: 2n ** 60n,
};

export class Neighbour {
  readonly name: string;
  readonly isHonest: boolean;
  readonly nodeId: NodeId;
  readonly signer: Signer;
  readonly keys: ChannelKeys;
  /** All commitments that either side has signed on any funding, the oldest first. */
  readonly commitments: Commitment[] = [];
  /** All attempts at a splice whose transaction was complete, by their txids. */
  readonly splices = new Map<string, Splice>();
  onNotice: (notice: HtlcNotice) => void = () => {};
  /** Called with each preimage that the victim sends, also if the neighbour pretends not to hear it. */
  onPreimage: (preimage: Uint8Array) => void = () => {};
  /** Called with the effects by which a new channel asks for its funding transaction, and for the broadcast of it. */
  onFunding: (effect: Extract<ChannelEffect, { type: 'fundChannel' | 'broadcastFunding' }>) => void = () => {};
  /** Called with each splice for which the neighbour has all signatures. It may have withheld its own. */
  onSigned: (splice: Transaction, isWithheld: boolean) => void = () => {};
  /** Returns what the neighbour adds to a splice of the victim. */
  joins: (feeratePerKw: number) => SpliceRequest | undefined = () => undefined;
  rewrites: (message: Message) => Message = (message) => message;
  readonly #incoming = new Valve((message) => this.#hear(message));
  readonly #outgoing = new Valve((message) => this.#send(message));
  readonly #sent: Message[] = [];
  readonly #features: Uint8Array;
  readonly #mesh: Mesh;
  readonly #note: Note;
  readonly #victimId: NodeId;
  readonly #network: Network;
  readonly #kept = new WeakSet<CommitmentSignatures>();
  #actor: ChannelActor;
  #effects: ChannelEffect[] = [];
  #fault: unknown;
  /** The neighbour sends tx_abort in place of its next message of this type in a splice. */
  #abortsAt: string | undefined;
  /** The chart has still to hear of such an abort, or the victim has still to answer it. */
  #abort: 'due' | 'sent' | undefined;
  #isCut = false;
  #hasLeft = false;

  /** A neighbour that is given only data opens that channel as soon as it is connected. */
  constructor(name: string, isHonest: boolean, channel: ChannelSnapshot | ChannelData, mesh: Mesh, note: Note) {
    const data = 'value' in channel ? channel.data : channel;
    this.name = name;
    this.isHonest = isHonest;
    this.signer = signerOf(name);
    this.nodeId = hexOf(this.signer.node.nodeId);
    this.keys = {
      node: this.signer.node,
      channel: this.signer.channel(data.channelIndex),
      onchain: this.signer.onchain,
    };
    const isZeroFee = formatOf(data) === 'zero_fee';
    this.#features = encodeFeatures({ ...FEATURES, ...(isZeroFee && { zero_fee_commitments: 'optional' }) });
    this.#mesh = mesh;
    this.#note = note;
    this.#victimId = hexOf(data.remoteNodeId);
    this.#network = mesh.hub.network(this.nodeId);
    const environment = {
      policy: POLICY,
      localPoint: (number: number) => this.keys.channel.perCommitmentPoint(number),
      emit: (effect: ChannelEffect) => void this.#effects.push(effect),
    };
    this.#actor = 'value' in channel ? restoreChannel(channel, environment) : createChannel(data, environment);
    this.#actor.subscribe({ error: (error) => void (this.#fault = error) });
    if ('value' in channel) {
      this.commitments.push(new Commitment(remoteCommitment(negotiated(data), this.context.htlcs)));
      this.tell({ type: 'restored' });
    }
    void this.#network.start({
      onPeerConnected: () => this.#send({ type: 'init', globalfeatures: new Uint8Array(), features: this.#features }),
      onPeerDisconnected: () => {
        for (const valve of [this.#incoming, this.#outgoing]) valve.drop();
        this.tell({ type: 'disconnected' });
      },
      onMessage: (_from, bytes) => this.#receive(decodeMessage(bytes)),
      onPeerAddress: () => {},
      onGossip: async () => 'ignore',
      onGossipDistrusted: () => true,
      isKept: () => true,
      onSyncRequest: async function* () {},
    });
  }

  get context(): ChannelContext {
    return this.#actor.getSnapshot().context;
  }

  get firstFunding(): Outpoint {
    return fundingOf(negotiated(onFirstFunding(this.context.data)));
  }

  /** Tells whether the neighbour can send updates now, be it that they are lost. */
  get isUsable(): boolean {
    const snapshot = this.#actor.getSnapshot();
    return !this.#hasLeft && snapshot.matches({ lifecycle: 'normal', connection: 'online', quiescence: 'active' });
  }

  /** Tells whether the neighbour is honest, is there, and keeps nothing back. */
  get answers(): boolean {
    return this.isHonest && !this.#hasLeft && !this.#isCut && this.#outgoing.isOpen;
  }

  get #isConnected(): boolean {
    return this.#actor.getSnapshot().matches({ connection: 'online' });
  }

  get spendableMsat(): Msat {
    return affordableMsat(negotiated(this.context.data), this.context.htlcs, 'local');
  }

  get receivableMsat(): Msat {
    return affordableMsat(negotiated(this.context.data), this.context.htlcs, 'remote');
  }

  ownCommitments(funding: Outpoint): Commitment[] {
    return this.commitments.filter((each) => !each.isVictims && each.spends(funding));
  }

  /** Gives events to the chart, and signs once for all of them. */
  tell(...events: readonly ExternalChannelEvent[]): void {
    if (this.#hasLeft) return;
    for (const event of events) this.#step(event);
    const snapshot = this.#actor.getSnapshot();
    if (snapshot.matches({ remoteCommitment: 'readyToSign', connection: 'online' })) this.#step({ type: 'turnEnded' });
  }

  /** An honest neighbour only falls silent, as if its machine had failed. */
  stall({ kind, way, only, ...stall }: Action<'stall' | 'withhold'>): void {
    const isIncoming = way === 'in' && !this.isHonest;
    (isIncoming ? this.#incoming : this.#outgoing).stall({ ...stall, only: only && !this.isHonest }, () => {
      this.#note(kind);
      const message = typeof stall.at === 'number' ? `message ${stall.at + 1}` : stall.at;
      const what = isIncoming ? `ignores ${message}` : `withholds its ${message}`;
      this.trace(`${what}${only && !this.isHonest ? '' : ', and all after it'}`);
    });
  }

  deliver({ count, isReversed }: Action<'deliver'>): void {
    // An honest neighbour's messages do not outlast its failure.
    if (this.isHonest) return this.comeBack();
    if (this.#outgoing.deliver(count, isReversed) + this.#incoming.deliver(count) > 0) this.#note('deliver');
  }

  repeat(back: number): void {
    const message = this.#sent.at(-back);
    if (message === undefined || !this.#isConnected) return;
    this.#send(message);
    this.#note('repeat');
  }

  abortAt(type: string): void {
    this.#abortsAt = type;
  }

  /** Proposes this feerate, or the highest that the neighbour can pay. Tells whether it has sent another than the present one. */
  setFeerate(wantedPerKw: number): boolean {
    const { data, htlcs } = this.context;
    const weight = commitmentWeight(formatOf(this.context.data), htlcs.size);
    const feeratePerKw = Math.min(
      wantedPerKw,
      Math.max(data.feeratePerKw, Math.floor(Number(this.spendableMsat) / weight)),
    );
    if (!this.isUsable) return false;
    // The chart sends none where BOLT 2 forbids it.
    if (!this.isHonest && (formatOf(data) === 'zero_fee' || !data.isOpener))
      this.#outgoing.pass({ type: 'update_fee', channelId: channelIdOf(data), feeratePerKw: wantedPerKw });
    else if (data.isOpener) this.tell({ type: 'setFeerate', feeratePerKw });
    return feeratePerKw !== data.feeratePerKw && this.context.data.feeUpdates.length > data.feeUpdates.length;
  }

  /** Keeps the commitments of a channel that it opened above the mempool's floor, as lnd and eclair do. */
  followFeerate(market: FeeMarket): void {
    const wanted = Math.max(Math.min(market.estimatePerKw(12) ?? 1_000, 2_500), Math.ceil(1.25 * market.floorPerKw));
    const { feeratePerKw, feeUpdates } = this.context.data;
    if (feeUpdates.length === 0 && wanted > 2 * feeratePerKw) this.setFeerate(wanted);
  }

  /** Tells the victim to close the channel, and leaves that to it. */
  sendError(): void {
    if (!this.#isConnected || this.#hasLeft) return;
    this.#send({ type: 'error', channelId: channelIdOf(this.context.data), data: new Uint8Array() });
    this.#note('error');
    this.leave();
  }

  goOffline(): void {
    if (this.#isConnected) this.#note('offline');
    this.#isCut = true;
    this.#mesh.hub.cut(this.nodeId, this.#victimId);
  }

  /** Ends a stall or an absence with a new connection. */
  comeBack(): void {
    const valves = [this.#incoming, this.#outgoing];
    const wasAway = !this.#isConnected || this.commitments.length === 0 || valves.some(({ isOpen }) => !isOpen);
    if (!wasAway && !this.#isCut) return;
    this.#mesh.hub.cut(this.nodeId, this.#victimId);
    this.#isCut = false;
    this.#mesh.clock.setTimer(100, () => {
      if (this.#isCut) return;
      this.#mesh.hub.heal(this.nodeId, this.#victimId);
      for (const valve of valves) valve.drop();
      for (const valve of valves) valve.deliver(undefined);
      this.#network.connect(this.#victimId).then(
        () => wasAway && this.commitments.length > 0 && this.#note('comeBack'),
        () => {},
      );
    });
  }

  /** The neighbour takes no further part in the channel, since that is on its way to the chain. */
  leave(): void {
    this.#hasLeft = true;
  }

  trace(what: string): void {
    this.#mesh.trace(() => `${this.name} ${what}`);
  }

  #receive(message: Message): void {
    if (message.type === 'update_fulfill_htlc') this.onPreimage(message.paymentPreimage);
    if (message.type === 'init') {
      const features = negotiatedFeatures(this.#features, message.features);
      this.tell({ type: 'connected', features });
      if (this.context.data.toLocalMsat === 0n && this.commitments.length === 0)
        this.tell({ type: 'open', pushMsat: 0n });
    } else if (message.type === 'ping') this.#send({ type: 'pong', ignored: new Uint8Array(message.numPongBytes) });
    // The chart would go on chain for an error. Here `Tactics` decides about that.
    else if (message.type === 'accept_channel' || ('channelId' in message && message.type !== 'error'))
      this.#incoming.pass(message);
  }

  #hear(message: Message): void {
    if (message.type === 'tx_abort' && this.#abort === 'sent') this.#abort = undefined;
    else this.tell({ type: 'message', message });
    if (message.type === 'splice_init' || message.type === 'tx_init_rbf') this.#join();
  }

  /** The chart adds nothing to a peer's splice, so it is started anew from a row in which it does. */
  #join(): void {
    const { data, htlcs, environment } = this.context;
    const { spliceConstruction: begun } = data;
    const spliceRequest = begun?.data.isInitiator === false ? this.joins(begun.data.feeratePerKw) : undefined;
    if (begun === undefined || spliceRequest === undefined) return;
    const { contribution, previousTransactions } = spliceRequest;
    const inputs = previousTransactions.map((prevtx, place) => ({
      prevtx,
      outputIndex: contribution.inputs[place]?.outputIndex ?? 0,
    }));
    const spliceConstruction = { ...begun, data: newConstruction(begun.data, inputs, contribution.outputs) };
    const value = this.#actor.getSnapshot().value as ChannelStateValue;
    this.#actor = channelAt(
      { value, data: { ...data, spliceRequest, spliceConstruction }, htlcs: [...htlcs.rows()] },
      environment,
    );
    this.#actor.subscribe({ error: (error) => void (this.#fault = error) });
  }

  #step(event: ExternalChannelEvent): void {
    this.#actor.send(event);
    if (this.#fault !== undefined) throw new Error(`the chart of ${this.name} threw`, { cause: this.#fault });
    if (this.context.data.localSignatures !== undefined) this.#keepOwnCommitments();
    for (const splice of splicesOf(this.context.data)) this.splices.set(displayTxid(splice.funding.txid), splice);
    const notices = this.#effects.splice(0).filter((effect) => this.#perform(effect));
    for (const notice of notices)
      if (notice.type === 'fundChannel' || notice.type === 'broadcastFunding') this.onFunding(notice);
      else this.onNotice(notice as HtlcNotice);
    if (this.#abort !== 'due') return;
    // The chart gives up the attempt for a tx_abort, and its answer is the one that the victim gets.
    this.#abort = 'sent';
    this.#step({
      type: 'message',
      message: { type: 'tx_abort', channelId: channelIdOf(this.context.data), data: new Uint8Array() },
    });
  }

  /** Returns true for a notice, which must wait until the messages of its event have left. */
  #perform(effect: ChannelEffect): boolean {
    if (effect.type === 'sendSigned') this.commitments.push(new Commitment(effect.commitment));
    if (effect.type === 'disconnect') void this.#network.disconnect(this.#victimId, effect.reason);
    if (effect.type === 'broadcastSplice')
      this.onSigned(this.#signed(effect.signing), this.#outgoing.singlesOut('tx_signatures'));
    const message = wireMessage(effect, this.context.data, this.keys);
    if (message === undefined) return /^(htlc|fundChannel|broadcastFunding)/.test(effect.type);
    const isOfPayment =
      message.type === 'commitment_signed' && !this.#actor.getSnapshot().matches({ funding: 'signing' });
    if (message.type === this.#abortsAt && !isOfPayment) {
      [this.#abortsAt, this.#abort] = [undefined, 'due'];
      this.#note('abort');
      this.trace(`aborts in place of its ${message.type}`);
    }
    if (this.#abort === 'due') return false;
    // The serial ids of the side that has not begun a splice are odd (BOLT 2, "The tx_add_input Message").
    if (message.type === 'tx_add_input' && message.serialId % 2n === 1n) this.#note('join');
    if (message.type !== 'tx_signatures') this.#outgoing.pass(message);
    else this.#outgoing.pass({ ...message, witnesses: message.witnesses.map(() => encodeWitness([PURSE_SCRIPT])) });
    return false;
  }

  /** The neighbour's inputs are coins of the purse, or pass for such. */
  #signed(signing: SpliceSigning): Transaction {
    const transaction = signedSplice(signing, this.keys);
    for (const [index, coin] of inputsOf(signing).coins.entries())
      if (coin !== undefined) transaction.setWitness(index, [PURSE_SCRIPT]);
    return transaction;
  }

  #send(message: Message): void {
    this.trace(`sends ${message.type}`);
    if ('channelId' in message) this.#sent.push(message);
    this.#network.send(this.#victimId, [encodeMessage(this.rewrites(message))]);
  }

  #keepOwnCommitments(): void {
    const { data, htlcs, environment } = this.context;
    for (const channel of onEachFunding(negotiated(data))) {
      const { localSignatures: signatures } = channel;
      if (signatures === undefined || this.#kept.has(signatures)) continue;
      this.#kept.add(signatures);
      this.commitments.push(
        new Commitment(localCommitment(channel, htlcs, environment.localPoint, 'latest'), signatures),
      );
    }
  }
}
