import { Transaction } from 'bitcoinjs-lib';
import { fromString } from 'uint8arrays';
import { ANSWER_MS } from '../../../../machines/tower/tower-link.machine.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { OwnMessageOf } from '../../../../protocols/watchtower/own-messages.ts';
import type { ChainEvent } from '../../../bitcoin/chain/chain.ts';
import { FeeSource } from '../../../bitcoin/sweep/fee-source.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { ConnectionHandlers, TowerConnection } from '../../../lightning/network/tower-transport.ts';
import type { Caller, Door } from '../door.ts';
import type { Invitation } from '../invitations.ts';
import type { DoorOptions } from '../tower-options.ts';
import { OwnConnection, type OwnConnectionOptions } from './own-connection.ts';
import { Penalties, type OwnBreach } from './penalties.ts';
import { WatchStore, type OwnNode } from './watch-store.ts';
import { WatchedChannels } from './watched-channels.ts';

const NOTHING = new Uint8Array();

/** The door for nodes of the tower's owner. They hand over their revocation keys, so the tower signs penalties itself. */
export class OwnDoor implements Door {
  readonly #options: DoorOptions;
  readonly #store: WatchStore;
  readonly #channels: WatchedChannels;
  readonly #penalties: Penalties;
  readonly #fees: FeeSource;
  readonly #connectionOptions: OwnConnectionOptions;
  /** A node has one connection. A new one replaces the old, which may have died unnoticed. */
  readonly #connections = new Map<string, OwnConnection>();

  constructor(options: DoorOptions) {
    this.#options = options;
    this.#store = new WatchStore(options.database);
    this.#channels = new WatchedChannels(this.#store, options.irrevocableDepth);
    this.#penalties = new Penalties(this.#store, options);
    this.#fees = new FeeSource(options.chain, options.logger);
    this.#connectionOptions = {
      ...options,
      store: this.#store,
      channels: this.#channels,
      drill: (ownNodeId, drill) => this.#drill(ownNodeId, drill),
      onEndingChanged: () => this.#punishIfCurrent(),
      onEnd: (connection) => {
        const key = keyOf(connection.caller.invitation.id, connection.caller.clientKey);
        if (this.#connections.get(key) === connection) this.#connections.delete(key);
      },
    };
  }

  /** Returns the nodes that have ever connected, oldest first. */
  nodes(): (OwnNode & { readonly isConnected: boolean })[] {
    return this.#store.nodes().map((node) => {
      const connection = this.#connections.get(keyOf(node.invitationId, node.nodeId));
      return { ...node, isConnected: connection !== undefined, heardAtMs: connection?.heardAtMs ?? node.heardAtMs };
    });
  }

  /** Returns the breaches that the tower still follows. */
  breaches(): OwnBreach[] {
    return this.#penalties.breaches();
  }

  serve(connection: TowerConnection, caller: Caller): ConnectionHandlers {
    const key = keyOf(caller.invitation.id, caller.clientKey);
    this.#connections.get(key)?.close();
    const served = new OwnConnection(connection, caller, this.#connectionOptions);
    this.#connections.set(key, served);
    return served;
  }

  handleChainEvent(event: ChainEvent): void {
    this.#channels.handleChainEvent(event);
  }

  punish(height: number): void {
    this.#penalties.update(height);
  }

  breachesOf({ id }: Invitation): OwnBreach[] {
    const nodes = this.#store.nodes().filter(({ invitationId }) => invitationId === id);
    return this.breaches().filter(({ ownNodeId }) => nodes.some((node) => node.id === ownNodeId));
  }

  withdrawn(invitation: Invitation): void {
    for (const each of this.#connections.values()) if (each.caller.invitation === invitation) each.close();
    this.#punishIfCurrent();
  }

  async stop(): Promise<void> {
    for (const connection of this.#connections.values()) connection.close();
    await this.#penalties.stop();
  }

  /** While old blocks arrive there is nothing to claim yet: the next one may already hold the claim. */
  #punishIfCurrent(): void {
    const { tip, isCurrent } = this.#options.follower;
    if (isCurrent && tip !== undefined) this.punish(tip.height);
  }

  async #drill(ownNodeId: number, drill: OwnMessageOf<'drill'>): Promise<OwnMessageOf<'drilled'>> {
    try {
      const drilled = await answerWithin(this.#options.clock, ANSWER_MS / 2, this.#rehearse(ownNodeId, drill));
      return drilled ?? failed('its chain backend does not answer');
    } catch (error) {
      return failed(messageOf(error));
    }
  }

  /** Makes the chain queries of a real penalty, so that an unreachable backend fails the drill. */
  async #rehearse(ownNodeId: number, { funding, commitment }: OwnMessageOf<'drill'>): Promise<OwnMessageOf<'drilled'>> {
    const { height } = await this.#options.chain.tip();
    const estimates = await this.#fees.estimates(height);
    if (estimates === undefined) return failed('its chain backend does not answer');
    const channel = this.#store.find(ownNodeId, funding);
    if (channel === undefined) return failed('it does not watch the channel');
    const penalty = this.#penalties.rehearse(channel, Transaction.fromBuffer(commitment), height + 1, estimates);
    return { type: 'drilled', height, penalty: penalty.toBuffer(), problem: NOTHING };
  }
}

const keyOf = (invitationId: number, nodeId: Uint8Array): string => `${invitationId} ${hexOf(nodeId)}`;

const failed = (problem: string): OwnMessageOf<'drilled'> => ({
  type: 'drilled',
  height: 0,
  penalty: NOTHING,
  problem: fromString(problem),
});
