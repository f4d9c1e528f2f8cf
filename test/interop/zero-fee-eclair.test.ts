import { zeroFeeFlows } from '../harness/foreign/zero-fee-flows.ts';
import { zeroFeeEclair } from '../harness/foreign/zero-fee-peers.ts';

zeroFeeFlows(zeroFeeEclair);
