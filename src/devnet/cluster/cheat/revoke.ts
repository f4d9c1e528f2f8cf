/** Makes the payment by which a cheater revokes the commitment that it has kept. */
import { RunnelError } from '../../../../protocols/errors.ts';
import type { Msat, Sat } from '../../../../protocols/units.ts';
import type { Party } from '../../topology/open.ts';
import type { Site } from '../../topology/site.ts';

/** The cheater must be able to send this much, so that its balance is worth a penalty's fee many times over. */
export const LEAST_SAT: Sat = 50_000n;

export interface Revocation {
  readonly cheater: Party;
  readonly victim: Party;
  readonly channelId: string;
  /** The cheater pays this, and then tries to have it back. */
  readonly amountMsat: Msat;
}

/** Resolves once the payment has left the victim's commitments. Throws `RunnelError`. */
export async function payToRevoke(
  { cheater, victim, channelId, amountMsat }: Revocation,
  until: Site['until'],
): Promise<void> {
  // Only a direct channel costs no fee.
  const { status, failure } = await cheater.client.keysend({ nodeId: victim.id, amountMsat, maxFeeMsat: 0n });
  if (status !== 'succeeded')
    throw new RunnelError('cheat_failed', `the payment failed: ${failure?.message ?? status}`);
  await until(`${victim.name} has the payment`, async () => {
    const { htlcs } = await victim.client.channel({ channel: channelId });
    return htlcs.some((htlc) => htlc.amountMsat === amountMsat) ? 'its HTLC is still there' : undefined;
  });
}
