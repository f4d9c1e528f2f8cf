/** Opens a channel of a topology through the APIs of its two nodes. */
import { ApiError } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Client } from '../../sdk/client/client.ts';
import type { SidePolicy } from './node-settings.ts';
import type { TopologyChannel } from './topology.ts';

export interface Party {
  readonly name: string;
  readonly id: string;
  readonly client: Client;
  /** Set for a gateway: see `TopologyNode`. */
  readonly standsFor?: string | undefined;
}

/**
 * Has `from` open the channel. Its wallet must hold the coins, and the nodes must be connected. Resolves with the
 * channel's id once the funding is broadcast. The policies are set by then, so gossip never carries other ones.
 */
export async function openChannel(from: Party, to: Party, channel: TopologyChannel): Promise<string> {
  const { capacitySat, contributionSat = 0n, pushMsat, policies } = channel;
  const terms = {
    nodeId: to.id,
    amountSat: capacitySat - contributionSat,
    pushMsat,
    ...(channel.private && { private: true }),
  };
  try {
    const { channelId } = await from.client.open(terms);
    for (const { name, client } of [from, to]) {
      const policy = Object.hasOwn(policies, name) ? policies[name] : undefined;
      if (policy !== undefined) await client.setpolicy({ channel: channelId, ...policyInput(policy) });
    }
    return channelId;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const message = `${from.name} could not open a channel of ${formatSat(capacitySat)} with ${to.name}: ${error.message}`;
    throw new ApiError(error.kind, error.code, message, { details: error.details, hint: error.hint, cause: error });
  }
}

function policyInput({ feeBaseMsat, feePpm, cltvExpiryDelta, followMinPpm, followMaxPpm }: SidePolicy) {
  const fee =
    followMinPpm === undefined
      ? { feeProportionalMillionths: feePpm }
      : { followBalance: true, minPpm: followMinPpm, maxPpm: followMaxPpm };
  return { feeBaseMsat, cltvExpiryDelta, ...fee };
}
