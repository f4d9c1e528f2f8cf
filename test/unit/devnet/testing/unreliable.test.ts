// @module-tag long
import { request } from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { FaultDice, planOf, type Fault } from '../../../../src/devnet/testing/unreliable/faults.ts';
import { createClient, type EventSubscription, type NodeEvent } from '../../../../src/sdk/client/client.ts';

/** Alice's node fails in these ways whenever it can: twice, and then not once. */
async function meshWith(...faults: Fault[]) {
  const unreliable = { seed: 'always', nodes: ['alice'], faults, percent: 100 };
  const mesh = await startMesh({ channels: [['alice', 'bob']], seed: 'unreliable', unreliable });
  onTestFinished(() => mesh.stop());
  const invoice = async (): Promise<string> => (await mesh.bob.invoice({ amountMsat: 5_000n })).invoice!;
  return { mesh, alice: mesh.alice, behind: mesh.reliable('alice'), invoice };
}

async function until(events: EventSubscription, isLast: (event: NodeEvent) => boolean): Promise<NodeEvent[]> {
  const heard: NodeEvent[] = [];
  for await (const event of events) if (heard.push(event) && isLast(event)) break;
  return heard;
}

const unreachable = { code: 'unreachable' };

describe('an unreliable node', () => {
  it('loses a request, and does nothing', async () => {
    const { mesh, alice, behind } = await meshWith('lostRequest');
    await expect(alice.invoice()).rejects.toMatchObject(unreachable);
    await expect(alice.invoice()).rejects.toMatchObject(unreachable);
    expect(await behind.invoices()).toMatchObject({ total: 0 });
    expect(await alice.invoice()).toMatchObject({ status: 'open' });
    expect(mesh.story()).toContain('unreliable: alice never gets the call `invoice`');
  });

  it('loses an answer after the work is done, for the client, for fetch and on a stream of calls', async () => {
    const { mesh, alice, behind } = await meshWith('lostAnswer');
    await expect(alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 1_000n })).rejects.toMatchObject(unreachable);
    expect(await behind.payments()).toMatchObject({ payments: [{ status: 'succeeded' }] });

    const headers = { authorization: `Bearer ${alice.token}`, 'content-type': 'application/json' };
    await expect(fetch(`${alice.url}/v1/invoices`, { method: 'POST', headers, body: '{}' })).rejects.toThrow('failed');
    await expect((await alice.calls()).invoice()).rejects.toMatchObject({ code: 'stream_closed' });
    expect(await (await alice.calls()).invoice()).toMatchObject({ status: 'open' });
    expect(await behind.invoices()).toMatchObject({ total: 3 });
  });

  it('restarts before it answers, which ends its streams and keeps its money', async () => {
    const { alice, behind, invoice } = await meshWith('restart');
    const events = await alice.events(['block']);
    const first = await invoice();
    await expect(alice.pay({ invoice: first })).rejects.toMatchObject(unreachable);
    await expect(events.next()).rejects.toMatchObject({ code: 'stream_closed' });
    expect(await behind.pay({ invoice: await invoice() })).toMatchObject({ status: 'succeeded' });
    expect(await behind.pay({ invoice: first })).toMatchObject({ alreadyPaid: true });
    expect(await behind.channels()).toMatchObject({ channels: [{ localMsat: 499_990_000n }] });
  });

  it('answers while a payment is in flight, as the node itself does when the time is up', async () => {
    const { mesh, alice, behind, invoice } = await meshWith('stuckPayment');
    const events = await alice.events(['payment']);
    const stuck = await alice.pay({ invoice: await invoice() });
    const { paymentHash } = stuck;
    await until(events, (event) => event.type === 'payment' && event.status === 'succeeded');
    expect(await alice.payment({ paymentHash })).toMatchObject({ status: 'succeeded' });

    const held = await mesh.bob.holdinvoice({ amountMsat: 5_000n });
    const [real] = await Promise.all([behind.pay({ invoice: held.invoice!, timeoutSeconds: 1 }), mesh.wait(3_000)]);
    const shapeOf = (payment: typeof real) => [payment.status, Object.keys(payment), payment.attempts, payment.feeMsat];
    expect(real.status).toBe('inFlight');
    const route = expect.objectContaining({ amountMsat: 5_000n });
    expect(shapeOf(stuck)).toEqual(shapeOf({ ...real, attempts: real.attempts.map((each) => ({ ...each, route })) }));
  });

  it('tells the state of an invoice twice, and a payment once', async () => {
    const { alice, invoice } = await meshWith('repeatedEvent');
    const events = await alice.events(['invoice', 'payment']);
    await alice.invoice({ label: 'twice' });
    await alice.pay({ invoice: await invoice() });
    await alice.invoice({ label: 'last' });
    const heard = await until(events, (event) => 'label' in event && event.label === 'last');
    expect(heard.filter((event) => 'label' in event && event.label === 'twice')).toHaveLength(2);
    expect(heard.filter((event) => 'status' in event && event.status === 'succeeded')).toHaveLength(1);
  });

  it('keeps the order of events that are late', async () => {
    const { mesh, alice } = await meshWith('lateEvent');
    const events = await alice.events(['invoice']);
    const labels = ['a', 'b', 'c', 'd'];
    for (const label of labels) await alice.invoice({ label });
    const heard = await until(events, (event) => 'label' in event && event.label === 'd');
    expect(heard).toMatchObject(labels.map((label) => ({ label })));
    expect(mesh.story()).toContain('sends the event `invoice open` late');
  });

  it('breaks a stream, and the event is lost', async () => {
    const { alice } = await meshWith('brokenStream');
    const events = await alice.events(['invoice']);
    await alice.invoice();
    await expect(events.next()).rejects.toMatchObject({ code: 'stream_closed' });
  });

  it('refuses what the node refuses, and takes what it takes', async () => {
    const { mesh, alice } = await meshWith();
    const stranger = createClient({ url: alice.url, token: 'ab'.repeat(32) });
    await expect(stranger.getinfo()).rejects.toMatchObject({ code: 'token_wrong' });
    await expect(stranger.events()).rejects.toMatchObject({ code: 'token_wrong' });
    await expect(alice.payment({ paymentHash: '00'.repeat(32) })).rejects.toThrow('no payment has');
    const statusWith = (headers: Record<string, string>): Promise<number | undefined> =>
      new Promise((resolve, reject) => {
        request(`${alice.url}/openapi.json`, { headers }, (response) => resolve(response.resume().statusCode))
          .on('error', reject)
          .end();
      });
    expect(await statusWith({ origin: alice.url })).toBe(200);
    expect(await statusWith({ origin: 'https://other.example' })).toBe(403);
    expect(await statusWith({ host: 'other.example' })).toBe(403);

    const page = new WebSocket(`${alice.url.replace('http', 'ws')}/v1/calls`, ['runnel', `token.${alice.token}`]);
    await new Promise((resolve) => page.once('open', resolve));
    expect(page.protocol).toBe('runnel');
    page.send('no list');
    expect(await new Promise((resolve) => page.once('close', resolve))).toBe(1008);

    await mesh.kill(alice);
    await expect(alice.getinfo()).rejects.toMatchObject(unreachable);
    await expect(alice.events()).rejects.toMatchObject(unreachable);
    expect(mesh.nodes.map(({ url }) => url)).toEqual([mesh.node('alice').url, mesh.reliable('bob').url]);
  });
});

describe('the faults of a seed', () => {
  const drawsOf = (seed: string, purpose: string, between: readonly string[] = []): (Fault | undefined)[] => {
    const dice = new FaultDice(planOf(seed), purpose);
    return Array.from({ length: 400 }, () => {
      for (const kind of between) dice.draw(kind, ['lostRequest']);
      return dice.draw('pay', ['lostAnswer', 'restart']);
    });
  };

  it('depend on the seed and the test, and not on other calls', () => {
    expect(drawsOf('one', 'test', ['getinfo', 'invoice'])).toEqual(drawsOf('one', 'test'));
    expect(drawsOf('two', 'test')).not.toEqual(drawsOf('one', 'test'));
    expect(drawsOf('one', 'another test')).not.toEqual(drawsOf('one', 'test'));
  });

  it('meet about a quarter of the calls, and never three in a row', () => {
    const marks = drawsOf('one', 'test').map((fault) => (fault === undefined ? '.' : 'x'));
    expect(marks.filter((mark) => mark === 'x').length / marks.length).toBeCloseTo(0.25, 1);
    expect(marks.join('')).not.toContain('xxx');
  });

  it.each([
    ['', 'unreliable.seed: expected a text that is not empty'],
    [true, 'unreliable.seed: expected a text'],
    [{ seed: 'a', faults: ['lost'] }, /unreliable\.faults\.0: .*"lostAnswer"/],
    [{ seed: 'a', percent: 250 }, /unreliable\.percent: .*100/],
    [{ seed: 'a', node: ['alice'] }, 'unreliable: this option has no field node, only seed, nodes, faults, percent'],
  ])('are refused for the options %j', (options, message) => {
    expect(() => planOf(options as never)).toThrow(message);
  });
});
