#!/usr/bin/env node
/** Runs a gateway for a cluster with a graph: a daemon with the key of a stand-in, which is its first argument. */
import { bytesOf } from '../../protocols/hex.ts';
import { Bridge } from '../devnet/stand-ins/bridge.ts';
import type { FromGateway, Link, ToGateway } from '../devnet/stand-ins/messages.ts';
import { runDaemonProgram } from './daemon-program.ts';
import { parseFlags } from './runneld-flags.ts';

const [nodeKey = '', ...args] = process.argv.slice(2);
const link: Link<FromGateway, ToGateway> = {
  // A failure means that the cluster has ended, and this process ends with it.
  send: (message) => void process.send?.(message, undefined, undefined, () => {}),
  listen: (listener) => void process.on('message', listener),
};
const gateway = {
  nodeKey: bytesOf(nodeKey),
  bridge: (node: ConstructorParameters<typeof Bridge>[0]) => new Bridge(node, link),
};
process.exit(await runDaemonProgram(() => parseFlags(args), gateway));
