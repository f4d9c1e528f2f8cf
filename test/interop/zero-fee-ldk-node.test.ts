import { zeroFeeFlows } from '../harness/foreign/zero-fee-flows.ts';
import { zeroFeeLdkNode } from '../harness/foreign/zero-fee-peers.ts';

zeroFeeFlows(zeroFeeLdkNode);
