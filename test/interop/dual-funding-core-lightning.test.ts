import { dualFlows } from '../harness/foreign/dual-flows.ts';
import { dualCoreLightning } from '../harness/foreign/dual-peers.ts';

dualFlows(dualCoreLightning);
