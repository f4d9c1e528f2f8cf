/** Describes lessons and their runs, as the control server tells of them. */
import { z } from 'zod';
import { count } from '../../../api/fields.ts';
import { frameSchema } from './figure.ts';

/** A step stays this long before the next begins: enough to read some fifty words. */
export const STEP_SECONDS = 12;
const MAX_STEP_SECONDS = 600;

const step = z.object({
  title: z.string(),
  /** Says what has happened, with the figures of this run. */
  text: z.string(),
  /** Shows the same as `text`, in one or more moments. A cluster of an earlier version sends none. */
  figure: z.array(frameSchema).optional(),
  /** Says what to look at. `href` is a page of the dashboard, from its `#` on. */
  look: z.object({ text: z.string(), href: z.string() }),
});
export type Step = z.output<typeof step>;

const lesson = z.object({ name: z.string(), title: z.string(), summary: z.string(), numSteps: count });
export type LessonInfo = z.output<typeof lesson>;

export const lessonRunSchema = lesson.omit({ summary: true }).extend({
  /** Counts the runs of a cluster from 1. */
  run: count,
  state: z.enum(['playing', 'paused', 'tidying', 'done', 'stopped', 'failed']),
  /** True while the nodes work on the next step. */
  isActing: z.boolean(),
  /** The steps that are done. */
  steps: z.array(step),
  /** Says how the cluster was put in order after the last step. */
  ending: z.string().optional(),
  failure: z.string().optional(),
});
export type LessonRun = z.output<typeof lessonRunSchema>;

export const lessonListSchema = z.object({ lessons: z.array(lesson) });

const SECONDS = { error: `expected seconds from 0 to ${MAX_STEP_SECONDS}` };
export const playInput = z.strictObject({
  name: z.string().max(100),
  stepSeconds: z.number(SECONDS).min(0, SECONDS).max(MAX_STEP_SECONDS, SECONDS).default(STEP_SECONDS),
});

export const lessonCommands = ['pause', 'resume', 'next', 'stop'] as const;
export type LessonCommand = (typeof lessonCommands)[number];
