/** Describes the requests and answers of the cluster's control server, except those of its nodes' APIs. */
import { z } from 'zod';
import type { eventSchema } from '../../../api/events.ts';
import { blockHeight, channelId, channelRef, count, integer, nodeId } from '../../../api/fields.ts';
import { anyName as nodeName } from '../../../common/input/names.ts';
import { methods as towerMethods } from '../../../features/tower/contract.ts';
import { linkSchema, shapeSchema } from '../../link-shaping/inputs.ts';
import { chainRulesSchema } from '../chain/inputs.ts';
import { cheatSteps } from '../cheat/steps.ts';
import { MAX_PER_SECOND, chainKinds, implementations } from '../choices.ts';
import { lessonRunSchema } from '../lessons/contract.ts';

/** The number of random payments in a second. 0 stops them. */
const perSecond = z.number().min(0).max(MAX_PER_SECOND);

const daemon = z.object({ name: nodeName, state: z.enum(['up', 'starting', 'down']), apiPort: integer(1, 65_535) });

/** While the tower is down, its lists are those that it gave last. */
const tower = daemon.extend({
  watches: z.array(z.object({ nodeId, connected: z.boolean(), numChannels: count })),
  breaches: z.array(towerMethods.towerguests.output.shape.breaches.element.extend({ amountSat: z.string() })),
});
export type MeshTower = z.output<typeof tower>;

const cheat = z.object({
  cheater: nodeName,
  victim: nodeName,
  channelId,
  state: z.enum(['playing', 'done', 'failed']),
  /** The steps that are done. */
  steps: z.array(z.object({ name: z.enum(cheatSteps), text: z.string() })),
  failure: z.string().optional(),
});
export type Cheat = z.output<typeof cheat>;

export const meshSchema = z.object({
  /**
   * `preparing` while the cluster makes the payments that it checks to the msat. Nobody else may change anything then.
   */
  phase: z.enum(['preparing', 'ready']),
  nodes: z.array(
    daemon.extend({ nodeId, implementation: z.enum(implementations).optional(), servesLnd: z.boolean().optional() }),
  ),
  tower: tower.optional(),
  /** The cheat that is being played, or the last one. */
  cheat: cheat.optional(),
  /** The lesson that is being played, or the last one. */
  lesson: lessonRunSchema.optional(),
  /** The pairs with a channel, and the others that are cut or have a shape of their own. */
  links: z.array(linkSchema),
  /** The shape of the links that are not listed. */
  allLinks: shapeSchema.optional(),
  blockHeight,
  chain: z.enum(chainKinds),
  /** The seconds from one automatic block to the next. 0 means that no blocks are mined automatically. */
  blockIntervalSeconds: count,
  /** Present once a command has changed more than the interval of blocks. */
  chainRules: chainRulesSchema.optional(),
  traffic: z.object({ perSecond, succeeded: count, failed: count, failures: z.record(z.string(), count).optional() }),
  /** The link with which guests join a shared cluster. */
  invitation: z.string().optional(),
});
export type Mesh = z.output<typeof meshSchema>;

/**
 * A message of the control server's stream. It is an event of a node, in the form of the node's own API, or the mesh
 * after a change.
 */
export type ControlMessage =
  | { readonly node: string; readonly event: z.input<typeof eventSchema> }
  | { readonly mesh: Mesh };

export const nodeInput = z.strictObject({ name: nodeName });
export const cheatInput = z.strictObject({ cheater: nodeName, channel: channelRef });
export const trafficInput = z.strictObject({ perSecond });
