/** Describes what a rehearsal of the first day is told, and what it tells. */
import type { Check } from '../../../src/api/contract/doctor.ts';

export interface Plan {
  /** The root of the package or the built checkout whose node plays the laptop. */
  readonly program: string;
  /** The graph has so many of mainnet's channels, and the chain so many headers above the checkpoint. */
  readonly numChannels: number;
  readonly numHeaders: number;
  /** Blocks have 950 kB and filters 21 kB. Otherwise both are a fiftieth of that. */
  readonly hasFullBlocks: boolean;
  /** One seed names a peer that behaves as LDK does, and only that peer knows a tenth of the graph. */
  readonly hasLdk: boolean;
  /**
   * Set for an earlier version, which finds no Lightning peer and is given one. It plays a part of the story, so that two
   * parts can run at once: only the first sync, or the two weeks after a first sync without a limit on the rate.
   */
  readonly baseline?: 'firstSync' | 'twoWeeks';
  /** In place of the story, the laptop only joins by another node's invitation. */
  readonly onlyJoins?: boolean;
}

/** The process inside the namespace gets this as its argument. */
export interface Setting extends Plan {
  readonly folder: string;
  readonly checkpointSeconds: number;
}

export interface FirstSync {
  /** From the start of the process until its API says that it has the chain. */
  readonly chainMs: number;
  /** From then until it has every channel with a sound announcement, and the CPU time of all its threads for that. */
  readonly graphMs: number;
  readonly graphCpuMs: number;
  /** What the node's peers have sent from its start until the graph was whole. */
  readonly headerBytes: number;
  readonly gossipBytes: number;
  readonly numChannels: number;
  /** The channels that lack their newest updates. */
  readonly numOutdated: number;
}

export interface Paid {
  /** The aliases of the nodes on the route, with the payee's last. */
  readonly route: readonly string[];
  readonly feeMsat: number;
  /** Why each earlier call of `pay` has failed. */
  readonly failures: readonly string[];
}

export interface Report {
  firstSync?: FirstSync;
  /** The kinds of Bitcoin peers that the node has dialled, and of Lightning peers that have sent it channels. */
  bitcoinPeers?: string[];
  gossipPeers?: string[];
  payments: Partial<Record<'first' | 'incoming' | 'afterNight' | 'afterTwoWeeks', Paid>>;
  /** From the start of the process until the payment has succeeded, and until it had the chain. */
  twoWeeks?: { readonly paidMs: number; readonly chainMs: number };
  /** What `runnel join` has printed, and whether the laptop is connected to the node that invited it. */
  joined?: { readonly output: string; readonly isConnected: boolean };
  /** The state at the end of the story. */
  end?: {
    readonly channels: string[];
    readonly numGraphChannels: number;
    readonly numOutdated: number;
    readonly checks: Check[];
  };
}

/** The process inside the namespace prints one of these in each line. */
export type Line = { readonly step: string } | { readonly report: Report };

/** After this step a baseline has loaded the graph at full speed, and mostly waits. */
export const BACK_AFTER_TWO_WEEKS = 'the laptop starts after two weeks';
