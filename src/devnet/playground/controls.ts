/** Puts the cluster's controls, traffic and lessons on the playground's world. */
import { ApiError } from '../../api/errors.ts';
import { Miner } from '../cluster/chain/miner.ts';
import { signLatestCommitment } from '../cluster/cheat/commitment.ts';
import { ClusterControl } from '../cluster/control/control.ts';
import type { Controls } from '../cluster/control/routes.ts';
import { refusal, type Classroom } from '../cluster/lessons/classroom.ts';
import { STEP_SECONDS } from '../cluster/lessons/contract.ts';
import { controlledRoom } from '../cluster/lessons/controlled-room.ts';
import { Lessons } from '../cluster/lessons/lessons.ts';
import { cheatOn } from '../cluster/lessons/stories/cheat.ts';
import { makePayment } from '../cluster/payments.ts';
import { Traffic } from '../cluster/traffic.ts';
import type { PlaygroundMesh } from './contract.ts';
import { PlaygroundLayout } from './layout.ts';
import { notInPlayground } from './limits.ts';
import type { World } from './world.ts';

/** A transaction waits for its blocks up to this long, so that a visitor can see it wait. */
const MEMPOOL_POLL_MS = 5_000;
const FIRST_PAYMENT = { kind: 'invoice', amountMsat: 21_000_000n } as const;

export interface PlaygroundControls extends Controls {
  readonly mesh: () => Promise<PlaygroundMesh>;
  /** Makes the first mesh, and begins a payment across it. */
  open(say: (text: string) => void): Promise<void>;
}

export function controlsOf(world: World, onError: (error: unknown) => void): PlaygroundControls {
  const { simulation, timeline, nodes, rpc, gate } = world;
  const clock = simulation.clock.forWaiting;
  const traffic = new Traffic(nodes, simulation.random.fork('random payments'), clock);
  const lessons = new Lessons(clock);
  const links = world.makeLinks();
  const control: ClusterControl = new ClusterControl({
    nodes,
    lessons,
    traffic,
    // A cluster's cheat needs a tower. Here the victim punishes, as the lesson tells it.
    cheats: {
      last: undefined,
      begin: (cheater, channel) => lessons.play(room(), cheatOn(cheater, channel), 1_000 * STEP_SECONDS),
      assertFree() {},
      close() {},
    },
    chain: {
      kind: 'embedded',
      rpc,
      miner: new Miner(rpc),
      warpedSeconds: 0,
      height: async () => simulation.chain.height,
    },
    warp: () => Promise.reject(notInPlayground('move its clocks forward')),
    links,
    until: timeline.until,
    mining: { clock, pollMs: MEMPOOL_POLL_MS },
    // Blocks at an interval would make a replay the slower the longer the page was open.
    blockIntervalSeconds: 0,
    logger: { debug() {}, warn: (fields: object | string, message?: string) => onError(message ?? fields) },
  });
  const topology = new PlaygroundLayout(world, control, traffic);

  /** Refuses at once what only the visitor can put right. A lesson would wait for it, and allow no change meanwhile. */
  function assertPlayable(): void {
    if (gate.isPaused)
      throw new ApiError('conflict', 'messages_paused', 'the messages are paused', { hint: 'resume them first' });
    const down = nodes.find(({ state }) => state !== 'up');
    if (down !== undefined)
      throw new ApiError('unavailable', 'node_down', `${down.name} is not running`, {
        hint: `start ${down.name} first`,
      });
    const cut = topology.layout().channels.find(({ from, to }) => links.isBroken(from, to));
    if (cut !== undefined)
      throw refusal(`the link between ${cut.from} and ${cut.to} is cut`, 'restore their link first');
  }

  function room(): Classroom {
    assertPlayable();
    return {
      ...controlledRoom({ control, topology, traffic, signal: lessons.signal }),
      rpc,
      usedNames: () => simulation.nodes.map(({ name }) => name),
      kill: (name) => world.node(name).kill(),
      async start(name) {
        if (world.node(name).state === 'up') return;
        await world.node(name).restart();
        await world.catchUp();
        await control.reconnect();
      },
      loseDatabase: async (name) => world.node(name).loseDatabase(),
      async keepCommitment(name, channelId) {
        const { database, signer } = world.node(name).life.node.options;
        return signLatestCommitment(database, signer, channelId);
      },
    };
  }

  return {
    control,
    topology,
    teaching: { lessons, room },
    mesh: async () => ({ ...(await control.mesh()), nowMs: clock.now(), messages: gate.shown }),
    async open(say) {
      await topology.build(say);
      await control.heard();
      control.setReady();
      control.chain.autoMine({ everySeconds: 0, whenWaiting: true });
      makePayment(world.node('alice'), world.node('dave'), FIRST_PAYMENT).catch(onError);
    },
  };
}
