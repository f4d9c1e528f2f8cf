import { lnd } from '../harness/foreign/programs.ts';
import { signerFlows } from '../harness/foreign/signer-flows.ts';

signerFlows(lnd, { closeArgs: { legacy: [], simple: ['--protocol.rbf-coop-close'] } });
