// @module-tag long
/** Tries the controls beside splices, private and zero-conf channels, blinded paths and many UTXOs. */
import { describe, expect, it } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { channelWith, diamond, scidOf } from '../harness/mesh/diamond.ts';
import { LINE, meshFor } from '../harness/mesh/test-meshes.ts';

const amountMsat = 1_000_000n;
const HALVED = { capacitySat: 1_000_000n, pushMsat: 500_000_000n };
const outcome = (work: Promise<{ status: string; failure?: { message: string } | undefined }>) =>
  work.then(
    ({ status, failure }) => failure?.message ?? status,
    (error: Error) => error.message,
  );

describe('controls', () => {
  it('rebalance into and out of a channel at each block of its splice', async () => {
    const { mesh, alice, carol } = await diamond();
    await alice.spliceOut({ channel: 'carol', amountSat: 50_000n });
    const seen: string[] = [];
    for (let blocks = 0; blocks < 9; blocks++) {
      const id = await scidOf(alice, carol);
      seen.push(`${blocks} to ${await outcome(alice.rebalance({ amountMsat, to: id, maxFeeMsat: 20_000n }))}`);
      seen.push(`${blocks} from ${await outcome(alice.rebalance({ amountMsat, from: id, maxFeeMsat: 20_000n }))}`);
      const { invoice: target } = await alice.invoice({ amountMsat });
      seen.push(
        `${blocks} via ${await outcome(alice.sendroute({ target, via: ['bob', 'dave', 'carol', id], maxFeeMsat: 20_000n }))}`,
      );
      await mesh.mine(1);
    }
    expect(seen.filter((line) => !line.endsWith('succeeded'))).toEqual([]);
  });

  it('keep forwarding off across a splice', async () => {
    const { mesh, alice, bob, dave, routesOf } = await diamond();
    await bob.setpolicy({ channel: 'dave', forwarding: 'off' });
    await bob.spliceOut({ channel: 'dave', amountSat: 50_000n });
    const routes: string[] = [];
    for (let blocks = 0; blocks < 8; blocks++) {
      await mesh.mine(1);
      routes.push(...routesOf(await alice.pay({ invoice: (await dave.invoice({ amountMsat })).invoice })));
    }
    expect(new Set(routes)).toEqual(new Set(['carol dave']));
  });

  it('rebalance over a zero-conf channel', async () => {
    const mesh = await Mesh.create({ seed: 'zc', nodes: ['alice', 'bob'], trusts: { bob: ['alice'] } });
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, {}));
    await mesh.mine(6);
    await mesh.runFor(5_000);
    const api = nodeApi(alice.node);
    const { channelId } = await mesh.outcome(
      api.open({ nodeId: bob.nodeId, amountSat: 500_000n, pushMsat: 200_000_000n, zeroConf: true, private: true }),
    );
    await mesh.runFor(15_000);
    const seen: string[] = [];
    for (const blocks of [1, 6, 1]) {
      for (const terms of [{ to: channelId }, { from: channelId }]) {
        const { paymentHash } = await mesh.outcome(
          api.rebalance({ amountMsat: terms.to ? 60_000_000n : amountMsat, ...terms }),
        );
        await mesh.runFor(3_000);
        seen.push(await outcome(api.payment({ paymentHash })));
      }
      await mesh.mine(blocks);
      await mesh.runFor(3_000);
    }
    await mesh.end();
    expect(seen).toEqual(Array(6).fill('succeeded'));
  });

  it('steer payments of blinded invoices and offers', async () => {
    const { alice, bob, carol, dave } = await diamond();
    const seen: unknown[] = [];
    for (const payee of [bob, dave])
      for (const terms of [{ firstChannels: ['carol'] }, { avoidChannels: ['bob'] }]) {
        const { invoice } = await payee.invoice({ amountMsat, blind: true });
        const paid = await alice.pay({ invoice, maxFeeMsat: 50_000n, ...terms });
        seen.push(...paid.attempts.map(({ route }) => route.hops[0]!.nodeId === carol.nodeId));
      }
    expect(seen).not.toContain(false);
  });

  it('leave own payments, invoices and offers alone while forwarding is off', async () => {
    const { mesh, alice, bob, dave } = await diamond();
    await alice.setpolicy({ forwarding: 'off' });
    await mesh.wait(120_000);
    const seen = [
      await outcome(alice.rebalance({ amountMsat, from: 'bob' })),
      await outcome(alice.pay({ invoice: (await bob.invoice({ amountMsat, blind: true })).invoice })),
      await outcome(
        dave.pay({ invoice: (await alice.invoice({ amountMsat, blind: true })).invoice, maxFeeMsat: 50_000n }),
      ),
      await outcome(
        dave.pay({ invoice: (await alice.offer({ amountMsat, description: 'a' })).offer, maxFeeMsat: 50_000n }),
      ),
      await outcome(
        alice.pay({ invoice: (await dave.offer({ amountMsat, description: 'a' })).offer, maxFeeMsat: 50_000n }),
      ),
    ];
    expect(seen).toEqual(Array(5).fill('succeeded'));
  });

  it('take the discount of a private channel', async () => {
    const mesh = await meshFor({
      channels: [
        { from: 'alice', to: 'bob', private: true, ...HALVED },
        { from: 'bob', to: 'carol', ...HALVED },
      ],
    });
    const { alice, bob, carol } = mesh;
    await bob.setpolicy({ channel: (await channelWith(bob, alice)).channelId, inboundFeeBaseMsat: -600n });
    await mesh.wait(120_000);
    const plain = await alice.pay({ invoice: (await carol.invoice({ amountMsat })).invoice });
    const blind = await alice.pay({ invoice: (await carol.invoice({ amountMsat, blind: true })).invoice });
    expect([plain.status, plain.feeMsat < 1_000n, blind.status]).toEqual(['succeeded', true, 'succeeded']);
  });

  it('probe an AMP invoice, estimate it, and take the most route hints', async () => {
    const { alice, bob, carol, dave } = await diamond();
    const far = (hint: number) =>
      [1, 2, 3, 4, 5].map((hop) => `${[bob, carol][hop % 2]!.nodeId}:9${hint}x${hop}x1:1:1:40`);
    const routeHints = Array.from({ length: 10 }, (_, hint) => [...far(hint), 'bob'].join('+'));
    const { invoice } = await dave.invoice({
      amountMsat,
      routeHints,
      description: 'x'.repeat(639),
      finalCltvDelta: 1_032,
    });
    const amp = await dave.invoice({ amountMsat, amp: true });
    expect([
      await outcome(alice.pay({ invoice })),
      await outcome(alice.probe({ target: amp.invoice }) as never),
      await outcome(alice.estimatepayment({ invoice: amp.invoice, amp: true } as never).then(() => ({ status: 'ok' }))),
    ]).toEqual(['succeeded', 'arrived', 'ok']);
  });

  it('pay a circle in parts back over two channels', async () => {
    const mesh = await meshFor({
      channels: [
        { from: 'alice', to: 'bob', capacitySat: 2_000_000n },
        { from: 'bob', to: 'carol', capacitySat: 2_000_000n },
        { from: 'carol', to: 'alice', capacitySat: 300_000n },
        { from: 'carol', to: 'alice', capacitySat: 300_000n, private: true },
      ],
    });
    const { alice } = mesh;
    const { invoice } = await alice.invoice({ amountMsat: 250_000_000n });
    expect(await outcome(alice.pay({ invoice, circular: true }))).toBe('succeeded');
    await mesh.wait(1_000);
    expect((await alice.invoices({ transfers: true })).invoices).toMatchObject([{ transferredMsat: 250_000_000n }]);
  });

  it('open with all of 260 UTXOs', async () => {
    const mesh = await meshFor({ channels: LINE });
    const { alice, carol } = mesh;
    for (let count = 0; count < 260; count++) {
      await mesh.faucet(alice, 5_000n, { confirm: false });
      if (count % 20 === 19) await mesh.mine(1);
    }
    const opened = await alice.open({ nodeId: carol.nodeId, all: true }).then(
      () => 'opened',
      (error: Error) => error.message,
    );
    expect(opened).toBe('opened');
  });
});
