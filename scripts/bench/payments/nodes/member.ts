/** Describes a node that takes part in a comparison, of whichever implementation. */
import type { ChainProcess } from '../../../../src/devnet/cluster/chain-process.ts';
import type { Driver } from '../../../../src/devnet/cluster/foreign/driver.ts';
import type { ManagedProcess, ProcessGroup } from '../../../../src/devnet/cluster/process.ts';
import type { LineNode } from '../line-end.ts';
import type { Till } from '../till.ts';

/** Says where and how a node is to run. */
export interface Seat {
  readonly name: string;
  readonly dataDir: string;
  readonly logPath: string;
  readonly group: ProcessGroup;
  readonly chain: ChainProcess;
  /** The node takes peers by BOLT 8 at this port of 127.0.0.1. */
  readonly port: number;
  /** On a distant link, returns the port of the proxy by which peers must reach a port of the node. */
  readonly proxyFor?: (port: number) => Promise<number>;
  /** Each peer may have so many HTLCs in a channel with the node. */
  readonly maxHtlcs: number;
  readonly environment: Readonly<Record<string, string>>;
  readonly signerAddress?: string | undefined;
}

export interface Member extends LineNode, Pick<Driver, 'newAddress' | 'onchain' | 'connect' | 'open' | 'graph'> {
  readonly version: string;
  readonly dataDir: string;
  /** Peers dial this port of 127.0.0.1. */
  readonly port: number;
  /** Only Runnel has an address in the mesh. Two nodes that have one connect by it. */
  readonly meshAddress?: string;
  /** Only lnd has this. */
  readonly grpcPort?: number;
  readonly till: Till;
  blockHeight(): Promise<number>;
  /** Returns the short ids of the channels that can be used. */
  usableChannels(): Promise<string[]>;
  /** Returns how many payments the node has sent into this channel. */
  sentInto?(channel: string): Promise<number>;
  /** Starts the node again without the settings that only hurry the opening of its channels. */
  endHurry?(): Promise<void>;
  /** Stops a node of Runnel. The result starts it again. */
  stop?(): Promise<() => Promise<Member>>;
}

export interface Contender {
  readonly title: string;
  /** Only Runnel runs on the embedded chain, and only its failures are the benchmark's. */
  readonly isRunnel: boolean;
  /** A program that is compiled while it runs needs many payments to reach its speed. */
  readonly isJitCompiled: boolean;
  start(seat: Seat): Promise<Member>;
}

/** Runs a program as the only child of a guard. With this home, it reads no configuration of the user's own. */
export function runAt(
  { name, dataDir, logPath, group, environment }: Seat,
  command: readonly string[],
): ManagedProcess {
  const variables = Object.entries({ ...environment, HOME: dataDir }).map((pair) => pair.join('='));
  return group.start({ name, logPath, program: 'guard', args: ['env', ...variables, ...command] });
}
