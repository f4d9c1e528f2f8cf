import { spliceFlows } from '../harness/foreign/splice-flows.ts';
import { splicingEclair } from '../harness/foreign/splicing-peers.ts';

spliceFlows(splicingEclair);
