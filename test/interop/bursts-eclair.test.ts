import { burstFlows, FULL_RESERVE_SAT, RESERVE_SAT } from '../harness/foreign/burst-flows.ts';
import { eclair } from '../harness/foreign/programs.ts';

/** By default eclair has at most 30 HTLCs in flight in each direction. */
const slots = (count: number): string => `-Declair.channel.max-accepted-htlcs=${count}`;

burstFlows(eclair, { channelType: 'option_anchors', walletsSat: [0n, RESERVE_SAT], foreignArgs: [slots(483)] });

burstFlows(eclair, {
  channelType: 'zero_fee_commitments',
  walletsSat: [RESERVE_SAT],
  foreignArgs: [slots(114), '-Declair.features.zero_fee_commitments=optional'],
  runnelFlags: ['--channel-zero-fee'],
});

burstFlows(eclair, { channelType: 'option_anchors', walletsSat: [FULL_RESERVE_SAT], foreignArgs: [slots(483)] });
