import type { NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { BlockRef } from '../../bitcoin/chain/chain.ts';
import type { ConnectionHandlers, TowerConnection, TowerListener } from '../../lightning/network/tower-transport.ts';
import type { Door } from './door.ts';
import { TowerError } from './errors.ts';
import { GuestDoor } from './guests/guest-door.ts';
import { Invitations, type Invitation } from './invitations.ts';
import { OwnDoor } from './own/own-door.ts';
import { TowerFollower } from './tower-follower.ts';
import type { TowerOptions } from './tower-options.ts';
import { Writes } from './writes.ts';

/** A watchtower: it follows the chain for nodes that may be away, and punishes peers that cheat them. */
export class Tower {
  readonly invitations: Invitations;
  readonly own: OwnDoor;
  readonly guests: GuestDoor;
  readonly #options: TowerOptions;
  readonly #writes: Writes;
  readonly #follower: TowerFollower;
  readonly #doors: readonly Door[];
  #listening: Promise<TowerListener> | undefined;
  #address: NodeAddress;

  /** Opens the tower's tables. It does nothing else before `start`. */
  constructor(options: TowerOptions) {
    this.#options = options;
    this.#address = options.listen;
    this.invitations = new Invitations(options);
    this.#writes = new Writes(options);
    this.#follower = new TowerFollower(options);
    const doorOptions = { ...options, invitations: this.invitations, writes: this.#writes, follower: this.#follower };
    this.own = new OwnDoor(doorOptions);
    this.guests = new GuestDoor(doorOptions);
    this.#doors = [this.own, this.guests];
  }

  /** The tower listens here. Once it has started, the port is the actual one instead of port 0. */
  get address(): NodeAddress {
    return this.#address;
  }

  /** The last block that the tower has processed. */
  get tip(): BlockRef | undefined {
    return this.#follower.tip;
  }

  /** Whether that block is the best one, as far as the backend has reported. */
  get isCurrent(): boolean {
    return this.#follower.isCurrent;
  }

  /**
   * Takes clients as soon as the tower's place in the chain is on disk: it must see every block after their first word.
   * @throws NetworkError `listen_failed`
   */
  async start(): Promise<void> {
    const { transport, listen } = this.#options;
    await this.#follower.start({
      onEvent: (event) => this.#doors.forEach((door) => door.handleChainEvent(event)),
      onCurrent: (height) => this.#doors.forEach((door) => door.punish(height)),
    });
    this.#listening = transport.listen(listen, {
      keys: () => this.invitations.byUse,
      onConnection: (connection, invitation, clientKey) => this.#serve(connection, invitation, clientKey),
    });
    this.#address = (await this.#listening).address;
  }

  /**
   * Returns the invitation of this name if it may be withdrawn. Its penalties would end with it, so that takes `force`.
   * @throws TowerError `invitation_unknown`, `invitation_has_breach`
   */
  withdrawable(name: string, { force = false } = {}): Invitation {
    const invitation = this.invitations.find(name);
    if (invitation === undefined) throw new TowerError('invitation_unknown', `no tower URI is called "${name}"`);
    const breach = this.#doors
      .flatMap((door) => door.breachesOf(invitation))
      .find(({ state }) => state === 'punishing');
    if (breach === undefined || force) return invitation;
    throw new TowerError(
      'invitation_has_breach',
      `the tower is punishing a breach for "${invitation.name}" (commitment ${breach.txid}), and would abandon ` +
        'the penalty: wait until `runnel tower guests` shows it as punished, or add --force',
    );
  }

  /** Withdraws an invitation at once, and begins to delete all that its clients have left. Throws as `withdrawable`. */
  withdraw(name: string, { force = false } = {}): Invitation {
    this.#writes.flush();
    const invitation = this.withdrawable(name, { force });
    this.invitations.remove(invitation);
    for (const door of this.#doors) door.withdrawn(invitation);
    return invitation;
  }

  /** Resolves when everything that the tower has taken is on disk. */
  async stop(): Promise<void> {
    this.#follower.stop();
    const listener = await this.#listening?.catch(() => undefined);
    await listener?.close();
    await Promise.all(this.#doors.map((door) => door.stop()));
    this.#writes.flush();
  }

  #serve(connection: TowerConnection, invitation: Invitation, clientKey: Uint8Array): ConnectionHandlers {
    const door = invitation.isOwn ? this.own : this.guests;
    if (this.invitations.use(invitation)) return door.serve(connection, { invitation, clientKey });
    void connection.close();
    return { onMessage() {}, onEnd() {} };
  }
}
