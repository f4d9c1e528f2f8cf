import { expect, it } from 'vitest';
import { checkReachability } from '../../../src/daemon/doctor/node-checks.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';

it.each([
  ['signet', ['/ip4/192.168.1.20/tcp/9736', '127.0.0.1:9735', '[fe80::1]:9735', '100.64.0.1:9735'], 'warning'],
  ['signet', [], 'warning'],
  ['regtest', ['127.0.0.1:9735'], 'ok'],
  ['signet', ['192.168.1.20:9735', '/ip4/1.2.3.4/tcp/9736'], 'ok'],
  ['signet', ['node.example:9735'], 'ok'],
])('on %s the addresses %j give the status %s', (network, addresses, status) => {
  expect(checkReachability({ ...exampleOutput('getinfo'), network, addresses }).status).toBe(status);
});
