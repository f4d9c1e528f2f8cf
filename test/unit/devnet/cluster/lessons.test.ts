/** Plays the lessons on meshes in this process. Each step checks its own result, so a run that is done has passed them. */
// @module-tag long
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseRoute } from '../../../../src/devnet/cluster/dashboard-route.ts';
import { catalog, lessonNamed } from '../../../../src/devnet/cluster/lessons/catalog.ts';
import { clientOf, endsIn, type Classroom, type Script } from '../../../../src/devnet/cluster/lessons/classroom.ts';
import { Lessons } from '../../../../src/devnet/cluster/lessons/lessons.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { DEFAULT_LAYOUT, runWhen, startClassroom, type TestClassroom } from '../../../harness/cluster/classroom.ts';
import { comparingFigures } from '../../../harness/cluster/figures.ts';
import { isThorough } from '../../../harness/effort.ts';

const NEVER_MS = 600_000;

const amountsIn = (text: string): bigint[] =>
  [...text.matchAll(/([\d\u202f]+)(?:\.(\d+))? (m?)sat/g)].map(([, whole, decimals = '', milli]) =>
    BigInt(whole!.replaceAll('\u202f', '') + (milli ? '' : decimals.padEnd(3, '0'))),
  );

async function expectInOrder({ mesh, hushes }: TestClassroom, numChannels: number): Promise<void> {
  expect(hushes()).toBe(0);
  expect((await mesh.topology()).channels).toHaveLength(numChannels);
  expect(Object.values((await mesh.chain()).fees).filter(Boolean)).toEqual([]);
  const { invoice } = await mesh.nodes.at(-1)!.invoice({ amountMsat: 1_000_000n, description: 'afterwards' });
  const paid = await mesh.nodes[0]!.pay({ invoice });
  expect(paid.status).toBe('succeeded');
}

describe('on the default cluster', () => {
  let classroom: TestClassroom;
  const lessons = new Lessons();
  beforeAll(async () => void (classroom = await startClassroom(DEFAULT_LAYOUT)));
  afterAll(() => classroom.mesh.stop());

  const order = isThorough ? [...catalog, ...catalog.toReversed()] : catalog;
  it.each(order)('$name plays to its end, accounts for all money, and leaves the mesh usable', async (lesson) => {
    await lessons.play(classroom.room, comparingFigures(lesson), 0);
    const { state, failure, steps } = await runWhen(lessons, (run) => run.state === 'done');
    expect({ state, failure }).toEqual({ state: 'done', failure: undefined });
    expect(steps).toHaveLength(lesson.numSteps);
    for (const { text, look } of steps) {
      expect(text).not.toMatch(/undefined|NaN/);
      expect(parseRoute(look.href)).toBeDefined();
    }
    if (lesson.name === 'payment') expect(steps.map(({ look }) => parseRoute(look.href)?.view)).toContain('sequence');
    if (lesson.name === 'cheat') {
      const figures = JSON.stringify(steps.map(({ figure }) => figure));
      expect(figures).toMatch(
        /fee, out of \w+'s balance.*before a fee of \d.*"owner":"anchors"[^}]*\},"note":"too small/,
      );
    }
    const [wholeMsat, ...partsMsat] = amountsIn(steps.at(-1)!.text);
    expect(wholeMsat).toBeGreaterThan(0n);
    expect(partsMsat.reduce((sum, part) => sum + part)).toBe(wholeMsat);
    // Each node that a lesson adds brings one channel.
    const numAdded = classroom.mesh.nodes.length - DEFAULT_LAYOUT.nodes.length;
    await expectInOrder(classroom, DEFAULT_LAYOUT.channels.length + numAdded);
  });
});

describe('on two nodes', () => {
  let classroom: TestClassroom;
  const lessons = new Lessons();
  const layout = topologyOf({
    channels: [{ from: 'alice', to: 'bob', capacitySat: 1_000_000n, pushMsat: 400_000_000n }],
  });
  beforeAll(async () => void (classroom = await startClassroom(layout)));
  afterAll(() => classroom.mesh.stop());

  const everyStop = catalog
    .slice(1, -1)
    .flatMap(({ name, numSteps }) => Array.from({ length: numSteps - 1 }, (_, index) => [name, index + 1] as const));
  const someStops = [['vanish', 2] as const, ['fees', 2] as const, ['database', 2] as const];
  it.each(isThorough ? everyStop : someStops)('%s can be stopped after step %i', async (name, last) => {
    await lessons.play(classroom.room, lessonNamed(name), NEVER_MS);
    for (let step = 1; step <= last; step++) {
      await runWhen(lessons, ({ steps }) => steps.length === step);
      lessons.command(step === last ? 'stop' : 'next');
    }
    const { state, failure, steps } = await runWhen(lessons, (run) => run.state === 'stopped');
    expect({ state, failure, numSteps: steps.length }).toEqual({
      state: 'stopped',
      failure: undefined,
      numSteps: last,
    });
    await expectInOrder(classroom, 1);
  });

  it('waits for the money of a peer that learns late that it must close', async () => {
    const { mesh, room } = classroom;
    // The restored node reaches its peer only when the run already waits for the money.
    const until: Classroom['until'] = async (what, missing) => {
      if (what.includes('in the wallets')) await mesh.mend('alice', 'bob');
      await room.until(what, missing);
    };
    await lessons.play({ ...room, until }, lessonNamed('database'), NEVER_MS);
    await runWhen(lessons, ({ steps }) => steps.length === 1);
    lessons.command('next');
    await runWhen(lessons, ({ steps }) => steps.length === 2);
    await mesh.cut('alice', 'bob');
    lessons.command('stop');
    expect(await runWhen(lessons, (run) => run.state === 'stopped')).not.toHaveProperty('failure');
    expect((await endsIn(room)).filter(({ limboSat = 0n }) => limboSat > 0n)).toEqual([]);
  });

  it('starts the nodes again although a script fails to clean up', async () => {
    const { room } = classroom;
    async function* play(): Script {
      try {
        await room.kill('bob');
        yield { title: '', text: '', look: { text: '', href: '' } };
      } finally {
        await clientOf(room, 'bob').getinfo();
      }
      return undefined;
    }
    await lessons.play(room, { ...lessonNamed('vanish'), cast: async () => play() }, NEVER_MS);
    lessons.command('stop');
    await runWhen(lessons, (run) => run.state === 'failed');
    await expectInOrder(classroom, 1);
  });

  const expectRefusal = async (name: string, message: RegExp, changes: Partial<Classroom> = {}): Promise<void> => {
    const playing = lessons.play({ ...classroom.room, ...changes }, lessonNamed(name), 0);
    await expect(playing).rejects.toMatchObject({ message: expect.stringMatching(message), hint: expect.any(String) });
    expect(classroom.hushes()).toBe(0);
    lessons.assertNone();
  };

  it('refuses a lesson that the mesh does not suit, and says why', async () => {
    const { room } = classroom;
    await expectRefusal('payment', /best route has three hops/);
    await expectRefusal('fees', /bitcoind/, { chain: async () => ({ ...(await room.chain()), kind: 'bitcoind' }) });
    const members = room
      .members()
      .map((member) => ({ ...member, settings: { name: '', implementation: 'lnd' as const } }));
    await expectRefusal('cheat', /alice is lnd/, { members: () => members });
  });

  it('refuses a mesh that is not at rest', async () => {
    const { mesh } = classroom;
    await mesh.fees({ miners: '50sat/vB' });
    await expectRefusal('cheat', /fee spike/);
    await mesh.fees({});
    await mesh.hold('bob');
    const held = mesh.node('alice').keysend({ nodeId: mesh.node('bob').nodeId, amountMsat: 1_000_000n });
    await expectRefusal('cheat', /alice's channel with bob has an HTLC in flight/);
    await mesh.release('bob');
    await held;
    await mesh.kill('bob');
    await expectRefusal('cheat', /bob does not run/);
  });
});

it('plays the lesson on liquidity again with a new shop, also after a stop, and other lessons then', async () => {
  const { mesh, room } = await startClassroom(topologyOf({ channels: [['alice', 'bob']] }));
  onTestFinished(() => mesh.stop());
  const lessons = new Lessons();
  await lessons.play(room, lessonNamed('liquidity'), NEVER_MS);
  for (const step of [1, 2, 3]) {
    await runWhen(lessons, ({ steps }) => steps.length === step);
    lessons.command(step === 3 ? 'stop' : 'next');
  }
  expect((await runWhen(lessons, (run) => run.state === 'stopped')).ending).toContain('keeps provider and shop');
  for (const name of ['liquidity', 'database']) {
    await lessons.play(room, lessonNamed(name), 0);
    expect((await runWhen(lessons, (run) => run.state === 'done')).failure).toBeUndefined();
  }
  expect(mesh.nodes.map(({ name }) => name)).toEqual(['alice', 'bob', 'provider', 'shop', 'shop2']);
});

it('finds a lesson as people name it', () => {
  for (const typed of [' Fees ', '5', 'fees rise tenfold']) expect(lessonNamed(typed).name).toBe('fees');
  expect(() => lessonNamed('7')).toThrow('there is no lesson named "7"');
});
