import { createActor, waitFor, type Actor, type SnapshotFrom } from 'xstate';
import type { Funding } from '../../../../machines/channel/data.ts';
import {
  ANSWER_MS,
  towerLinkMachine,
  type TowerLinkEffect,
  type TowerLinkEvent,
} from '../../../../machines/tower/tower-link.machine.ts';
import {
  decodeOwnMessage,
  encodeOwnMessage,
  isOwnMessage,
  type ChannelStanding,
  type OwnMessage,
  type OwnMessageOf,
} from '../../../../protocols/watchtower/own-messages.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import { messageOf } from '../../network/errors.ts';
import type { ConnectionTaker, TowerConnection } from '../../network/tower-transport.ts';
import { checkDelayMs } from '../check-times.ts';
import type { LinkOptions } from '../client-options.ts';
import type { LinkStatus, TowerClient } from '../tower-client.ts';
import type { TowerCheck } from '../tower-store.ts';
import { drillCommitment, drillFailure, LAG_BLOCKS } from './drill.ts';
import { addStandings, helloOf, nodeKeyOf } from './handshake.ts';
import { TowerKnowledge, type Batch } from './tower-knowledge.ts';

const NOT_OWN =
  'this tower URI is for third-party watchtower clients: add it without --own, or get an owner URI with `runnel tower invite --own`';

type Snapshot = SnapshotFrom<typeof towerLinkMachine>;

/** The state of one connection attempt and of the resulting connection. */
interface Attempt {
  readonly ending: AbortController;
  readonly standings: ChannelStanding[];
  connection?: TowerConnection;
  batch?: Batch;
  onDrilled?: (drilled: OwnMessageOf<'drilled'> | undefined) => void;
}

/**
 * The client for our own tower, meaning a tower operated by the node's owner. This class runs `towerLinkMachine` and
 * performs that statechart's effects.
 */
export class OwnTowerClient implements TowerClient {
  readonly #options: LinkOptions;
  readonly #knowledge: TowerKnowledge;
  readonly #actor: Actor<typeof towerLinkMachine>;
  readonly #effects: TowerLinkEffect[] = [];
  #attempt: Attempt | undefined;
  #covered: { readonly atMs: number; readonly lag: string | undefined } | undefined;
  #drill: Promise<TowerCheck> | undefined;
  #cancelTimer: () => void = () => {};
  #cancelDrillTimer: () => void = () => {};

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#knowledge = new TowerKnowledge(options);
    this.#actor = createActor(towerLinkMachine, { input: { emit: (effect) => void this.#effects.push(effect) } });
    this.#actor.start();
    this.#planDrill(options.store.lastCheck(options.tower.id));
    this.#performEffects();
  }

  get status(): LinkStatus {
    const snapshot = this.#actor.getSnapshot();
    const { problem, isRefused } = snapshot.context;
    const isCovering =
      snapshot.matches({ connection: 'covering' }) && problem === undefined && this.#covered !== undefined;
    const state = isCovering ? 'covering' : problem === undefined ? 'connecting' : isRefused ? 'refused' : 'away';
    return { state, problem, coveredAtMs: this.#covered?.atMs, lag: isCovering ? this.#covered?.lag : undefined };
  }

  covers(channel: LiveChannel): boolean {
    return this.status.state === 'covering' || this.#knowledge.revocationsOf(channel) >= channel.data.remoteRevocations;
  }

  changed(channel: LiveChannel): void {
    if (this.#is({ connection: { covering: 'current' } }) && this.#knowledge.lacks(channel))
      this.#send({ type: 'changed' });
  }

  async reach(): Promise<void> {
    this.#send({ type: 'hurry' });
    await waitFor(this.#actor, (snapshot) => !snapshot.hasTag('waiting'));
  }

  async check(): Promise<TowerCheck> {
    await this.reach();
    const { state, problem = 'the node is stopping' } = this.status;
    if (state === 'covering') this.#send({ type: 'drillDue' });
    const unchecked = {
      atMs: this.#options.clock.now(),
      channels: 0,
      failure: state === 'covering' ? undefined : problem,
    };
    return (this.#is({ drill: 'asked' }) && this.#drill) || unchecked;
  }

  async stop(): Promise<void> {
    // Send the remaining states before we stop. A recent payment may have revoked a state, and we rely on the tower to
    // protect us while we are offline.
    if (this.#is({ connection: 'covering' })) this.#say(this.#knowledge.batch().messages);
    await this.#end();
  }

  async leave(): Promise<boolean> {
    await this.#end();
    return requestDeletion(this.#options);
  }

  #is(state: Parameters<Snapshot['matches']>[0]): boolean {
    return this.#actor.getSnapshot().matches(state);
  }

  #send(event: TowerLinkEvent): void {
    this.#actor.send(event);
    this.#performEffects();
    if (event.type !== 'changed') this.#options.onStatus();
  }

  #performEffects(): void {
    for (let effect = this.#effects.shift(); effect !== undefined; effect = this.#effects.shift())
      this.#perform(effect);
  }

  #perform(effect: TowerLinkEffect): void {
    const { clock } = this.#options;
    switch (effect.type) {
      case 'setTimer':
        this.#cancelTimer();
        this.#cancelTimer = clock.setTimer(effect.delayMs, () => this.#send({ type: 'timer' }));
        return;
      case 'dial':
        return this.#dial();
      case 'hangUp':
        return void this.#disconnect();
      case 'sendHello':
        return this.#say([helloOf(this.#options)]);
      case 'sendCover':
        if (this.#attempt !== undefined) this.#say((this.#attempt.batch = this.#knowledge.batch()).messages);
        return;
      case 'runDrill':
        this.#drill = this.#runDrill();
    }
  }

  #dial(): void {
    const { transport, tower } = this.#options;
    const attempt: Attempt = (this.#attempt = { ending: new AbortController(), standings: [] });
    const send = (event: TowerLinkEvent): void => void (this.#attempt === attempt && this.#send(event));
    const take: ConnectionTaker = (connection) => {
      attempt.connection = connection;
      if (this.#attempt !== attempt) void connection.close();
      return { onMessage: (bytes) => this.#take(attempt, bytes), onEnd: (problem) => send({ type: 'lost', problem }) };
    };
    transport.dial(tower.address, nodeKeyOf(this.#options), attempt.ending.signal, take).then(
      () => send({ type: 'connected' }),
      (error: unknown) => send({ type: 'lost', problem: messageOf(error) }),
    );
  }

  async #disconnect(): Promise<void> {
    const attempt = this.#attempt;
    this.#attempt = undefined;
    attempt?.ending.abort();
    attempt?.onDrilled?.(undefined);
    await attempt?.connection?.close();
  }

  async #end(): Promise<void> {
    this.#actor.send({ type: 'stop' });
    this.#cancelTimer();
    this.#cancelDrillTimer();
    this.#warnOfUnknown([]);
    await this.#disconnect();
  }

  #say(messages: readonly OwnMessage[]): void {
    this.#attempt?.connection?.send(messages.map(encodeOwnMessage));
  }

  #take(attempt: Attempt, bytes: Uint8Array): void {
    if (!isOwnMessage(bytes)) return this.#send({ type: 'refused', problem: NOT_OWN });
    const message = decodeOwnMessage(bytes);
    if (message.type === 'refused')
      this.#send({ type: 'refused', problem: `it says “${printableText(message.reason)}”` });
    else if (message.type === 'standing' && this.#is({ connection: 'comparing' })) this.#compare(attempt, message);
    else if (message.type === 'covered' && this.#is({ connection: { covering: 'sending' } }))
      this.#confirm(attempt, message);
    else if (message.type === 'drilled') attempt.onDrilled?.(message);
    else this.#send({ type: 'lost', problem: `it sent an unexpected ${message.type}` });
  }

  #compare({ standings }: Attempt, message: OwnMessageOf<'standing'>): void {
    if (!addStandings(standings, message)) return;
    const { outdated, agreed, unknown } = this.#knowledge.compare(standings.splice(0));
    for (const { index: channelIndex } of outdated)
      this.#options.dispatcher.submit({ to: 'channel', channelIndex, event: { type: 'outdated' } });
    this.#options.onAgreed?.(agreed);
    this.#warnOfUnknown(unknown);
    this.#send({ type: 'compared' });
  }

  #warnOfUnknown(outpoints: readonly Funding[]): void {
    const { alarms, tower } = this.#options;
    const key = `tower-${tower.id}`;
    if (outpoints.length === 0) return alarms.clear('state_lost', key);
    const some = outpoints.slice(0, 3).map(outpointKey).join(', ');
    const message = `the tower ${tower.name} watches channels that this node's database lacks (${outpoints.length}, such as ${some}): the database is stale, and only a restore from a newer channel backup can recover their funds (docs/operating/backup.md)`;
    alarms.raise('state_lost', key, { message });
  }

  #confirm({ batch }: Attempt, { height }: OwnMessageOf<'covered'>): void {
    const { clock, blockHeight } = this.#options;
    batch?.confirm();
    const lag =
      height < blockHeight() - LAG_BLOCKS ? `it is at block ${height}, and this node at ${blockHeight()}` : undefined;
    this.#covered = { atMs: clock.now(), lag };
    this.#send({ type: 'covered', hasRevocation: this.#knowledge.punishable().next().done !== true });
    if (this.#knowledge.lacksAny) this.#send({ type: 'changed' });
  }

  async #runDrill(): Promise<TowerCheck> {
    const { clock, store, tower, logger } = this.#options;
    const attempt = this.#attempt;
    const channels = [...this.#knowledge.punishable()];
    let failure: string | undefined;
    for (const channel of channels) failure ??= await this.#drillOne(attempt, channel).catch(messageOf);
    const isBroken = this.#attempt !== attempt;
    if (isBroken) failure = 'the connection was lost during the check';
    const check = { atMs: clock.now(), channels: channels.length, failure };
    if (this.#is({ connection: 'stopped' })) return check;
    try {
      store.saveCheck(tower.id, check);
    } catch (error) {
      logger.warn({ err: error, failure }, `the check of the tower ${tower.name} could not be written`);
    }
    this.#planDrill(check);
    this.#send({ type: isBroken ? 'drillBroken' : 'drillEnded' });
    return check;
  }

  /**
   * Tests the tower with a fake breach of one channel. Returns the reason if the tower fails the test, and undefined
   * otherwise.
   */
  async #drillOne(attempt: Attempt | undefined, channel: LiveChannel): Promise<string | undefined> {
    const { funding } = channel.data;
    const revocations = this.#knowledge.revocationsOf(channel);
    if (attempt === undefined || this.#attempt !== attempt || funding === undefined || revocations === 0)
      return undefined;
    const commitment = drillCommitment(channel, revocations, this.#options);
    const answer = new Promise<OwnMessageOf<'drilled'> | undefined>((resolve) => (attempt.onDrilled = resolve));
    this.#say([{ type: 'drill', funding, commitment: commitment.toBuffer() }]);
    const drilled = await answerWithin(this.#options.clock, ANSWER_MS, answer);
    const failure = drilled ? await drillFailure(commitment, drilled, this.#options) : 'it sent no penalty in time';
    return failure && `for channel ${outpointKey(funding)}, ${failure}`;
  }

  #planDrill(last: TowerCheck | undefined): void {
    const { clock } = this.#options;
    const delayMs = last === undefined ? 0 : checkDelayMs(last, clock.now());
    this.#cancelDrillTimer();
    this.#cancelDrillTimer = clock.setTimer(delayMs, () => this.#send({ type: 'drillDue' }));
  }
}

/**
 * Asks a tower to delete our channels, and returns whether the tower confirmed the deletion. We open a separate
 * connection and send no channel updates on it, so that the deletion works even if the tower rejects our updates.
 */
async function requestDeletion(options: LinkOptions): Promise<boolean> {
  const { transport, tower, clock } = options;
  const ending = new AbortController();
  const standings: ChannelStanding[] = [];
  let connection: TowerConnection | undefined;
  const confirmed = new Promise<boolean>((resolve) => {
    const take: ConnectionTaker = (made) => {
      connection = made;
      made.send([encodeOwnMessage(helloOf(options))]);
      const onMessage = (bytes: Uint8Array): void => {
        const message = decodeOwnMessage(bytes);
        if (message.type !== 'standing') return resolve(message.type === 'covered');
        if (!addStandings(standings, message)) return;
        const knowledge = new TowerKnowledge(options);
        knowledge.compare(standings);
        made.send(knowledge.farewell().map(encodeOwnMessage));
      };
      return { onMessage, onEnd: () => resolve(false) };
    };
    transport.dial(tower.address, nodeKeyOf(options), ending.signal, take).catch(() => resolve(false));
  });
  const isConfirmed = await answerWithin(clock, ANSWER_MS, confirmed);
  ending.abort();
  await connection?.close();
  return isConfirmed === true;
}
