/** Starts a node whose payment in flight has a flipped bit. */
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';

it.each([
  ['payments', 'search'],
  ['payment_parts', 'route'],
])(
  'loses only the record of a payment with a flipped bit in %s.%s, and never pays it again',
  async (table, column) => {
    const mesh = await Mesh.create({ seed: 'payment', nodes: ['alice', 'bob'], isStrict: false });
    onTestFinished(() => mesh.end());
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
    await mesh.runFor(1_000);
    await mesh.mine(6);
    await mesh.runFor(1_000);
    const { invoice, paymentHash } = await mesh.outcome(nodeApi(bob.node).holdinvoice({ amountMsat: 1_000_000n }));
    const pay = () => mesh.outcome(nodeApi(alice.node).pay({ invoice: invoice!, timeoutSeconds: 1 }));
    await pay();
    await mesh.runFor(1_000);
    alice.crash();
    alice.database.run(`UPDATE ${table} SET ${column} = 'z' || substr(${column}, 2)`);
    alice.start();
    await mesh.runFor(10_000);
    expect(alice.node.alarms.list().map(({ code }) => code)).toContain('payment_damaged');
    await expect(pay()).rejects.toMatchObject({ code: 'storage_damaged' });
    await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash }));
    await mesh.runFor(1_000);
    await mesh.outcome(mesh.pay(alice, bob, 2_000_000n));
    await mesh.runFor(1_000);
    const { payments } = await mesh.outcome(nodeApi(alice.node).payments({}));
    expect(payments.map(({ status }) => status)).toEqual(['succeeded']);
    expect(alice.node.channels.get(0)?.data.toLocalMsat).toBe(997_000_000n);
  },
  60_000,
);
