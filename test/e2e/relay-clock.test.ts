/** A node behind a NAT stays reachable after its clock is set back. */
import { afterEach, expect, it } from 'vitest';
import { ROUND_MS } from '../../src/adapters/libp2p/relay/relays.ts';
import type { Clock } from '../../src/common/runtime/clock.ts';
import { newKey, stopAll, until } from './network-node.ts';
import { circuitAt, clockWith, known, start, stateOf } from './relay-nodes.ts';

const DAY_MS = 86_400_000;

afterEach(stopAll);

function movable(): Clock & { aheadMs: number } {
  const clock = { ...clockWith({ [ROUND_MS]: 200 }), aheadMs: 0, now: (): number => Date.now() + clock.aheadMs };
  return clock;
}

async function pair(isKept: () => boolean) {
  const [relayClock, clock] = [movable(), movable()];
  const relay = await start({ clock: relayClock });
  relay.handlers.isKept = isKept;
  const hidden = await start({ privateKey: newKey(), listen: [], clock, relay: { via: [known(relay)] } });
  return { relay, relayClock, hidden, clock };
}

it('renews its reservation', async () => {
  const { relay, relayClock, hidden, clock } = await pair(() => true);
  await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
  relayClock.aheadMs = DAY_MS;
  clock.aheadMs = -40 * DAY_MS;
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  const caller = await start();
  await caller.network.connect(hidden.id, circuitAt(relay));
  await until(() => expect(hidden.events).toContain(`+${caller.id} in`));
});

it('asks a relay again that has refused', async () => {
  let isKept = false;
  const { relay, hidden, clock } = await pair(() => isKept);
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  expect(stateOf(hidden).relays).toEqual([]);
  [isKept, clock.aheadMs] = [true, -40 * DAY_MS];
  await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
});
