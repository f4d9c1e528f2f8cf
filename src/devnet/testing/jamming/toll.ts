/** Measures what held HTLCs cost one node of a mesh in one process. */
import { hexOf } from '../../../../protocols/hex.ts';
import { maxOf, type Msat } from '../../../../protocols/units.ts';
import type { MeshHost } from '../in-process/host.ts';

/** A jammer's payments have this label. All others are honest. */
export const FLOOD_LABEL = 'flood';
/** The channels are looked at this often. An HTLC that stays shorter jams nothing. */
const LOOK_MS = 2_000;
const ALL = { limit: 1_000_000 };

/** One direction of a channel had at most this much in flight at once. */
export interface Taken {
  readonly from: string;
  readonly to: string;
  /** Several channels between two nodes are added up. */
  readonly slots: number;
  readonly amountMsat: Msat;
}

export interface Toll {
  readonly taken: readonly Taken[];
  /** These are the payments of the whole mesh, without those of a jammer and those to a holder. */
  readonly honestPayments: number;
  readonly honestFailed: number;
  /** A jammer's fees do not count: it pays only for what is still on its way when the holder gives up at the end. */
  readonly earnedMsat: Msat;
  readonly channelsClosed: number;
}

/** Begins to watch a node's channels. The result reads the toll once the mesh has settled. */
export function watchToll(host: MeshHost, name: string, holders: readonly string[]): () => Toll {
  const { simulation } = host;
  const peaks = new Map<string, Taken>();
  const look = (): void => {
    for (const [key, now] of takenNow(host, name)) {
      const peak = peaks.get(key) ?? now;
      peaks.set(key, {
        ...now,
        slots: Math.max(now.slots, peak.slots),
        amountMsat: maxOf(now.amountMsat, peak.amountMsat),
      });
    }
    cancel = simulation.clock.setTimer(LOOK_MS, look);
  };
  let cancel = simulation.clock.setTimer(LOOK_MS, look);
  const holderIds = holders.map((holder) => host.node(holder).nodeId);
  return () => {
    cancel();
    const { payments, channels, channelStore } = host.simulated(name).node;
    const all = simulation.nodes.flatMap(({ node }) => node.payments.listPayments(ALL).payments);
    const honest = all.filter(({ label, payee }) => label !== FLOOD_LABEL && !holderIds.includes(payee));
    const floods = new Set(all.filter(({ label }) => label === FLOOD_LABEL).map((each) => hexOf(each.paymentHash)));
    const forwards = payments.listForwards(ALL).forwards.filter(({ paymentHash }) => !floods.has(hexOf(paymentHash)));
    const closing = [...channels.all()].filter(({ lifecycle }) => lifecycle !== 'normal');
    return {
      taken: [...peaks.values()],
      honestPayments: honest.length,
      honestFailed: honest.filter(({ status }) => status !== 'succeeded').length,
      earnedMsat: forwards.reduce((sum, { feeMsat }) => sum + feeMsat, 0n),
      channelsClosed: closing.length + channelStore.indexes('ended').length,
    };
  };
}

function takenNow(host: MeshHost, name: string): Map<string, Taken> {
  const taken = new Map<string, Taken>();
  const watched = host.simulated(name);
  for (const { nodeId, htlcs } of watched.isUp ? watched.node.channels.all() : []) {
    const peer = host.simulation.nodes.find((node) => node.nodeId === nodeId)?.name ?? nodeId;
    for (const { details } of htlcs.rows()) {
      const [from, to] = details.direction === 'offered' ? [name, peer] : [peer, name];
      const { slots = 0, amountMsat = 0n } = taken.get(`${from} ${to}`) ?? {};
      taken.set(`${from} ${to}`, { from, to, slots: slots + 1, amountMsat: amountMsat + details.amountMsat });
    }
  }
  return taken;
}
