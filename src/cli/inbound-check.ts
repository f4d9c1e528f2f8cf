/** Warns of an invoice that the node's channels cannot bring in. */
import { sumOf } from '../../protocols/units.ts';
import { formatMsat } from '../common/amounts.ts';
import type { Client, Output } from '../sdk/client/client.ts';

/** Returns the warning, or undefined if the inbound liquidity suffices or the token may not read the channels. */
export async function inboundWarning(client: Client, { amountMsat }: Output<'invoice'>): Promise<string | undefined> {
  const found = await client.channels({ state: 'normal' }).catch(() => undefined);
  if (found === undefined) return undefined;
  const online = found.channels.filter(({ connection }) => connection === 'online');
  const receivableMsat = sumOf(online.map((channel) => channel.receivableMsat));
  if (receivableMsat >= (amountMsat ?? 1n)) return undefined;
  const amount = receivableMsat === 0n ? 'nothing' : `only ${formatMsat(receivableMsat)} sat`;
  const advice =
    online.length < found.channels.length
      ? 'Some of its channels are offline: see `runnel channels`'
      : 'It needs inbound liquidity: spend from a channel, or ask a peer to open one to this node';
  return `Warning: this invoice cannot be paid yet, since the node can receive ${amount}. ${advice}.\n`;
}
