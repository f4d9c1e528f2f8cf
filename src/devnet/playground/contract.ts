/** Declares what a page needs to run a playground. It imports only types, so that the page stays small. */
import type { ControlMessage, Mesh } from '../cluster/control/contract.ts';

/** A message of the Lightning protocol, with the names of its two nodes. */
export interface WireMessage {
  readonly from: string;
  readonly to: string;
  readonly type: string;
}

export interface PlaygroundMesh extends Mesh {
  /** The time of the mesh's virtual clock. */
  readonly nowMs: number;
  readonly messages: {
    readonly isPaused: boolean;
    /** A step delivers the first of these. */
    readonly waiting: readonly WireMessage[];
    /** The message that the last step of this pause has delivered. */
    readonly last?: WireMessage | undefined;
  };
}

/** A request as the cluster's control server takes it. */
export interface PlaygroundRequest {
  readonly method: string;
  /** The path with its query. */
  readonly path: string;
  /** The JSON text. */
  readonly body?: string | undefined;
  /** As in a cluster, no header reaches a node. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

export interface PlaygroundAnswer {
  readonly status: number;
  readonly text: string;
}

/** A request that may have changed something. The last step may have only `at`: the mesh went on by itself until then. */
export interface Step {
  /** The place on the mesh's timeline: so many timers had run before. */
  readonly at: number;
  readonly method?: 'GET' | 'POST' | 'DELETE' | undefined;
  readonly path?: string | undefined;
  readonly body?: string | undefined;
  /** A digest of the mesh at that place, by which a replay notices that it has gone another way. */
  readonly check?: string | undefined;
}

export interface Progress {
  /** Says what is being done, for people. */
  readonly text: string;
  /** So many of the link's steps have been replayed. */
  readonly done: number;
  readonly total: number;
}

export interface PlaygroundOptions {
  readonly seed: string;
  /** The steps of a link. They are checked, so they may be anything. */
  readonly steps?: unknown;
  /** Gets what `/cluster/events` sends, from the end of the replay on. The first message is the mesh. */
  readonly onMessage?: (message: ControlMessage) => void;
  /** Gets all steps so far: after each new one, and when the mesh has changed by itself. */
  readonly onSteps?: (steps: readonly Step[]) => void;
  readonly onProgress?: (progress: Progress) => void;
  /** Gets a sentence for the visitor if a replay has gone another way, or a link can hold no more. */
  readonly onWarning?: (text: string) => void;
}

export interface Playground {
  /** Rejects only if `signal` is aborted. A change goes on nevertheless. */
  request(request: PlaygroundRequest, signal?: AbortSignal): Promise<PlaygroundAnswer>;
  stop(): Promise<void>;
}
