/** Plays a Nostr user who zaps the victim, and two relays in memory that fail now and then. */
import { finalizeEvent, verifyEvent, type NostrEvent } from 'nostr-tools/pure';
import { bytesOf } from '../../../../../protocols/hex.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import type { NodeApi, Output } from '../../../../features/all/contract.ts';
import { ZAP_KINDS } from '../../../../features/lnurl/zaps/events.ts';
import type { ZapRelays } from '../../../../features/lnurl/zaps/relays.ts';
import { secondsOf, tagOf } from '../../../../features/nwc/envelope.ts';
import type { RelayHandlers, RelaySocket } from '../../../../features/nwc/transport.ts';
import type { Seeded } from '../../seeded.ts';
import type { World } from '../world.ts';

const RELAYS = ['wss://one.invalid', 'wss://two.invalid'];
const DELAY_MS = 5;
/** A relay fails a receipt at most this often, so every receipt arrives within `PATIENCE_MINUTES`. */
const [MAX_FAILURES, PATIENCE_MINUTES] = [2, 15];
const ZAP_PERCENT = 50;

interface Zap {
  readonly paymentHash: string;
  readonly amountMsat: Msat;
  /** The ids of all receipts that the victim has sent. */
  readonly ids: Set<string>;
  /** These relays have taken the receipt. */
  readonly takenBy: Set<string>;
  numFailures: number;
}

export class ZapSender implements ZapRelays {
  readonly #world: World;
  readonly #random: Seeded;
  /** The zaps by the texts of their requests. */
  readonly #zaps = new Map<string, Zap>();

  constructor(world: World) {
    this.#world = world;
    this.#random = world.mesh.random.fork('zap sender');
  }

  /** Asks a node for an invoice. If the node is a victim with the feature `apps`, it may be that of a zap. */
  invoice(api: NodeApi, amountMsat: Msat): Promise<Output<'invoice'>> {
    const { victim } = this.#world;
    const takesZaps = victim.member.appBudgetSat !== undefined && victim.self.isUp && api === victim.api;
    return takesZaps && this.#random.chance(ZAP_PERCENT) ? this.#zap(api, amountMsat) : api.invoice({ amountMsat });
  }

  /** Returns undefined if the wallet app is to make this sale. */
  maybeZap(amountMsat: Msat): Promise<Output<'invoice'> | undefined> | undefined {
    return this.#random.chance(ZAP_PERCENT) ? this.#world.victim.ask((api) => this.#zap(api, amountMsat)) : undefined;
  }

  async #zap(api: NodeApi, amountMsat: Msat): Promise<Output<'invoice'>> {
    const { mesh } = this.#world;
    const tags = [
      ['p', 'ab'.repeat(32)],
      ['amount', String(amountMsat)],
      ['relays', ...RELAYS],
    ];
    const template = { kind: ZAP_KINDS.request, created_at: secondsOf(mesh.clock.now()), tags, content: 'thanks' };
    const zapRequest = JSON.stringify(finalizeEvent(template, this.#random.bytes(32)));
    const made = await api.zapinvoice({ amountMsat, zapRequest, address: 'victim@shop.invalid' });
    const { paymentHash } = made;
    this.#zaps.set(zapRequest, { paymentHash, amountMsat, ids: new Set(), takenBy: new Set(), numFailures: 0 });
    return made;
  }

  mayReach(): boolean {
    return true;
  }

  open(url: string, handlers: RelayHandlers): RelaySocket {
    const { mesh, note } = this.#world;
    let isOpen = true;
    const soon = (call: () => void): void => void mesh.clock.setTimer(DELAY_MS, () => isOpen && call());
    soon(() => handlers.onOpen());
    const send = (text: string): void => {
      const [, receipt] = JSON.parse(text) as [string, NostrEvent];
      const zap = this.#zapOf(receipt);
      if (zap === undefined) return;
      if (zap.numFailures < MAX_FAILURES && this.#random.chance(40)) {
        zap.numFailures += 1;
        if (this.#random.chance(50)) soon(() => handlers.onClose('it closed the connection'));
        return;
      }
      if (zap.takenBy.size === 0) note('zapReceipt');
      zap.takenBy.add(url);
      soon(() => handlers.onMessage(JSON.stringify(['OK', receipt.id, true, ''])));
    };
    return { send, close: () => void (isOpen = false) };
  }

  /** Waits for the last receipts. Returns a fault for each paid zap without one, and for each receipt that is not due. */
  async faults(): Promise<string[]> {
    const world = this.#world;
    if (world.rollback.hasHappened || world.faults.disk.hasDamagedRecord) return [];
    const zaps = [...this.#zaps.values()];
    const lacking = (): Zap[] => zaps.filter((zap) => zap.takenBy.size < RELAYS.length && this.#isPaid(zap) === true);
    for (let left = PATIENCE_MINUTES; left > 0 && lacking().length > 0; left--) await world.runFor(60_000);
    const unpaid = zaps.filter((zap) => zap.ids.size > 0 && this.#isPaid(zap) === false);
    return [
      ...lacking().map(({ paymentHash }) => `the paid zap ${paymentHash} lacks a receipt at a relay`),
      ...unpaid.map(({ paymentHash }) => `the zap ${paymentHash} has a receipt, and was not paid in full`),
      ...zaps.flatMap(({ ids, paymentHash }) => (ids.size > 1 ? `the zap ${paymentHash} has several receipts` : [])),
    ];
  }

  #zapOf(receipt: NostrEvent): Zap | undefined {
    const { mesh, faults } = this.#world;
    const zap = verifyEvent(receipt) ? this.#zaps.get(tagOf(receipt, 'description') ?? '') : undefined;
    zap?.ids.add(receipt.id);
    if (zap === undefined || (!faults.disk.hasDamagedRecord && this.#isPaid(zap) !== true))
      mesh.world.problem('the victim sent a zap receipt that is invalid, or whose payment has not arrived');
    return zap;
  }

  /** Returns undefined for an invoice that is archived or deleted. Reads the disk, which a receipt must not outrun. */
  #isPaid({ paymentHash, amountMsat }: Zap): boolean | undefined {
    const { self, node } = this.#world.victim;
    const sql = 'SELECT state, received_msat FROM invoices WHERE payment_hash = ?';
    const row = self.database.get<{ state: string; received_msat: Msat | null }>(sql, bytesOf(paymentHash));
    const priceMsat = node.features.buying.buyer.purchases.get(paymentHash)?.feePaidMsat ?? 0n;
    return row && row.state === 'paid' && (row.received_msat ?? 0n) + priceMsat >= amountMsat;
  }
}
