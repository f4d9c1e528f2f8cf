/** Brings a mesh to rest before a lesson, and puts it in order afterwards, however the lesson has ended. */
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { minOf, toMsat } from '../../../../protocols/units.ts';
import { listed } from '../../../common/listed.ts';
import { addChannel } from '../../topology/add-channel.ts';
import { isLasting, isUsable } from '../../topology/site.ts';
import type { Topology, TopologyChannel } from '../../topology/topology.ts';
import { SMALL_SAT } from '../chain/until-swept.ts';
import { endsIn, refusal, type Classroom, type End, type Lesson } from './classroom.ts';
import type { Step } from './contract.ts';
import { sweep } from './moves.ts';

/** The last random payments end within so many looks at the nodes. An HTLC that stays longer is being held. */
const LOOKS_FOR_REST = 100;

export interface Session {
  /** Plays the next step. */
  step(): Promise<{ readonly step: Step; readonly isLast: boolean }>;
  /** Starts nodes, opens closed channels again, and lets payments and blocks go on. Returns what it did, in words. */
  tidy(): Promise<string>;
}

/** Throws `ApiError` if the lesson cannot be played here. Nothing has changed then. */
export async function openSession(room: Classroom, lesson: Lesson): Promise<Session> {
  await assertSuitable(room);
  const goOn = room.hush();
  try {
    const before = await room.survey();
    await comeToRest(room);
    const script = await lesson.cast(room);
    return {
      async step() {
        const { value: step, done = false } = await script.next();
        if (step === undefined) throw new RangeError(`${lesson.name} has no more steps`);
        return { step, isLast: done };
      },
      async tidy() {
        try {
          // The nodes are started again also if the script fails to clean up.
          const [left] = await Promise.allSettled([script.return(undefined)]);
          const ending = await putInOrder(room, before);
          if (left.status === 'rejected') throw left.reason;
          return ending;
        } finally {
          goOn();
        }
      },
    };
  } catch (error) {
    goOn();
    throw error;
  }
}

async function assertSuitable(room: Classroom): Promise<void> {
  const foreign = room.members().find(({ settings }) => settings.implementation !== undefined);
  if (foreign !== undefined) {
    const message = `a lesson needs a cluster of Runnel's nodes only, and ${foreign.name} is ${foreign.settings.implementation}`;
    throw refusal(message, 'start a cluster without --with');
  }
  const { fees, withheld } = await room.chain();
  if (Object.values(fees).some(Boolean))
    throw refusal('a lesson needs usual fees, and the chain has a fee spike', 'end it with `runnel cluster fees`');
  if (withheld[0] !== undefined)
    throw refusal(
      'the chain withholds a transaction',
      `let it in with \`runnel cluster withhold ${withheld[0].txid} 0\``,
    );
}

/** A lesson mines hundreds of blocks, which would close each channel that has an HTLC. */
async function comeToRest(room: Classroom): Promise<void> {
  let looks = 0;
  await room.until('the mesh is at rest', async () => {
    const unrest = (await endsIn(room)).map(unrestOf).find(Boolean);
    if (unrest !== undefined && ++looks >= LOOKS_FOR_REST) throw refusal(...unrest);
    return unrest?.[0];
  });
}

function unrestOf(end: End): [message: string, hint: string] | undefined {
  const { name, peer, state, closing, limboSat = 0n, numHtlcs } = end;
  const channel = `a lesson needs an idle mesh, and ${name}'s channel with ${peer}`;
  if (state !== 'normal') {
    const isOver = Boolean(closing?.confirmations) && limboSat < SMALL_SAT;
    return isOver ? undefined : [`${channel} is ${state}`, `mine the blocks that \`${name} pending\` waits for`];
  }
  // The host cannot wake a guest's laptop, and an idle channel with it takes no harm.
  if (peer === end.nodeId && numHtlcs === 0) return undefined;
  if (!isUsable(end)) return [`${channel} is offline`, 'restore their link first'];
  return numHtlcs === 0
    ? undefined
    : [`${channel} has an HTLC in flight`, 'settle, cancel or release its payment first'];
}

async function putInOrder(room: Classroom, before: Topology): Promise<string> {
  for (const { name } of room.members()) await room.start(name);
  await room.until('no HTLC is in flight', async () => {
    const busy = (await endsIn(room)).find(({ state, numHtlcs }) => state === 'normal' && numHtlcs > 0);
    return busy && `${busy.name} has one with ${busy.peer}`;
  });
  await sweep(room, endingIn(await endsIn(room)));
  const now = await room.survey();
  const lost = missingIn(now, before);
  const added = now.nodes.slice(before.nodes.length).map(({ name }) => name);
  if (lost.length === 0 && added.length > 0) return `All nodes run. The mesh keeps ${listed(added)} for you to try.`;
  if (lost.length === 0) return 'All nodes run, and have the channels that they had before.';
  await room.mine(defaultPolicy.irrevocableDepth);
  for (const channel of lost) {
    // A channel in use may hold less on its opener's side than a new one must.
    const pushMsat = minOf(channel.pushMsat, (toMsat(channel.capacitySat) * 9n) / 10n);
    await addChannel(room, { ...channel, pushMsat });
  }
  const pairs = listed(lost.map(({ from, to }) => `${from} – ${to}`));
  const opened = lost.length === 1 ? `a new channel joins ${pairs}` : `new channels join ${pairs}`;
  return `All nodes run. ${defaultPolicy.irrevocableDepth} more blocks have made the close final, and ${opened}, so that you can play again.`;
}

/** Returns both ends of each channel that is ending, since one of its nodes may not know that yet. */
function endingIn(ends: readonly End[]): End[] {
  const ids = new Set(ends.filter((end) => !isLasting(end)).map(({ channelId }) => channelId));
  return ends.filter(({ channelId }) => ids.has(channelId));
}

function missingIn(now: Topology, before: Topology): TopologyChannel[] {
  const keyOf = ({ from, to, capacitySat }: TopologyChannel): string => `${from} ${to} ${capacitySat}`;
  const unmatched = now.channels.map(keyOf);
  return before.channels.filter((channel) => {
    const index = unmatched.indexOf(keyOf(channel));
    if (index !== -1) unmatched.splice(index, 1);
    return index === -1;
  });
}
