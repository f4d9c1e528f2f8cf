/** Runs a mesh in this thread, answers the dashboard as a cluster does, and replays the steps of a link. */
import { answerTo } from '../../api/error-answer.ts';
import { ApiError } from '../../api/errors.ts';
import { messageOf } from '../../lightning/network/errors.ts';
import { platform } from '../testing/in-process/platform.ts';
import type { Playground, PlaygroundAnswer, PlaygroundOptions, PlaygroundRequest, Step } from './contract.ts';
import { controlsOf, type PlaygroundControls } from './controls.ts';
import { checkedLink, MAX_TIMERS } from './limits.ts';
import { Recorder } from './recorder.ts';
import { routerOf, type Router } from './router.ts';
import { World } from './world.ts';

/** The page hears the time, and gets the end of the steps, at this interval. */
const REPORT_MS = 1_000;
/** A replay reports its progress after so many timers. */
const PROGRESS_TIMERS = 200;
const FULL = 'The link is full. The mesh keeps running, but its link replays only the steps so far.';

/** Resolves once the steps are replayed. Rejects with `ApiError` for a link that is damaged or above the limits. */
export async function startPlayground(options: PlaygroundOptions): Promise<Playground> {
  const steps = checkedLink(options.seed, options.steps);
  await platform.load();
  const session = new Session(options);
  try {
    await session.start(steps);
  } catch (error) {
    session.stop();
    throw error;
  }
  return { request: (request, signal) => session.request(request, signal), stop: async () => session.stop() };
}

class Session {
  readonly #options: PlaygroundOptions;
  readonly #world: World;
  readonly #controls: PlaygroundControls;
  readonly #router: Router;
  readonly #recorder: Recorder;
  /** These answer the requests that still wait. */
  readonly #waiting = new Set<(answer: PlaygroundAnswer) => void>();
  #reports: ReturnType<typeof setInterval> | undefined;
  #isReportDue = false;
  #isStopped = false;
  #toldMesh = '';

  constructor(options: PlaygroundOptions) {
    this.#options = options;
    this.#world = new World(options.seed, { onMessages: () => this.#reportSoon(), onError: this.#onBug });
    this.#controls = controlsOf(this.#world, this.#onBug);
    this.#router = routerOf(this.#world, this.#controls);
    this.#recorder = new Recorder(this.#world, this.#controls.control, () => options.onWarning?.(FULL));
  }

  async start(steps: readonly Step[]): Promise<void> {
    const { timeline, gate } = this.#world;
    const { onProgress, onMessage } = this.#options;
    const opening = this.#controls.open((text) => onProgress?.({ text, done: 0, total: steps.length }));
    let isOver = false;
    void Promise.allSettled([opening]).then(() => (isOver = true));
    await timeline.rush(() => isOver || timeline.position > MAX_TIMERS);
    if (!isOver) throw new Error('The first nodes did not open their channels.');
    await opening;
    await this.#replay(steps);
    await this.#tellMesh();
    this.#controls.control.subscribe((message) => ('mesh' in message ? void this.#tellMesh() : onMessage?.(message)));
    this.#reports = setInterval(() => this.#reportSoon(), REPORT_MS);
    timeline.play(() => gate.isPaused).catch(this.#onBug);
  }

  request(request: PlaygroundRequest, signal: AbortSignal | undefined): Promise<PlaygroundAnswer> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#isStopped) return resolve(this.#stopped());
      const abort = (): void => reject(signal?.reason);
      const answer = (given: PlaygroundAnswer): void => {
        this.#waiting.delete(answer);
        signal?.removeEventListener('abort', abort);
        resolve(given);
      };
      this.#waiting.add(answer);
      signal?.addEventListener('abort', abort);
      this.#answer(request).then(answer, (error: unknown) => answer(this.#refusal(error)));
    });
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#reports);
    this.#controls.control.close();
    this.#world.stop();
    for (const answer of this.#waiting) answer(this.#stopped());
  }

  async #answer(request: PlaygroundRequest): Promise<PlaygroundAnswer> {
    const { timeline } = this.#world;
    const { answer, isStep } = await timeline.between(() => this.#begin(request));
    if (!isStep) return answer;
    this.#options.onSteps?.(this.#recorder.steps);
    await answer;
    // Whoever has the answer also has the link that leads to it.
    await timeline.between(() => this.#report());
    return answer;
  }

  /** Begins a request at the present place, in the same way for a visitor and for a replay. */
  async #begin(request: PlaygroundRequest): Promise<{ answer: Promise<PlaygroundAnswer>; isStep: boolean }> {
    const world = this.#world;
    const { clock, random } = world.simulation;
    const call = this.#router(request);
    const check = call.isRead ? undefined : this.#recorder.check();
    const timers = clock.pending;
    if (call.isRead) world.spareRandom = random.fork(`read ${world.timeline.position}`);
    const answer = call.answer().then(
      (json) => ({ status: 200, text: JSON.stringify(json) }),
      (error: unknown) => this.#refusal(error),
    );
    if (!call.isRead) void answer.then(({ status }) => this.#recorder.noteOutcome(status));
    await world.timeline.settle();
    world.spareRandom = undefined;
    // A read that sets a timer, such as a long poll, shifts all later places.
    const isStep = !call.isRead || clock.pending !== timers;
    const { path, body } = request;
    if (isStep) this.#recorder.add({ method: call.method, path, ...(body && { body }), ...(check && { check }) });
    return { answer, isStep };
  }

  async #replay(steps: readonly Step[]): Promise<void> {
    const { timeline } = this.#world;
    const { onProgress, onWarning } = this.#options;
    const lastAt = steps.at(-1)?.at ?? 0;
    let difference: string | undefined;
    for (const [done, { at, method, path = '', body, check }] of steps.entries()) {
      const say = (): void => {
        const percent = Math.floor((100 * timeline.position) / Math.max(lastAt, timeline.position));
        onProgress?.({ text: `Replaying the link (${percent}%)`, done, total: steps.length });
      };
      say();
      await timeline.rush(() => {
        if (timeline.position % PROGRESS_TIMERS === 0) say();
        return timeline.position >= at;
      });
      if (check !== undefined && check !== this.#recorder.check())
        difference ??= done === 0 ? 'The mesh differs before the first step' : `The outcome differs after step ${done}`;
      if (method === undefined) continue;
      await this.#begin({ method, path, body }).catch(() => (difference ??= `Step ${done + 1} cannot be done here`));
    }
    if (difference === undefined) return;
    // The check covers the journals, which name the edition of the channels' rules.
    // So it can differ between versions although all amounts agree.
    const cause = 'Another version of Runnel made this link, or it was changed';
    onWarning?.(`${cause}. ${difference}, so what you see may not be what the link's author saw.`);
  }

  #reportSoon(): void {
    if (this.#isReportDue) return;
    this.#isReportDue = true;
    this.#world.timeline.between(() => this.#report()).catch(this.#onBug);
  }

  async #report(): Promise<void> {
    this.#isReportDue = false;
    if (this.#recorder.markEnd()) this.#options.onSteps?.(this.#recorder.steps);
    await this.#tellMesh();
  }

  async #tellMesh(): Promise<void> {
    const mesh = await this.#controls.mesh();
    const told = JSON.stringify(mesh);
    if (told !== this.#toldMesh) this.#options.onMessage?.({ mesh });
    this.#toldMesh = told;
  }

  #refusal(error: unknown): PlaygroundAnswer {
    const { status, body } = answerTo(error, this.#onBug);
    // A visitor has no command line, and does the same in the dashboard.
    const hint = body.hint?.replace(/(in the dashboard or )?with `runnel cluster [^`]*`/, 'in the dashboard');
    return { status, text: JSON.stringify({ ...body, hint }) };
  }

  #stopped(): PlaygroundAnswer {
    return this.#refusal(new ApiError('unavailable', 'playground_stopped', 'this playground has stopped'));
  }

  readonly #onBug = (error: unknown): void => {
    if (!this.#isStopped) this.#options.onWarning?.(`The playground hit a bug: ${messageOf(error)}`);
  };
}
