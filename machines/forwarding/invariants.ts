/**
 * A safety check that runs before we fail an incoming HTLC. It reads the state of the outgoing HTLC directly from the
 * channel, instead of trusting the forwarding statechart.
 */
import type { ChannelData } from '../channel/data.ts';
import type { Lifecycle } from '../channel/lifecycle.ts';
import type { HtlcTable } from '../htlc/htlc-table.ts';
import type { OutputRow } from '../onchain/output.ts';
import type { CircuitData } from './circuit.ts';
import { GIVE_UP_BLOCKS } from './rules.ts';

interface Channel {
  readonly data: ChannelData;
  readonly htlcs: Pick<HtlcTable, 'get'>;
  readonly lifecycle: Lifecycle;
}

/**
 * Returns the reason why it is unsafe to fail a forward's incoming HTLC now, or undefined if it is safe
 * (BOLT 2, "Forwarding HTLCs"). `channel` is the outgoing channel, and is undefined once that channel is fully closed.
 */
export function forwardViolation(
  { incoming, outgoing: { id }, paymentPreimage }: CircuitData,
  channel: Channel | undefined,
  blockHeight: number,
): string | undefined {
  // We may fail the incoming HTLC if it is about to expire and the outgoing channel is closing. See the
  // `incomingExpires` event.
  if (channel?.lifecycle !== 'normal' && blockHeight >= incoming.cltvExpiry - GIVE_UP_BLOCKS) return undefined;
  if (paymentPreimage !== undefined) return `HTLC ${incoming.id} was to be failed although its forward was fulfilled`;
  if (id === undefined || channel === undefined || !isPending(channel, id)) return undefined;
  return `HTLC ${incoming.id} was to be failed while its outgoing HTLC is pending`;
}

/**
 * Returns true if the offered HTLC `id` is unresolved. After a force close, even resolved HTLCs stay in `htlcs`, so we
 * also check the state of the HTLC's on-chain output.
 */
function isPending({ data, htlcs, lifecycle }: Channel, id: bigint): boolean {
  if (htlcs.get('offered', id) === undefined || lifecycle === 'abandoned') return false;
  return !data.outputs.some((row) => row.htlc?.direction === 'offered' && row.htlc.id === id && isFinal(row));
}

const FINAL: ReadonlySet<OutputRow['state']> = new Set(['claimBuried', 'takeBuried', 'buried', 'resolved'] as const);
const isFinal = ({ state }: OutputRow): boolean => FINAL.has(state);
