import type { z } from 'zod';
import type { eventSchema } from '../../../api/events.ts';
import type { AutoMine, Spike } from '../../../devnet/cluster/chain/texts.ts';
import type { CheatStep } from '../../../devnet/cluster/cheat/steps.ts';
import type { Implementation } from '../../../devnet/cluster/choices.ts';
import type { LessonRun } from '../../../devnet/cluster/lessons/contract.ts';
import type { LinkView } from '../../../devnet/link-shaping/inputs.ts';
import type { LinkShape } from '../../../devnet/link-shaping/shape.ts';
import type { PlaygroundMesh } from '../../../devnet/playground/contract.ts';
import type { Contract, MethodName } from '../../../features/all/contract.ts';

export type { MethodName };
export type Input<Name extends MethodName> = z.input<Contract[Name]['input']>;
export type Output<Name extends MethodName> = z.input<Contract[Name]['output']>;

export type NodeEvent = z.input<typeof eventSchema>;
export type EventOf<Type extends NodeEvent['type']> = Extract<NodeEvent, { type: Type }>;

/** Calls a node's API. The calls reject with `ApiFailure`. */
export interface NodeClient {
  /** The node's name in a cluster. */
  readonly name: string | undefined;
  call<Name extends MethodName>(name: Name, input: Input<Name>, signal?: AbortSignal): Promise<Output<Name>>;
}

/**
 * Describes a cluster as its server does, in GET /cluster/mesh and in events. A test compares this type with the
 * server's schema.
 */
export interface ClusterMesh {
  /** `preparing` while the cluster makes the payments that it checks. Nobody else may change anything then. */
  readonly phase: 'preparing' | 'ready';
  readonly nodes: readonly ClusterNode[];
  readonly tower?: ClusterTower;
  /** The link with which guests join a shared cluster. */
  readonly invitation?: string;
  /** The cheat that is being played, or the last one. */
  readonly cheat?: ClusterCheat;
  /** The lesson that is being played, or the last one. */
  readonly lesson?: LessonRun;
  readonly links: readonly LinkView[];
  /** The shape of the links that are not listed. */
  readonly allLinks?: LinkShape;
  readonly blockHeight: number;
  readonly chain: string;
  /** 0 means that no blocks are mined automatically. */
  readonly blockIntervalSeconds: number;
  /** Present once a command has changed more than the interval of blocks. */
  readonly chainRules?: {
    readonly autoMine: AutoMine;
    readonly fees: Spike;
    readonly withheld: readonly { readonly txid: string; readonly untilHeight: number }[];
    readonly warpedSeconds: number;
  };
  /** Only the playground has these two. */
  readonly nowMs?: PlaygroundMesh['nowMs'];
  readonly messages?: PlaygroundMesh['messages'];
  /** The random payments that the cluster makes for people to watch. */
  readonly traffic: { readonly perSecond: number; readonly succeeded: number; readonly failed: number };
}
export interface ClusterDaemon {
  readonly name: string;
  readonly state: 'up' | 'starting' | 'down';
  readonly apiPort: number;
}
export interface ClusterNode extends ClusterDaemon {
  readonly nodeId: string;
  /** Absent for a node of Runnel. */
  readonly implementation?: Implementation;
  readonly servesLnd?: boolean;
}
export interface ClusterTower extends ClusterDaemon {
  readonly watches: readonly { readonly nodeId: string; readonly connected: boolean; readonly numChannels: number }[];
  readonly breaches: Output<'towerguests'>['breaches'];
}
export interface ClusterCheat {
  readonly cheater: string;
  readonly victim: string;
  readonly channelId: string;
  readonly state: 'playing' | 'done' | 'failed';
  /** The steps that are done. */
  readonly steps: readonly CheatStep[];
  readonly failure?: string;
}
