import { burstFlows, FULL_RESERVE_SAT, RESERVE_SAT } from '../harness/foreign/burst-flows.ts';
import { lnd } from '../harness/foreign/programs.ts';

burstFlows(lnd, { channelType: 'option_anchors', walletsSat: [0n, RESERVE_SAT] });

burstFlows(lnd, { channelType: 'option_anchors', walletsSat: [FULL_RESERVE_SAT] });
