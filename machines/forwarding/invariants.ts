/** Before we fail an incoming HTLC, checks the outgoing channel's own state, independently of the circuit. */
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
 * Returns why the incoming HTLC of a forward must not be failed now, or undefined if it may (BOLT 2, "Forwarding
 * HTLCs"). `channel` is the outgoing channel, or undefined if it is fully closed.
 */
export function forwardViolation(
  { incoming, outgoing: { id }, paymentPreimage }: CircuitData,
  channel: Channel | undefined,
  blockHeight: number,
): string | undefined {
  // Close to its expiry, the incoming HTLC may be failed if the outgoing channel is closing: see `incomingExpires`.
  if (channel?.lifecycle !== 'normal' && blockHeight >= incoming.cltvExpiry - GIVE_UP_BLOCKS) return undefined;
  if (paymentPreimage !== undefined) return `HTLC ${incoming.id} was to be failed although its forward was fulfilled`;
  if (id === undefined || channel === undefined || !isPending(channel, id)) return undefined;
  return `HTLC ${incoming.id} was to be failed while its outgoing HTLC is pending`;
}

/** An HTLC stays in the table after a force close, so the state of its output determines whether it is resolved. */
function isPending({ data, htlcs, lifecycle }: Channel, id: bigint): boolean {
  if (htlcs.get('offered', id) === undefined || lifecycle === 'abandoned') return false;
  return !data.outputs.some((row) => row.htlc?.direction === 'offered' && row.htlc.id === id && isFinal(row));
}

const FINAL: ReadonlySet<OutputRow['state']> = new Set(['claimBuried', 'takeBuried', 'buried', 'resolved'] as const);
const isFinal = ({ state }: OutputRow): boolean => FINAL.has(state);
