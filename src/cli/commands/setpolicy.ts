import { formatMsat } from '../../common/amounts.ts';
import { table, time } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import type { CommandOf } from '../command.ts';
import { renderFollowing, renderInboundFee } from '../render/channels.ts';

/** Reads an amount or a share as usual, after its minus sign. */
function readSigned(text: string, usual: (text: string) => unknown): unknown {
  if (!/^[-\u2212]/.test(text)) return usual(text);
  const size = usual(text.slice(1));
  if (typeof size === 'number') return 0 - size;
  return size === '0' ? size : `-${String(size)}`;
}

function renderPolicies({ channels }: Output<'setpolicy'>): string {
  const rows = table(
    [
      'CHANNEL',
      'BASE FEE',
      'PPM',
      'CLTV DELTA',
      'FOLLOWS THE BALANCE',
      'INBOUND FEE',
      'MIN HTLC',
      'MAX HTLC',
      'FORWARDING',
    ],
    channels.map(({ channelId, shortChannelId, policy }) => [
      shortChannelId ?? channelId,
      formatMsat(policy.feeBaseMsat),
      policy.feeProportionalMillionths,
      policy.cltvExpiryDelta,
      renderFollowing(policy) ?? 'no',
      renderInboundFee(policy) ?? 'none',
      formatMsat(policy.htlcMinimumMsat),
      formatMsat(policy.htlcMaximumMsat),
      policy.forwarding,
    ]),
    'No channels. New channels use the [policy] of runneld.toml.',
  );
  const delays = channels.flatMap(({ channelId, shortChannelId, policy: { nextUpdateAt } }) =>
    nextUpdateAt === undefined
      ? []
      : `The update of ${shortChannelId ?? channelId} waits until ${time(nextUpdateAt)}, since other nodes drop frequent updates.`,
  );
  return [rows, ...delays].join('\n');
}

export const setpolicy: CommandOf<'setpolicy'> = {
  text: renderPolicies,
  read: { inboundFeeBaseMsat: readSigned, inboundFeeProportionalMillionths: readSigned },
};
