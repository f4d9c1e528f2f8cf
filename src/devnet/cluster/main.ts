#!/usr/bin/env node
/** `scripts/cluster` runs a mesh of nodes that pay each other on this machine. See `scripts/cluster --help`. */
import { exitStatusOf, parseOptions, type ClusterOptions } from './options.ts';
import { runClusterProgram } from './program.ts';

async function main(args: readonly string[]): Promise<number> {
  let options: ClusterOptions;
  try {
    options = parseOptions(args);
  } catch (error) {
    const status = exitStatusOf(error);
    if (status === undefined) throw error;
    return status;
  }
  return runClusterProgram(options);
}

process.exit(await main(process.argv.slice(2)));
