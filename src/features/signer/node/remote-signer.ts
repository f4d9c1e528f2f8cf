import type { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { AddHtlcCommand, ExternalChannelEvent } from '../../../../machines/channel/events.ts';
import { isForceable } from '../../../../machines/channel/lifecycle.ts';
import { highestPendingFeerate } from '../../../../machines/channel/updates/fee-exposure.ts';
import { toHostPort } from '../../../../protocols/gossip/node-address.ts';
import { MAX_POINTS, standings, type Standing } from '../../../../protocols/signer/messages.ts';
import { sumOf, toMsat, toSatFloor } from '../../../../protocols/units.ts';
import type { TowerAddress } from '../../../../protocols/watchtower/tower-address.ts';
import { decode } from '../../../../protocols/wire/codec.ts';
import { decodeMessage, type MessageOf } from '../../../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';
import type { NodeApi } from '../../../api/contract.ts';
import type { SignerInfo } from '../../../api/contract/node.ts';
import type { CoreParts, RemoteSigner } from '../../../api/core-parts.ts';
import { LOCKED_OUT_ADVICE } from '../../../common/alarms/alarm-advice.ts';
import type { Recovery } from '../../../lightning/backup/backups.ts';
import { nameOf } from '../../../lightning/chain/onchain-resolver.ts';
import type { Effects } from '../../../lightning/channels/channel-outbox.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { TowerTransport } from '../../../lightning/network/tower-transport.ts';
import { feerateCapAt } from '../max-loss.ts';
import { defaultSignerPolicy } from '../rules.ts';
import { withinSignerLimits } from './api-limits.ts';
import { chainProblemOf } from './chain-problem.ts';
import type { RemoteKeys } from './keys.ts';
import { pendingOf, SignerLink, type Pending, type Refused } from './link.ts';
import { OfferForecast, type OfferRefusal } from './offers.ts';
import { SignerOutbox } from './outbox.ts';
import { SignerSpends } from './spends.ts';

/** The node has keys for this many new channels, each with the points of its first commitments. */
const SPARE_CHANNELS = 24;
const SPARE_POINTS = 8;
/** The node fetches more points when it has fewer than this many ahead. A `revoke_and_ack` needs the one after next. */
const MIN_POINTS_AHEAD = 6;
/** A restart of the signer takes less, and raises no alarm. */
const PATIENCE_MS = 10_000;
/** An alarm about the limit, or about a refusal that blocks no channel, stays for this long. */
const NOTICE_MS = 60 * 60_000;

const LIMIT_ADVICE =
  "the node has not asked its signer, and this alarm ends after an hour; to allow more, run `runnel signer approve <invoice or address>` on the signer's machine, or raise daily_limit_sat there";

/** The node's side of its validating signer. */
export class LinkedSigner implements RemoteSigner {
  readonly spends: SignerSpends;
  readonly #node: CoreParts;
  readonly #keys: RemoteKeys;
  readonly #link: SignerLink;
  readonly #forecast: OfferForecast;
  readonly #outbox: SignerOutbox;
  readonly #where: string;
  readonly #tasks: CoreParts['tasks'];
  readonly #fetching = new Set<number>();
  readonly #tried = Promise.withResolvers<void>();
  readonly #reached = Promise.withResolvers<void>();
  /** The signer's confirmed channels that the node did not know when the two last compared. */
  #unknown: number[] = [];
  #raised = new Set<string>();
  /** The channels that have an alarm because they wait for a refused step. */
  readonly #waiting = new Set<number>();

  constructor(node: CoreParts, keys: RemoteKeys, transport: TowerTransport, address: TowerAddress) {
    const { node: identity } = keys.signer;
    this.#node = node;
    this.#keys = keys;
    this.#where = toHostPort(address);
    this.#tasks = node.tasks.child();
    this.#link = new SignerLink({
      transport,
      address,
      key: { publicKey: identity.nodeId, ecdh: (publicKey) => identity.ecdh(publicKey) },
      tasks: node.tasks.child(),
      hello: () => pendingOf({ type: 'channels' }, { onDone: (result) => this.#compare(decode(standings, result)) }),
      onTaprootAccount(account) {
        keys.takeTaprootAccount(account);
        node.wallet.watchAddresses();
      },
      onSettled: (pending) => this.#outbox.settled(pending),
      onChange: () => this.#changed(),
    });
    this.#forecast = new OfferForecast(node, this.#link);
    this.#outbox = new SignerOutbox(node, this.#link, this.#forecast, (...refused) => this.#refused(...refused));
    this.spends = new SignerSpends(node, this.#link, (refusal) => this.#refused(undefined, refusal));
    this.#outbox.load();
    node.announcements.askSigner = (channelIndex, shortChannelId, use) => {
      const onDone = (result: Uint8Array): void => use(decodeMessage(result) as MessageOf<'announcement_signatures'>);
      this.#link.push([
        pendingOf({ type: 'announce', channelIndex, shortChannelId }, { onDone, onRefused: () => true }),
      ]);
    };
  }

  async start(recovery: Recovery): Promise<Recovery> {
    const { feed, tasks, options } = this.#node;
    tasks.signal.addEventListener('abort', () => this.#reached.resolve());
    this.#link.start();
    await Promise.race([this.#tried.promise, this.#tasks.sleep(PATIENCE_MS)]);
    if (feed.tip !== undefined) return recovery;
    // A new node must learn where the signer's wallet begins, and which channel indexes the signer has used.
    if (!this.#link.signs) options.logger.warn(`waiting for the signer at ${this.#where}: ${this.#link.problem}`);
    await this.#reached.promise;
    const { seed: _seed, ...others } = recovery;
    return { scanFromHeight: this.#link.status?.firstHeight ?? 0, ...others };
  }

  stop(): void {
    this.#link.stop();
  }

  limits(): { readonly maxHtlcs: number; readonly maxFeeratePerKw: number } {
    return this.#link.status ?? { maxHtlcs: defaultSignerPolicy.maxHtlcs, maxFeeratePerKw: feerateCapAt(0) };
  }

  /** Keeps a feerate out of the channel that the signer would refuse, since we could not take back the peer's. */
  screen({ data }: LiveChannel, event: ExternalChannelEvent): ExternalChannelEvent {
    const update = event.type === 'message' ? event.message : event;
    if (update.type !== 'setFeerate' && update.type !== 'update_fee') return event;
    const { feeratePerKw } = update;
    const maxFeeratePerKw = Math.max(this.limits().maxFeeratePerKw, highestPendingFeerate(data));
    if (feeratePerKw <= maxFeeratePerKw) return event;
    return update.type === 'setFeerate'
      ? { type: 'setFeerate', feeratePerKw: maxFeeratePerKw }
      : { type: 'feerateRefused', feeratePerKw, maxFeeratePerKw };
  }

  refuseOffer(channel: LiveChannel, add: AddHtlcCommand): OfferRefusal | undefined {
    return this.#noting(this.#forecast.check(channel, add));
  }

  refusePayment({
    amountMsat,
    paymentHash,
  }: Pick<AddHtlcCommand, 'amountMsat' | 'paymentHash'>): OfferRefusal | undefined {
    const isApproved = this.#forecast.isApproved({ kind: 'payment', subject: paymentHash, amountMsat });
    return this.#noting(this.#forecast.refusalOf(isApproved ? 0n : amountMsat));
  }

  refuseWithdrawal({ outs }: Transaction): OfferRefusal | undefined {
    const { wallet } = this.#node;
    const isFree = ({ script, value }: (typeof outs)[number]): boolean =>
      wallet.owns(script) ||
      wallet.cold.owns(script) ||
      this.#forecast.isApproved({ kind: 'withdrawal', subject: script, amountMsat: toMsat(value) });
    const paidMsat = toMsat(sumOf(outs.filter((output) => !isFree(output)).map(({ value }) => value)));
    const reason = this.spends.lagFault;
    if (reason !== undefined) return { code: 'signer_refused', reason };
    return this.#noting(this.#forecast.refusalOf(paidMsat, 'the withdrawal'));
  }

  refuseChannels(count: number, peersFeeratePerKw?: number): PeerText | undefined {
    if (!this.#link.signs) return peerText`the node's signer is unreachable: try again later`;
    const { maxFeeratePerKw } = this.limits();
    if (peersFeeratePerKw === undefined && this.spends.lagFault !== undefined) return this.spends.lagFault;
    if (peersFeeratePerKw !== undefined && peersFeeratePerKw > maxFeeratePerKw)
      return peerText`expected a feerate of at most ${maxFeeratePerKw} sat/kw, got ${peersFeeratePerKw}`;
    const hasKeys =
      this.#keys.hasSpare(this.#node.channels.nextIndex) &&
      this.#keys.hasSpare(this.#node.channels.nextIndex + count - 1);
    return hasKeys
      ? undefined
      : peerText`the node's signer provides keys for at most ${SPARE_CHANNELS} channels at once: try again`;
  }

  intercept(channel: LiveChannel, event: ExternalChannelEvent, before: ChannelData, effects: Effects): Effects {
    const { index, data } = channel;
    if (data.localSignatures !== undefined && before.localSignatures === undefined) this.#keys.opened(index);
    if (data.localCommitmentNumber > before.localCommitmentNumber) this.#link.push(this.#pointsFor(channel), false);
    // The next channel reuses the keys of one that has signed nothing.
    if (channel.lifecycle === 'abandoned' && (data.isOpener || data.funding !== undefined)) this.#keys.abandoned(index);
    return this.#outbox.intercept(channel, event, before, effects);
  }

  info(): SignerInfo {
    const { state, status, problem, signs } = this.#link;
    const chainProblem = signs && status !== undefined ? chainProblemOf(status, this.#node.feed.height) : undefined;
    return {
      address: this.#where,
      state,
      ...(!signs && state !== 'catchingUp' && { problem }),
      ...(chainProblem !== undefined && { chainProblem }),
      ...(this.#link.isLockedOut && { lockedOut: true }),
      numRequests: this.#link.queued.length,
      ...(status && {
        blockHeight: status.height,
        dailyLimitSat: toSatFloor(status.spendingLimitMsat),
        remainingSat: toSatFloor(this.#forecast.remainingMsat),
        dailyFeeLimitSat: toSatFloor(status.feeLimitMsat),
        remainingFeeSat: toSatFloor(status.remainingFeeMsat),
        remainingChannels: status.remainingChannels,
      }),
    };
  }

  limit<Api extends NodeApi>(api: Api): Api {
    return withinSignerLimits(this.#node, api);
  }

  persist(): void {
    this.#keys.persist();
    this.#outbox.persist();
  }

  committed(): void {
    this.#keys.committed();
    this.#forecast.committed();
    const requests = this.#outbox.committed();
    this.#link.push(requests.concat(this.#spareKeys()));
    this.#outbox.release();
  }

  reset(): void {
    this.#forecast.reset();
    this.#outbox.reset();
  }

  /** Compares the two sides' channels, each time that the node has reached its signer. */
  #compare(list: readonly Standing[]): void {
    const { channels, dispatcher, options } = this.#node;
    const { firstIndex = 0, nextIndex = 0, unreadyChannels = [] } = this.#link.status ?? {};
    const theirs = new Map(list.map((standing) => [standing.channelIndex, standing]));
    const isOpening = (index: number): boolean =>
      this.#link.queued.some(({ request }) => request.type === 'open' && request.channelIndex === index);
    for (const channel of channels.all()) {
      const { index: channelIndex, data, lifecycle } = channel;
      const mayBeForgotten = !data.isOpener && data.shortChannelId === undefined;
      if (!isForceable(lifecycle) && lifecycle !== 'failed') continue;
      // The signer may have resolved the channel in blocks that the node has not read yet.
      const isResolved = channelIndex >= firstIndex && channelIndex < nextIndex;
      if (!theirs.has(channelIndex) && (isResolved || mayBeForgotten || isOpening(channelIndex))) continue;
      const loser = loserOf(data, theirs.get(channelIndex));
      if (loser === undefined) this.#link.push(this.#pointsFor(channel), false);
      else {
        options.logger.error(
          `the ${loser} has lost the latest state of channel ${nameOf(channel)}: asking the peer to close it`,
        );
        this.#link.dropChannel(channelIndex);
        dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'outdated', isBySigner: true } });
      }
    }
    const ended = new Set(channels.endedIndexes());
    this.#unknown = [...theirs.keys()].filter((index) => !ended.has(index) && !unreadyChannels.includes(index));
    this.#unknown = this.#unknown.filter((index) => channels.get(index) === undefined);
    channels.skipTo(nextIndex);
    this.#link.push(this.#spareKeys(), false);
  }

  #pointsFor({ index, data: { localCommitmentNumber: latest } }: LiveChannel): Pending[] {
    if (this.#keys.pointsEnd(index) - latest >= MIN_POINTS_AHEAD) return [];
    // `channel_reestablish` may name either of the two commitments before the latest.
    return this.#fetch(index, Math.max(latest - 2, 0), false);
  }

  #spareKeys(): Pending[] {
    const first = this.#node.channels.nextIndex;
    if (
      this.#link.status === undefined ||
      (this.#keys.hasSpare(first) && this.#keys.hasSpare(first + SPARE_CHANNELS - 1))
    )
      return [];
    const indexes = Array.from({ length: SPARE_CHANNELS }, (_, offset) => first + offset);
    return indexes.flatMap((index) => (this.#keys.hasSpare(index) ? [] : this.#fetch(index, 0, true)));
  }

  #fetch(channelIndex: number, firstPoint: number, isSpare: boolean): Pending[] {
    if (this.#fetching.has(channelIndex)) return [];
    this.#fetching.add(channelIndex);
    const onDone = (result: Uint8Array): void => {
      this.#fetching.delete(channelIndex);
      this.#keys.take(channelIndex, firstPoint, result, isSpare);
    };
    const onRefused = (): boolean => this.#fetching.delete(channelIndex);
    const numPoints = isSpare ? SPARE_POINTS : MAX_POINTS;
    return [pendingOf({ type: 'keys', channelIndex, firstPoint, numPoints }, { onDone, onRefused })];
  }

  #changed(): void {
    const { alarms, channels } = this.#node;
    const { state, signs, status, refusals } = this.#link;
    this.#outbox.release();
    if (status !== undefined) this.#node.reserve.assumeAtLeast(status.reserveFeeratePerKw);
    if (signs) this.#reached.resolve();
    if (signs || state === 'unreachable') this.#tried.resolve();
    if (signs) {
      this.#tasks.cancel('unreachable');
      alarms.clear('signer_unreachable', 'signer');
    } else if (this.#tasks.timeOf('unreachable') === undefined) {
      const message = (): string =>
        `the signer at ${this.#where} is unreachable, so the node cannot pay, receive or forward: ${this.#link.problem}`;
      this.#tasks.after(
        PATIENCE_MS,
        () =>
          alarms.raise('signer_unreachable', 'signer', {
            message: message(),
            advice: this.#link.isLockedOut ? LOCKED_OUT_ADVICE : undefined,
          }),
        'unreachable',
      );
    }
    // The signer's own alarms appear on the node too, where the owner is looking.
    const due = new Map((status?.alarms ?? []).map(({ code, message }, place) => [`${code} ${place}`, message]));
    if (this.#unknown.length > 0) this.#unknown = this.#unknown.filter((index) => channels.get(index) === undefined);
    if (this.#unknown.length > 0)
      due.set(
        'unknown',
        'it has channels that this node has lost: restore the node from its backup, or close them with `runnel signer close`',
      );
    for (const key of this.#raised) if (!due.has(key)) alarms.clear('signer_alarm', key);
    for (const [key, message] of due) alarms.raise('signer_alarm', key, { message: `the signer says: ${message}` });
    this.#raised = new Set(due.keys());
    for (const channelIndex of this.#waiting) {
      if (refusals.has(channelIndex)) continue;
      this.#waiting.delete(channelIndex);
      alarms.clear('signer_refused', `channel-${channelIndex}`);
    }
  }

  #refused(channelIndex: number | undefined, { rule, reason }: Refused, waits = false): void {
    const channel = this.#node.channels.get(channelIndex ?? -1);
    const what = channel === undefined ? 'a request' : `a step of channel ${nameOf(channel)}`;
    const message = `the signer has refused ${what} by the rule ${rule}: ${reason}`;
    if (channelIndex === undefined || !waits) return this.#notice(rule, message);
    this.#waiting.add(channelIndex);
    const isMild = rule === 'signer_behind';
    this.#node.alarms.raise('signer_refused', `channel-${channelIndex}`, { message, channelIndex, isMild });
  }

  #noting(refusal: OfferRefusal | undefined): OfferRefusal | undefined {
    if (refusal?.code === 'signer_limit') this.#notice('spending_limit', refusal.reason, LIMIT_ADVICE);
    return refusal;
  }

  #notice(rule: string, message: string, advice?: string): void {
    const { alarms } = this.#node;
    alarms.raise('signer_refused', rule, { message, advice, isMild: true });
    this.#tasks.after(NOTICE_MS, () => alarms.clear('signer_refused', rule), rule);
  }
}

/** Returns which side has lost data. The signer may lag by one commitment, whose request the node still has. */
function loserOf(data: ChannelData, standing: Standing | undefined): 'node' | 'signer' | undefined {
  if (standing === undefined || standing.isRecovered) return 'signer';
  const numbers = ['localCommitmentNumber', 'remoteCommitmentNumber', 'remoteRevocations'] as const;
  if (numbers.some((name) => standing[name] > data[name])) return 'node';
  return data.localCommitmentNumber > standing.localCommitmentNumber + 1 ? 'signer' : undefined;
}
