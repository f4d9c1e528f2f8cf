/** The verb that lists, plays and steers the lessons of a running cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Option } from 'commander';
import { ApiError } from '../../../api/api-error.ts';
import { parseSeconds } from '../../../common/input/durations.ts';
import { paragraph, table } from '../../../common/text.ts';
import type { LessonCommand, LessonRun } from '../lessons/contract.ts';
import { numberIn, type ClusterCall, type ClusterVerb } from './verb.ts';

const POLL_MS = 250;

const answers: Readonly<Record<LessonCommand, string>> = {
  pause: 'The lesson is paused.',
  resume: 'The lesson continues.',
  next: 'The next step is being played.',
  stop: 'The lesson stops, and the cluster is cleaned up.',
};

const lesson: ClusterVerb = {
  name: 'lesson',
  summary: 'Play a story step by step, such as a cheat and its punishment',
  description:
    'Without a name, it lists the lessons. The dashboard shows the same steps, with links to what to look at. ' +
    'Ctrl+C leaves the lesson playing: `runnel cluster lesson stop` ends it.',
  example: 'runnel cluster lesson cheat --step-seconds 5',
  args: [new Argument('[name]', 'Name or number of a lesson; or pause, resume, next or stop for the one that plays')],
  options: [new Option('--step-seconds <n>', 'Seconds from one step to the next, up to 600 (default: 12)')],
  async run(call) {
    const { args, options, cluster } = call;
    const name = args[0]?.trim().toLowerCase() ?? '';
    if (name === '') return list(call);
    if (Object.hasOwn(answers, name))
      return { json: (await cluster.post(`/cluster/lesson/${name}`)).lesson, text: answers[name as LessonCommand] };
    const typed = options['stepSeconds'];
    const stepSeconds = typeof typed === 'string' ? numberIn(String(parseSeconds(typed) ?? typed)) : undefined;
    const begun = await cluster.post(`/cluster/lessons/${encodeURIComponent(name)}/play`, { stepSeconds });
    const { failure, ...run } = await follow(call, begun.lesson);
    if (failure !== undefined) throw new ApiError('refused', 'lesson_failed', `the lesson failed: ${failure}`);
    return { json: run, text: paragraph(`The lesson is ${run.state}. ${run.ending ?? ''}`) };
  },
};

async function list({ cluster }: ClusterCall): ReturnType<ClusterVerb['run']> {
  const { lessonListSchema } = await import('../lessons/contract.ts');
  const json = lessonListSchema.parse(await cluster.request('GET', '/cluster/lessons'));
  const rows = json.lessons.map(({ name, numSteps, title }) => [name, numSteps, title]);
  const listed = table(['NAME', 'STEPS', 'LESSON'], rows, 'No lessons.');
  return { json, text: `${listed}\n\nPlay one with \`runnel cluster lesson <name>\`.` };
}

/** Prints each step when it is done, and returns the run at its end. */
async function follow({ cluster, say }: ClusterCall, begun: LessonRun | undefined): Promise<LessonRun> {
  let numSaid = 0;
  for (let run = begun; run !== undefined && run.run === begun?.run; run = (await cluster.mesh()).lesson) {
    for (const { title, text, look } of run.steps.slice(numSaid)) {
      const heading = `${++numSaid}/${run.numSteps}  ${title}`;
      say(`${heading}\n${paragraph(text)}\nLook at: ${look.text}\n${cluster.url}/${look.href}\n`);
    }
    if (['done', 'stopped', 'failed'].includes(run.state)) return run;
    await sleep(POLL_MS);
  }
  throw new ApiError('conflict', 'lesson_under_way', 'the lesson has ended, and somebody has begun another');
}

export const lessonVerbs: readonly ClusterVerb[] = [lesson];
