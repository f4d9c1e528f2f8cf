/** A node on several machines is zapped, and its leader is lost meanwhile. */
// @module-tag long
import { afterEach, expect, it } from 'vitest';
import { bytesOf } from '../../protocols/hex.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { tagOf } from '../../src/features/nwc/envelope.ts';
import { Machines } from '../harness/failover/machines.ts';
import { MemoryRelays, zapRequestFor } from '../harness/lnurl/zaps.ts';

let site: Machines;

afterEach(() => site.end());

it('sends one receipt for each paid zap when the leader and its disk are lost at any append', async () => {
  let relays!: MemoryRelays;
  site = await Machines.create('zaps', 2, (made) => {
    relays = new MemoryRelays(made.mesh.clock);
    made.optionsOf = () => ({ zapRelays: relays });
  });
  const { mesh } = site;
  const [, bob] = mesh.nodes as [MeshNode, MeshNode];
  const input = { amountMsat: 21_000n, zapRequest: zapRequestFor(['wss://a.test']), address: 'alice@shop.test' };
  for (const passed of [0, 1, 2, 3, 4]) {
    const leader = site.leader!;
    const { invoice, paymentHash } = await mesh.outcome(leader.api.zapinvoice(input));
    let left = passed;
    leader.onMoment = (now) =>
      now === 'before the answer' && left-- === 0 ? leader.kill({ losesDisk: true }) : undefined;
    void nodeApi(bob.node).pay({ invoice });
    await mesh.until('the leader is killed', () => !leader.isAlive);
    await site.untilLeader(leader);
    await mesh.until(
      'the zap is paid',
      () => bob.node.payments.getPayment(bytesOf(paymentHash)).status === 'succeeded',
    );
    await mesh.runFor(10_000);
    const offers = relays.offers.filter(({ event }) => tagOf(event, 'bolt11') === invoice);
    expect(new Set(offers.map(({ event }) => event.id)).size).toBe(1);
    leader.start();
    await site.untilWitnessed();
  }
  expect(site.leader!.program.database.all('SELECT 1 FROM zaps')).toEqual([]);
  expect(await site.faults()).toEqual([]);
});
