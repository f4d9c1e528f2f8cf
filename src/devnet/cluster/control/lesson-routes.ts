/** Adds the control server's routes that list, play and steer lessons. */
import { z } from 'zod';
import { catalog, lessonNamed } from '../lessons/catalog.ts';
import type { Classroom } from '../lessons/classroom.ts';
import { lessonCommands, playInput, type LessonInfo } from '../lessons/contract.ts';
import type { Lessons } from '../lessons/lessons.ts';
import type { ClusterControl } from './control.ts';
import type { Routes } from './routes.ts';

export interface Teaching {
  readonly lessons: Lessons;
  /** Returns the cluster as it is now. */
  readonly room: () => Classroom;
}

export function addLessonRoutes({ get, post }: Routes, control: ClusterControl, { lessons, room }: Teaching): void {
  const listed = catalog.map(({ name, title, summary, numSteps }): LessonInfo => ({ name, title, summary, numSteps }));
  get('/cluster/lessons', () => ({ lessons: listed }));
  post('/cluster/lessons/:name/play', playInput, ({ name, stepSeconds }) => {
    const lesson = lessonNamed(name);
    control.assertNoStandby('lesson');
    control.assertIdle();
    return lessons.play(room(), lesson, 1_000 * stepSeconds);
  });
  for (const command of lessonCommands)
    post(`/cluster/lesson/${command}`, z.strictObject({}), () => lessons.command(command));
}
