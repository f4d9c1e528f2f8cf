#!/usr/bin/env node
/**
 * Runs a program that knows nothing of the cluster, such as bitcoind, as one of its processes. The guard ends the
 * program in order when it is told to end. It is also told to when the cluster's process ends, however that happens
 * (`end-with-parent.ts`).
 */
import { runGuarded } from './guarded.ts';

const [program = '', ...args] = process.argv.slice(2);
runGuarded(program, args);
