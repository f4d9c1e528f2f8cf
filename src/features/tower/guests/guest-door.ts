import { hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { ChainEvent } from '../../../bitcoin/chain/chain.ts';
import type { ConnectionHandlers, TowerConnection } from '../../../lightning/network/tower-transport.ts';
import type { Caller, Door } from '../door.ts';
import { TowerError } from '../errors.ts';
import type { Invitation } from '../invitations.ts';
import type { DoorOptions } from '../tower-options.ts';
import { Accounts, type Account, type Allowance } from './accounts.ts';
import { BlobEraser } from './blob-eraser.ts';
import type { Bill } from './cashier.ts';
import { GuestConnection, type GuestConnectionOptions } from './guest-connection.ts';
import { Matches } from './matches.ts';
import { Punisher, type GuestBreach } from './punisher.ts';
import { guestMigrations } from './schema.ts';
import { SeenCommitments } from './seen-commitments.ts';
import { Sessions } from './sessions.ts';

/** The guests of one invitation have at most so many connections at once. So they cannot lock out those of another. */
export const MAX_GUEST_CONNECTIONS = 64;

/** The owner offers an allowance, for free or at a price. */
export interface GuestOffer extends Allowance {
  readonly priceMsat?: Msat | undefined;
}

/**
 * The door for other people's nodes, which speak lnd's protocol. They send justice transactions that they have signed
 * and encrypted, so the tower learns nothing of a channel unless its peer cheats.
 */
export class GuestDoor implements Door {
  readonly #options: DoorOptions;
  readonly #accounts: Accounts;
  readonly #eraser: BlobEraser;
  readonly #matches: Matches;
  readonly #punisher: Punisher;
  readonly #connectionOptions: GuestConnectionOptions;
  /** The connections of each invitation, by the key of their session. */
  readonly #connections = new Map<number, Map<string, GuestConnection>>();

  constructor(options: DoorOptions) {
    const { database } = options;
    database.migrate('guests', guestMigrations);
    const commitments = new SeenCommitments(database);
    this.#eraser = new BlobEraser(options);
    const sessions = new Sessions(database, this.#eraser, (hint) => {
      if (commitments.hasHint(hint)) this.#punisher.wake();
    });
    this.#options = options;
    this.#accounts = new Accounts(sessions, options);
    this.#matches = new Matches(commitments, options);
    this.#punisher = new Punisher(commitments, this.#matches, options);
    this.#connectionOptions = {
      ...options,
      sessions,
      accounts: this.#accounts,
      onEnd: (connection) => {
        const { invitation, clientKey } = connection.caller;
        const connections = this.#connections.get(invitation.id);
        if (connections?.get(hexOf(clientKey)) === connection) connections.delete(hexOf(clientKey));
      },
    };
  }

  /** Makes an invitation for guests. Throws `TowerError`, and what the node throws for the invoice. */
  invite(name: string, offer: GuestOffer): Promise<Invitation> {
    return this.#allow(name, offer, () => this.#options.invitations.add(name, false));
  }

  /** Gives an invitation more updates or days at the same address. Throws as `invite` does. */
  renew(name: string, offer: GuestOffer): Promise<Invitation> {
    return this.#allow(name, offer, () => this.named(name));
  }

  /** Returns the invitation for guests that has this name. Throws `TowerError` `invitation_unknown`. */
  named(name: string): Invitation {
    const invitation = this.#options.invitations.find(name);
    if (invitation?.isOwn === false) return invitation;
    const message =
      invitation === undefined
        ? `no tower URI is called "${name}"`
        : `the tower URI "${name}" is for your own nodes, and has no quota or expiry`;
    throw new TowerError('invitation_unknown', message);
  }

  account({ id }: Invitation): Account {
    return this.#accounts.get(id);
  }

  /** Cancels the open invoices of an invitation, so that nobody pays for one that is withdrawn. */
  async cancelBills(invitation: Invitation): Promise<void> {
    for (const { bill } of this.account(invitation).allowances)
      if (bill?.status === 'open') await this.#options.cashier?.cancel(bill.paymentHash);
  }

  /** Returns the breaches that the tower still follows. */
  breaches(): GuestBreach[] {
    return this.#punisher.breaches();
  }

  /** A session has one connection. As at lnd's tower, a second one is closed and the first stays. */
  serve(connection: TowerConnection, caller: Caller): ConnectionHandlers {
    const connections = this.#connections.get(caller.invitation.id) ?? new Map<string, GuestConnection>();
    this.#connections.set(caller.invitation.id, connections);
    const key = hexOf(caller.clientKey);
    const served = new GuestConnection(connection, caller, this.#connectionOptions);
    if (connections.has(key) || connections.size >= MAX_GUEST_CONNECTIONS) served.close();
    else connections.set(key, served);
    return served;
  }

  handleChainEvent(event: ChainEvent): void {
    this.#matches.handleChainEvent(event);
  }

  punish(height: number): void {
    this.#punisher.wake();
    this.#eraser.wake();
    for (const id of this.#accounts.invitationIds) {
      // A write that fails ends the whole tower, so nothing is left to do about it here.
      this.#options.writes.write(() => this.#accounts.review(id, height)).catch(() => {});
    }
  }

  breachesOf({ id }: Invitation): GuestBreach[] {
    return this.breaches().filter(({ invitationId }) => invitationId === id);
  }

  withdrawn({ id }: Invitation): void {
    for (const connection of this.#connections.get(id)?.values() ?? []) connection.close();
    this.#connections.delete(id);
    this.#eraser.wake();
    this.#punisher.wake();
  }

  stop(): Promise<void> {
    for (const connections of this.#connections.values()) for (const each of connections.values()) each.close();
    this.#eraser.stop();
    return this.#punisher.stop();
  }

  /** The invoice is made first. If the tower dies before its own write, nobody has seen that invoice. */
  async #allow(name: string, offer: GuestOffer, invitationOf: () => Invitation): Promise<Invitation> {
    const { writes, cashier } = this.#options;
    const bill = await this.#bill(name, offer);
    try {
      return await writes.write(() => {
        const invitation = invitationOf();
        this.#accounts.allow(invitation.id, offer, bill);
        return invitation;
      });
    } catch (error) {
      if (bill !== undefined) await cashier?.cancel(bill.paymentHash);
      throw error;
    }
  }

  async #bill(name: string, { updates, days, priceMsat }: GuestOffer): Promise<Bill | undefined> {
    if (priceMsat === undefined || priceMsat === 0n) return undefined;
    const { cashier } = this.#options;
    if (cashier !== undefined)
      return cashier.bill(priceMsat, `Watchtower for ${name}: ${updates} states, ${days} days`);
    throw new TowerError(
      'tower_takes_no_payments',
      'a tower that runs with --tower-only has no channels, so nobody can pay it: leave out the price, or run it ' +
        'beside a node with --tower',
    );
  }
}
