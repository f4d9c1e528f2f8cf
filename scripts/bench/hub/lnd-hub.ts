/** Runs lnd as a hub, to compare memory. */
import { MAX_CHANNELS_AT_ONCE } from '../../../src/api/contract/openings.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import type { Contender, Seat } from '../payments/nodes/member.ts';
import type { Peer } from './peer.ts';
import { CHANNEL_SAT, forEachPeer, PUSH_MSAT, say, Site, until } from './site.ts';

export interface LndHub extends Site {
  open(peers: readonly Peer[]): Promise<void>;
  restart(): Promise<void>;
  stop(): Promise<void>;
}

export async function startLndHub(lnd: Contender, seat: Seat): Promise<LndHub> {
  const newGroup = (): ProcessGroup => new ProcessGroup((child) => say(`${child.failure()}`));
  let group = newGroup();
  const site = new Site(seat.chain, await lnd.start({ ...seat, group }));
  // Each funding transaction needs its own confirmed UTXO, and so does the fee reserve.
  await site.fund(MAX_CHANNELS_AT_ONCE + 1);
  return Object.assign(site, {
    async open(peers: readonly Peer[]) {
      await forEachPeer(peers, async ({ id }) => {
        await site.member.open({ nodeId: id, fundingSat: CHANNEL_SAT, pushMsat: PUSH_MSAT });
      });
      await until('all are broadcast', async () => (await seat.chain.mempool()).length >= peers.length);
    },
    async restart() {
      await group.stop();
      group = newGroup();
      site.member = await lnd.start({ ...seat, group });
      await forEachPeer(site.peers, (peer) => site.connect(peer));
      await site.untilReconnected();
    },
    async stop() {
      await site.stopPeers();
      await group.stop();
    },
  });
}
