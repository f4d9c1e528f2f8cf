// @module-tag long
import { describe, expect, it } from 'vitest';
import { towerApi } from '../../src/daemon/tower-api.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { GRACE_BLOCKS } from '../../src/features/tower/guests/accounts.ts';
import type { GuestOffer } from '../../src/features/tower/guests/guest-door.ts';
import { Guarded } from '../harness/towers/guarded.ts';
import { randomStates, ScriptedGuest } from '../harness/towers/scripted-guest.ts';

const DAY_MS = 86_400_000;

async function invited(offer: GuestOffer) {
  const mesh = await Mesh.create({ seed: 'guest accounts', nodes: ['bob'] });
  mesh.named('bob').crash();
  const attic = await MeshTower.create(mesh, 'attic');
  const address = await attic.invite('carol', offer);
  return { mesh, attic, guest: () => new ScriptedGuest(mesh, address) };
}

/** The tower is down for this time, in which these blocks are mined. */
async function sleep(mesh: Mesh, attic: MeshTower, durationMs: number, blocks = 0): Promise<void> {
  attic.crash();
  mesh.chain.mine(blocks);
  mesh.clock.advance(durationMs);
  attic.start();
  await mesh.everybodySees();
  await mesh.runFor(100);
}

describe("an invitation's quota", () => {
  it('counts sessions by their size, honours those that were granted, and gets back those that are deleted', async () => {
    const { mesh, attic, guest } = await invited({ updates: 100, days: 30 });
    const [first, second, third] = [guest(), guest(), guest()];
    expect(await first.create({ maxUpdates: 60 })).toBe(0);
    expect(await second.create({ maxUpdates: 41 })).toBe(40);
    expect(await second.create({ maxUpdates: 40 })).toBe(0);
    expect(await third.create({ maxUpdates: 1 })).toBe(40);
    expect(await first.upload(...randomStates(mesh, 60))).toEqual(Array(60).fill(0));
    expect(attic.accountOf('carol')).toMatchObject({ sessions: 2, grantedUpdates: 100, storedUpdates: 60 });
    expect(mesh.clock.now() - attic.accountOf('carol').heardAtMs!).toBeLessThan(100);
    await first.delete();
    expect(await third.create({ maxUpdates: 60 })).toBe(0);
  });

  it('counts an unused session once, however often it is created', async () => {
    const { attic, guest } = await invited({ updates: 100, days: 30 });
    const again = guest();
    const sizes = [100, 100, 101, 70, 90];
    const codes = [];
    for (const maxUpdates of sizes) codes.push(await again.create({ maxUpdates }));
    expect(codes).toEqual([0, 0, 40, 0, 0]);
    expect(attic.accountOf('carol')).toMatchObject({ sessions: 1, grantedUpdates: 90 });
  });

  it('grows by a renewal, whose days follow those that are left', async () => {
    const { mesh, attic, guest } = await invited({ updates: 100, days: 30 });
    const { untilMs } = attic.accountOf('carol');
    expect(await guest().create()).toBe(40);
    await mesh.outcome(attic.tower.guests.renew('Carol', { updates: 924, days: 5 }));
    expect(await guest().create()).toBe(0);
    expect(attic.accountOf('carol')).toMatchObject({ quotaUpdates: 1_024, untilMs: untilMs! + 5 * DAY_MS });
  });
});

describe("an invitation's days", () => {
  it('end the granting of sessions, and 2,016 blocks later the keeping of blobs', async () => {
    const { mesh, attic, guest } = await invited({ updates: 5_000, days: 30 });
    const early = guest();
    await early.create();
    // Blocks that the tower finds after its days may be from before their end, so they are not counted as grace.
    await sleep(mesh, attic, 31 * DAY_MS, 5);
    const lapseHeight = mesh.chain.height + GRACE_BLOCKS;
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'grace', lapseHeight });
    expect([await guest().create(), await early.create()]).toEqual([40, 0]);
    await mesh.mine(GRACE_BLOCKS - 1);
    expect(await early.upload(...randomStates(mesh, 1))).toEqual([0]);
    await mesh.mine(1);
    await mesh.runFor(100);
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'lapsed', sessions: 0 });
    expect(attic.database.all('SELECT id FROM guest_blobs')).toEqual([]);

    await mesh.outcome(attic.tower.guests.renew('carol', { updates: 0, days: 1 }));
    expect(await guest().create()).toBe(0);
    await sleep(mesh, attic, 2 * DAY_MS, 1);
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'grace', sessions: 1 });
  });

  it('keep the blobs of a guest that is silent', async () => {
    const { mesh, attic, guest } = await invited({ updates: 5_000, days: 365 });
    const silent = guest();
    await silent.create();
    await silent.upload(...randomStates(mesh, 3));
    await sleep(mesh, attic, 364 * DAY_MS, 10);
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'active', storedUpdates: 3, lapseHeight: undefined });
  });
});

describe("an invitation's price", () => {
  const OFFER = { updates: 2_048, days: 30, priceMsat: 5_000_000n };

  /** The tower runs beside bob, whom mallory can pay. */
  async function forSale() {
    const { mesh, mallory, bob, attic } = await Guarded.open('price');
    attic.beside = bob;
    await sleep(mesh, attic, 0);
    const address = await attic.invite('carol', OFFER);
    const bill = () => attic.accountOf('carol').allowances.at(-1)!.bill!;
    const pay = async ({ invoice, paymentHash } = bill()): Promise<number> => {
      await mesh.outcome(mallory.node.payments.pay({ invoice }));
      await mesh.runFor(1_000);
      return bob.node.payments.getInvoice(paymentHash).paidAtMs!;
    };
    return { mesh, bob, attic, bill, pay, guest: () => new ScriptedGuest(mesh, address) };
  }

  it('must be paid before the first session, and a renewal counts once it is paid too', async () => {
    const { mesh, bob, attic, bill, pay, guest } = await forSale();
    expect(await guest().create()).toBe(40);
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'unpaid', quotaUpdates: 0 });
    await pay();
    expect(bob.node.payments.getInvoice(bill().paymentHash).receivedMsat).toBe(OFFER.priceMsat);
    expect(await guest().create({ maxUpdates: 2_048 })).toBe(0);
    await mesh.outcome(attic.tower.guests.renew('carol', OFFER));
    expect(await guest().create()).toBe(40);
    await pay();
    expect(await guest().create()).toBe(0);
    expect(mesh.problems).toEqual([]);
  });

  it("is asked again, for the invitation's first terms, by a plain renewal", async () => {
    const { mesh, attic } = await forSale();
    const api = towerApi({ tower: attic.tower, announce: 'attic:9911', alarms: { list: () => [] } });
    await mesh.outcome(api.towerrenew({ name: 'carol', days: 5 }));
    const { account } = await mesh.outcome(api.towerrenew({ name: 'carol' }));
    expect(account?.allowances).toMatchObject([OFFER, { updates: 0, days: 5, status: 'free' }, OFFER]);
  });

  it('counts the days from a payment that came while the tower was down', async () => {
    const { mesh, attic, bill, pay, guest } = await forSale();
    const unpaid = bill();
    attic.crash();
    await mesh.runFor(60_000);
    const paidAtMs = await pay(unpaid);
    await sleep(mesh, attic, 60_000);
    // The tower has written the payment down, so it needs the node no more.
    attic.beside = undefined;
    await sleep(mesh, attic, 0);
    expect(attic.accountOf('carol')).toMatchObject({ standing: 'active', untilMs: paidAtMs + 30 * DAY_MS });
    expect(await guest().create()).toBe(0);
  });

  it('leaves no invoice open for an invitation that was not made, or is to be withdrawn', async () => {
    const { mesh, bob, attic, bill } = await forSale();
    const { guests } = attic.tower;
    await expect(attic.invite('CAROL', OFFER)).rejects.toMatchObject({ code: 'invitation_exists' });
    await mesh.outcome(guests.cancelBills(guests.named('carol')));
    expect(bob.node.payments.listInvoices().invoices.map(({ status }) => status)).toEqual(['canceled', 'canceled']);
    expect(bill().status).toBe('void');
  });

  it('is refused by a tower without a node', async () => {
    const { attic } = await invited({ updates: 1, days: 1 });
    await expect(attic.invite('dave', OFFER)).rejects.toThrow(/--tower-only has no channels/);
    expect(attic.tower.invitations.find('dave')).toBeUndefined();
  });
});
