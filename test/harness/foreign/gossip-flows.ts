/** Strangers tell a foreign node and Runnel of their channels here, in words that neither has to understand. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { EventSubscription } from '../../../src/sdk/client/client.ts';
import { ForeignWorld } from './foreign-world.ts';
import type { ForeignProgram } from './programs.ts';
import { Stranger } from './stranger.ts';

const WAIT_MS = 150_000;
const ANNOUNCEMENT_DEPTH = 6;
/** Runnel has a peer tell what is up to an hour old; what is older it has to ask for. */
const OLD_SECONDS = 2 * 60 * 60;
const NO_RECORDS = Uint8Array.of(0xff, 0);
const ODD_RECORD = Uint8Array.of(5, 0);
/** lnd hangs up on whoever says what is no record, eclair on whoever says an even one that it does not know. */
const MOST_THAT_IS_READ: Readonly<Record<string, Uint8Array>> = {
  'core-lightning': NO_RECORDS,
  lnd: Uint8Array.of(4, 0),
};

export function gossipFlows(program: ForeignProgram): void {
  describe('gossip of strangers', () => {
    let world: ForeignWorld;
    const stranger = new Stranger();
    const channels: bigint[] = [];
    let numCuts = 0;

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      for (let i = 0; i < 5; i++) channels.push(await stranger.fund(world.chain));
      await world.mine(ANNOUNCEMENT_DEPTH);
      await world.foreign.hearGossipOf?.(world.runnel.id);
      countCuts(await world.runnel.client.events(['peer'])).catch(() => {});
      await stranger.start();
      await stranger.greet(world.foreign.nodeId, world.foreign.address);
    });
    afterAll(async () => {
      await stranger.stop();
      await world?.stop();
    });

    /** Resolves when Runnel knows both policies of the channels at that fee. */
    async function runnelKnows(feeBaseMsat: number, ...expected: readonly bigint[]): Promise<void> {
      await waitUntil(`Runnel knows ${expected.length} channels at ${feeBaseMsat} msat`, WAIT_MS, async () => {
        const found = (await world.runnel.client.graph()).channels.filter(
          ({ shortChannelId, policy1, policy2 }) =>
            expected.some((scid) => formatScid(scid) === shortChannelId) &&
            [policy1, policy2].every((policy) => policy?.feeBaseMsat === BigInt(feeBaseMsat)),
        );
        return found.length === expected.length ? undefined : `it knows ${found.length}`;
      });
    }

    async function foreignKnows(...expected: readonly bigint[]): Promise<void> {
      await waitUntil(`${program.name} knows ${expected.length} channels`, WAIT_MS, async () => {
        const policies = await Promise.all(expected.map((scid) => world.foreign.policiesOf(formatScid(scid))));
        return policies.every((count) => count === 2) ? undefined : `it knows ${policies.join()} policies of them`;
      });
    }

    /** The stream of events ends with the node. */
    async function countCuts(events: EventSubscription): Promise<void> {
      for await (const event of events)
        if (event.type === 'peer' && event.nodeId === world.foreign.nodeId && !event.connected) numCuts += 1;
    }

    /** Runnel dials its peer again, so only the count shows a link that was cut. */
    async function expectLinked(): Promise<void> {
      expect(numCuts).toBe(0);
      const { peers } = await world.runnel.client.peers();
      expect(peers.find(({ nodeId }) => nodeId === world.foreign.nodeId)).toMatchObject({ connected: true });
      expect(await world.foreign.isConnected(world.runnel.id)).toBe(true);
    }

    it('is learned from a node that heard of the newest channel first', async () => {
      for (const index of [3, 0, 2, 1]) {
        const scid = channels[index]!;
        stranger.tell(
          world.foreign.nodeId,
          stranger.announcement(scid),
          ...stranger.policies(scid, 1, { ageSeconds: OLD_SECONDS }),
        );
        await foreignKnows(scid);
      }
      await world.connect();
      await runnelKnows(1, ...channels.slice(0, 4));
    });

    it('is believed whatever follows its fields, and never held against who passes it on', async () => {
      const [odd = 0n, plain = 0n] = channels;
      const extension = MOST_THAT_IS_READ[program.name] ?? ODD_RECORD;
      for (const fee of [2, 3, 4, 5]) {
        stranger.tell(
          world.foreign.nodeId,
          ...stranger.policies(odd, fee, { extension }),
          ...stranger.policies(plain, fee),
        );
        await runnelKnows(fee, plain);
      }
      // lnd leaves the record out, so that the signature no longer fits.
      if (program.name !== 'lnd') await runnelKnows(5, odd);
      await expectLinked();
    });

    it('does not cost Runnel the link to a node that cannot read it', async () => {
      const {
        id,
        options: { lightningPort },
      } = world.runnel;
      await stranger.greet(id, `127.0.0.1:${lightningPort}`);
      const [, odd = 0n, , , last = 0n] = channels;
      stranger.tell(id, ...stranger.policies(odd, 6, { extension: NO_RECORDS }));
      await runnelKnows(6, odd);
      stranger.tell(id, stranger.announcement(last), ...stranger.policies(last, 3));
      await foreignKnows(last);
      await expectLinked();
    });
  });
}
