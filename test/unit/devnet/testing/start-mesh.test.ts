// @module-tag long
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { journalHashes } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { isThorough } from '../../../harness/effort.ts';
import { hostedMesh, meshFor, PAIR, pay } from '../../../harness/mesh/test-meshes.ts';

describe('a mesh in this process', () => {
  it('shows where a test made a call that was refused, in the error and in the story', async () => {
    const mesh = await meshFor({ nodes: ['alice'] });
    async function labelTwice(): Promise<void> {
      for (let time = 0; time < 2; time++) await mesh.alice.invoice({ label: 'x' });
    }
    await expect(labelTwice()).rejects.toMatchObject({
      code: 'label_taken',
      stack: expect.stringContaining('labelTwice'),
    });
    expect(mesh.story()).toContain('alice fails invoice: another invoice has the label "x"');
  });

  it('answers by HTTP at one URL with one token, through restart and revert', async () => {
    const mesh = await meshFor({ channels: PAIR });
    const { url, token } = mesh.alice;
    const outside = { ...mesh.alice, ...createClient({ url, token }) };
    const here = await mesh.snapshot();
    const events = await outside.events(['payment']);
    expect(await pay(outside, mesh.bob)).toBe('succeeded');
    expect((await events.next()).value).toMatchObject({ type: 'payment' });
    expect((await fetch(`${url}/v1/info`)).status).toBe(401);
    const metrics = await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } });
    expect(await metrics.text()).toContain('runnel_');

    await mesh.kill('alice');
    await expect(outside.getinfo()).rejects.toMatchObject({ code: 'unreachable' });
    await expect(mesh.alice.getinfo()).rejects.toMatchObject({ code: 'unreachable' });
    await mesh.restart('alice');
    expect((await outside.payments()).payments).toHaveLength(1);
    await mesh.revert(here);
    const calls = await outside.calls();
    expect((await calls.payments()).payments).toEqual([]);
    await outside.stop();
    await expect.poll(() => mesh.alice.getinfo().catch(({ code }) => code)).toBe('unreachable');
  });

  it('ends calls and streams with their node', async () => {
    const mesh = await meshFor({ channels: PAIR });
    const { invoice } = await mesh.bob.holdinvoice({ amountMsat: 5_000n });
    const [events, calls] = [await mesh.alice.events(['block']), await mesh.alice.calls()];
    const ends = Promise.allSettled([mesh.alice.pay({ invoice }), events.next()]);
    await mesh.wait(1_000);
    await mesh.kill('alice');
    expect(await ends).toMatchObject([{ reason: { code: 'unreachable' } }, { reason: { code: 'stream_closed' } }]);
    await expect(calls.getinfo()).rejects.toMatchObject({ code: 'stream_closed' });
  });

  it('frees its ports when it stops, also with connections open', async () => {
    const listening = (): number => process.getActiveResourcesInfo().filter((name) => name === 'TCPServerWrap').length;
    await sleep(10);
    const before = listening();
    const mesh = await startMesh({ channels: PAIR });
    const events = await createClient(mesh.bob).events(['block']);
    const ended = events.next().catch(({ code }) => code);
    await Promise.all([mesh.stop(), mesh.stop()]);
    expect(await ended).toBe('stream_closed');
    await expect.poll(listening).toBeLessThanOrEqual(before);
    await expect(mesh.restart('bob')).rejects.toMatchObject({ code: 'mesh_stopped' });
  });

  it('says what is wrong with its options', async () => {
    const refusal = (options: object) => startMesh(options).catch(({ message }: Error) => message);
    expect(await refusal({ chanels: PAIR })).toContain('chanels');
    expect(await refusal({ channels: PAIR, seed: {} })).toContain('seed');
    expect(await refusal({ channels: PAIR, date: new Date(0) })).toContain("expected 'today' or a Date from 2023");
    expect(await refusal({ channels: PAIR, from: 'shop.mesh' })).toContain('from');
    const unpayable = { from: 'alice', to: 'bob', pushMsat: 999_999_000n };
    expect(await refusal({ channels: [unpayable] })).toMatch(/alice.*bob|pushMsat/);
  });

  if (isThorough)
    it.each([20, 50])('starts with %i nodes, which all know all channels', async (count) => {
      const name = (index: number): string => `node${index % count}`;
      const ring = Array.from({ length: count }, (_, index) => [name(index), name(index + 1)] as const);
      const chords = ring.slice(0, count / 2).map(([from], index) => [from, name(index + count / 2)] as const);
      const mesh = await meshFor({ seed: 'large', channels: [...ring, ...chords] });
      for (const node of mesh.nodes) {
        const { channels } = await node.graph();
        expect(channels.filter(({ policy1, policy2 }) => policy1 && policy2)).toHaveLength(count * 1.5);
      }
      expect(await pay(mesh.node('node0'), mesh.node(name(count / 2 + 4)))).toBe('succeeded');
    });
});

describe('the time of a mesh', () => {
  it("is today's, and leaves an app time to settle a held payment", async () => {
    const mesh = await meshFor({ channels: PAIR });
    const { invoice, paymentHash, createdAt } = await mesh.bob.holdinvoice({ amountMsat: 5_000n });
    expect(Math.abs(createdAt * 1_000 - Date.now())).toBeLessThan(60_000);
    const paying = mesh.alice.pay({ invoice });
    for await (const event of await mesh.bob.events(['invoice']))
      if ('status' in event && event.status === 'accepted') break;
    await sleep(300);
    await mesh.bob.settleinvoice({ paymentHash });
    expect((await paying).status).toBe('succeeded');
  });

  it('passes by itself for who waits for an answer, also on a fixed date', async () => {
    const mesh = await meshFor({ seed: 'patience', channels: PAIR });
    const { invoice } = await mesh.bob.holdinvoice({ amountMsat: 5_000n });
    expect((await mesh.alice.pay({ invoice, timeoutSeconds: 1 })).status).toBe('inFlight');
  });

  it('is skipped by wait', async () => {
    const mesh = await meshFor({ channels: PAIR });
    const { invoice } = await mesh.bob.invoice({ amountMsat: 5_000n, expirySeconds: 600 });
    await mesh.wait(601_000);
    await expect(mesh.alice.pay({ invoice })).rejects.toMatchObject({ code: 'invoice_expired' });
  });

  it('gives the same journals for a seed, however long the test dawdles', async () => {
    const journalsOf = async (seed: string, pauseMs: number): Promise<string[]> => {
      const { mesh, host } = await hostedMesh(seed, { channels: PAIR });
      const [alice, bob] = [mesh.node('alice'), mesh.node('bob')];
      await Promise.all([pay(alice, bob), pay(bob, alice)]);
      const stoodAtMs = host.simulation.clock.now();
      await sleep(pauseMs);
      expect(host.simulation.clock.now()).toBe(stoodAtMs);
      await pay(alice, bob);
      return journalHashes(host.simulation);
    };
    const first = await journalsOf('same', 0);
    expect(await journalsOf('same', 400)).toEqual(first);
    expect(await journalsOf('other', 0)).not.toEqual(first);
  });

  it('passes while a test fakes the timers', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const mesh = await meshFor({ channels: PAIR });
    await mesh.revert(await mesh.snapshot());
    expect(await pay(mesh.alice, mesh.bob)).toBe('succeeded');
    // A replay lets other work run between its parts.
    const { channels } = await mesh.alice.channels();
    const { taken } = await mesh.alice.journaltransitions({ channel: channels[0]?.channelId ?? '' });
    expect(taken).not.toEqual([]);
  });
});

it('a mesh takes one type of event without a list, and a warp by a year', async () => {
  const mesh = await meshFor({ seed: 'typed', nodes: ['alice'] });
  await mesh.warp('1 Year');
  expect(await mesh.chain()).toMatchObject({ warpedSeconds: 365 * 86_400 });
  const events = await mesh.alice.events('block' as never);
  await mesh.mine(1);
  expect((await events.next()).value).toMatchObject({ type: 'block' });
  events.close();
});
