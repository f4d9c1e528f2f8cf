/** Plays the lessons that people ask for, one at a time, and says how far the last one has come. */
import { createActor, waitFor, type Actor } from 'xstate';
import { ApiError } from '../../../api/errors.ts';
import { systemClock, type Clock } from '../../../common/runtime/clock.ts';
import type { Classroom, Lesson } from './classroom.ts';
import type { LessonCommand, LessonRun } from './contract.ts';
import { progressOf, runMachine } from './run.machine.ts';
import { openSession } from './session.ts';

interface Run {
  readonly number: number;
  readonly lesson: Lesson;
  readonly actor: Actor<typeof runMachine>;
}

export class Lessons {
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  #onChange = (): void => {};
  #newest: Run | undefined;
  /** The last run that has begun. One that is refused is never shown. */
  #shown: Run | undefined;

  constructor(clock = systemClock) {
    this.#clock = clock;
  }

  /** Sets the one listener that hears when `last` has changed. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** The lesson that is being played, or the last one. */
  get last(): LessonRun | undefined {
    if (this.#shown === undefined) return undefined;
    const { number, lesson, actor } = this.#shown;
    const { name, title, numSteps } = lesson;
    return { name, title, numSteps, run: number, ...progressOf(actor.getSnapshot()) };
  }

  /** Resolves once the lesson has begun. Throws `ApiError` if it cannot be played. */
  async play(room: Classroom, lesson: Lesson, stepMs: number): Promise<void> {
    this.assertNone();
    const session = openSession(room, lesson);
    const clock = {
      setTimeout: (callback: () => void, delayMs: number) => this.#clock.setTimer(delayMs, callback),
      clearTimeout: (cancel: () => void) => cancel(),
    };
    const actor = createActor(runMachine, { input: { session, stepMs }, clock }).start();
    const run = (this.#newest = { number: (this.#shown?.number ?? 0) + 1, lesson, actor });
    await waitFor(actor, (snapshot) => !snapshot.matches('idle'));
    await session;
    this.#shown = run;
    actor.subscribe(this.#onChange);
    this.#onChange();
  }

  /** A command that does not suit the moment, such as a second `pause`, changes nothing. */
  command(type: LessonCommand): void {
    const actor = this.#active?.actor;
    if (actor !== undefined) return actor.send({ type });
    throw new ApiError('conflict', 'no_lesson', 'no lesson is being played', {
      hint: '`runnel cluster lesson` lists them',
    });
  }

  /** Throws `ApiError` while a lesson has the mesh: its checks hold only if nobody else changes anything. */
  assertNone(): void {
    const lesson = this.#active?.lesson;
    if (lesson === undefined) return;
    throw new ApiError('conflict', 'lesson_under_way', `the lesson "${lesson.title}" is being played`, {
      hint: 'wait for its end, or stop it in the dashboard or with `runnel cluster lesson stop`',
    });
  }

  /** Aborted by `close`. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  close(): void {
    this.#closing.abort();
    this.#newest?.actor.stop();
  }

  get #active(): Run | undefined {
    return this.#newest?.actor.getSnapshot().status === 'active' ? this.#newest : undefined;
  }
}
