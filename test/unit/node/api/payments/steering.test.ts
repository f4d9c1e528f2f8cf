// @module-tag long
import { describe, expect, it } from 'vitest';
import { parseScid } from '../../../../../protocols/gossip/short-channel-id.ts';
import { diamond, scidOf } from '../../../../harness/mesh/diamond.ts';
import { meshFor } from '../../../../harness/mesh/test-meshes.ts';

const amountMsat = 1_000_000n;

describe('constraints on a route', () => {
  it('steer invoices, keysends, probes, estimates and route queries away from the cheapest route', async () => {
    const { alice, bob, carol, dave, routesOf } = await diamond();
    const pay = async (terms: object) => alice.pay({ invoice: (await dave.invoice({ amountMsat })).invoice, ...terms });
    expect(routesOf(await pay({}))).toEqual(['bob dave']);
    for (const terms of [
      { firstChannels: [await scidOf(alice, carol)] },
      { firstChannels: ['carol'] },
      { firstChannels: [String(parseScid(await scidOf(alice, carol)))] },
      { lastHop: 'carol' },
      { avoidNodes: [bob.nodeId] },
      { avoidChannels: [await scidOf(alice, bob)] },
      { avoidChannels: [(await scidOf(bob, dave)).replaceAll('x', ':'), '1x2x3'] },
    ]) {
      const to = { amountMsat, nodeId: dave.nodeId, ...terms };
      expect(routesOf(await pay(terms))).toEqual(['carol dave']);
      expect(routesOf(await alice.keysend(to))).toEqual(['carol dave']);
      expect((await alice.route(to)).routes[0]?.hops[0]?.nodeId).toBe(carol.nodeId);
      expect((await alice.probe({ target: 'dave', amountMsat, ...terms })).route?.hops[0]?.nodeId).toBe(carol.nodeId);
      const { invoice } = await dave.invoice({ amountMsat });
      expect((await alice.estimatepayment({ invoice, ...terms })).feeMsat).toBeGreaterThanOrEqual(4_000n);
    }
  });

  it('rule out the direct channel to the payee', async () => {
    const { alice, bob, routesOf } = await diamond();
    const to = { nodeId: bob.nodeId, amountMsat, maxFeeMsat: 10_000n };
    expect(routesOf(await alice.keysend({ ...to, lastHop: 'dave' }))).toEqual(['carol dave bob']);
    expect(routesOf(await alice.keysend({ ...to, firstChannels: ['carol'] }))).toEqual(['carol dave bob']);
  });

  it('hold for retries, and for all parts of a payment', async () => {
    const { mesh, alice, dave } = await diamond();
    const large = await dave.invoice({ amountMsat: 600_000_000n });
    expect(await alice.pay({ invoice: large.invoice, firstChannels: ['bob'] })).toMatchObject({
      attempts: [],
      failure: { code: 'insufficient_balance' },
    });
    expect((await alice.pay({ invoice: large.invoice })).status).toBe('succeeded');
    const { invoice } = await dave.invoice({ amountMsat });
    await mesh.cut('bob', 'dave');
    const failed = await alice.pay({ invoice, avoidNodes: ['carol'] });
    expect(failed).toMatchObject({ status: 'failed', failure: { code: 'no_route' } });
    expect(failed.failure?.message).toContain('fits the chosen channels and nodes, but another route exists');
  });

  it('apply to route hints', async () => {
    const hidden = { capacitySat: 1_000_000n, private: true };
    const { alice, bob, carol, dave } = await meshFor({
      channels: [
        ['alice', 'bob'],
        ['alice', 'carol'],
        { from: 'bob', to: 'dave', ...hidden },
        { from: 'carol', to: 'dave', ...hidden },
      ],
    });
    for (const { nodeId } of [bob, carol]) {
      const paid = await alice.pay({ invoice: (await dave.invoice({ amountMsat })).invoice, lastHop: nodeId });
      expect([paid.status, paid.attempts.map(({ route }) => route.hops[0]?.nodeId)]).toEqual(['succeeded', [nodeId]]);
    }
  });

  it('are refused by name if they cannot be meant', async () => {
    const { alice, dave } = await diamond();
    const { invoice } = await dave.invoice({ amountMsat });
    for (const [terms, message] of [
      [{ firstChannels: ['1x2x3'] }, 'no channel matches 1x2x3'],
      [{ firstChannels: [] }, 'at least one item'],
      [{ lastHop: 'dave' }, 'got the payee'],
      [{ avoidNodes: ['dave'] }, 'the payee is among the nodes to avoid'],
      [{ avoidNodes: ['bob'], lastHop: 'bob' }, 'the last hop is among'],
      [{ avoidNodes: ['nobody'] }, 'no known node is called nobody'],
      [{ avoidNodes: Array(21).fill('bob') }, 'at most 20 aliases'],
    ] as [object, string][])
      await expect(alice.pay({ invoice, ...terms })).rejects.toThrow(message);
    const blinded = await dave.invoice({ amountMsat, blind: true });
    await expect(alice.pay({ invoice: blinded.invoice, lastHop: 'bob' })).rejects.toThrow('blinded paths hide it');
    expect((await alice.payments()).total).toBe(0);
  });
});
