import { burstFlows, RESERVE_SAT } from '../harness/foreign/burst-flows.ts';
import { lnd } from '../harness/foreign/programs.ts';

burstFlows(lnd, { channelType: 'option_anchors', walletsSat: [0n, RESERVE_SAT] });
