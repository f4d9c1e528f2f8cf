import { spliceFlows } from '../harness/foreign/splice-flows.ts';
import { splicingLdkNode } from '../harness/foreign/splicing-peers.ts';

spliceFlows(splicingLdkNode);
