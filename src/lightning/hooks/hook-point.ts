/**
 * A hook is a program that decides about forwards, or about the channels that peers open. Runnel's API and lnd's API both
 * attach their programs here.
 *
 * The node does not trust a hook. It asks only about what its own rules allow so far, checks these rules again after the
 * answer, takes only the first answer, and sets a deadline for each question.
 */
import { RunnelError } from '../../../protocols/errors.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';

export const hookKinds = ['forwards', 'channels'] as const;
export type HookKind = (typeof hookKinds)[number];

/** Two hooks could settle and forward the same HTLC, whereas a channel simply needs the consent of all. */
const MAX_HOOKS: Readonly<Record<HookKind, number>> = { forwards: 1, channels: 16 };

/** A hook may queue forwards on purpose, so only a long silence raises an alarm. */
const SILENCE_MS = 10 * 60_000;

export interface HookOptions {
  /** While no hook of such a kind is attached, the node refuses whatever the hook would decide. */
  readonly requiredHooks?: readonly HookKind[] | undefined;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly tasks: Pick<Tasks, 'child'>;
  readonly logger?: Logger;
}

/** One attached program, with the questions that it has yet to answer. */
export class Hook<Question extends { readonly id: string }> {
  /** Is called when there is something new to read. It must not throw. */
  onQuestion: () => void = () => {};
  readonly detach: () => void;
  readonly #open = new Map<string, Question>();
  readonly #unread = new Map<string, Question>();
  readonly #onChange: (id: string, isOpen: boolean) => void;

  constructor(detach: () => void, onChange: (id: string, isOpen: boolean) => void) {
    this.detach = detach;
    this.#onChange = onChange;
  }

  get hasUnread(): boolean {
    return this.#unread.size > 0;
  }

  /** Returns the oldest questions that the program has not read, and marks them as read. */
  read(limit: number): Question[] {
    const questions: Question[] = [];
    for (const [id, question] of this.#unread) {
      if (questions.length >= limit) break;
      this.#unread.delete(id);
      questions.push(question);
    }
    return questions;
  }

  /** Marks all open questions as unread, for a program that may have missed some. */
  rewind(): void {
    for (const [id, question] of this.#open) this.#unread.set(id, question);
  }

  ask(question: Question): void {
    if (this.#open.has(question.id)) return;
    this.#open.set(question.id, question);
    this.#unread.set(question.id, question);
    this.#onChange(question.id, true);
    this.onQuestion();
  }

  withdraw(id: string): void {
    this.#unread.delete(id);
    if (this.#open.delete(id)) this.#onChange(id, false);
  }

  withdrawAll(): void {
    for (const id of this.#open.keys()) this.withdraw(id);
  }
}

/** Keeps the hooks of one kind, and tells the owner if they are missing or silent. */
export class HookPoint<Question extends { readonly id: string }> {
  readonly isRequired: boolean;
  readonly #kind: HookKind;
  readonly #alarms: HookOptions['alarms'];
  readonly #logger: Logger | undefined;
  readonly #timers: Tasks;
  readonly #hooks = new Set<Hook<Question>>();
  readonly #overdue = new Set<string>();
  readonly #onChange: (hook: Hook<Question>, isAttached: boolean) => void;

  /** `onChange` is called outside a turn. */
  constructor(kind: HookKind, options: HookOptions, onChange: (hook: Hook<Question>, isAttached: boolean) => void) {
    this.isRequired = options.requiredHooks?.includes(kind) === true;
    this.#kind = kind;
    this.#alarms = options.alarms;
    this.#logger = options.logger;
    this.#timers = options.tasks.child();
    this.#onChange = onChange;
  }

  get hooks(): ReadonlySet<Hook<Question>> {
    return this.#hooks;
  }

  /** Whether the node needs a hook's consent now. */
  get isActive(): boolean {
    return this.#hooks.size > 0 || this.isRequired;
  }

  attach(): Hook<Question> {
    const limit = MAX_HOOKS[this.#kind];
    if (this.#hooks.size >= limit)
      throw new RunnelError(
        'hook_exists',
        `the node takes at most ${limit} hook${limit > 1 ? 's' : ''} for ${this.#kind}`,
      );
    const detach = (): void => {
      if (!this.#hooks.delete(hook)) return;
      this.#logger?.info(`a hook for ${this.#kind} was detached`);
      this.#onChange(hook, false);
      hook.withdrawAll();
    };
    const hook: Hook<Question> = new Hook(detach, (id, isOpen) => this.#watch(id, isOpen));
    this.#hooks.add(hook);
    this.#logger?.info(`a hook for ${this.#kind} was attached`);
    this.#alarms.clear('hook_missing', this.#kind);
    this.#onChange(hook, true);
    return hook;
  }

  /** Reports that the node has refused or kept something because the required hook is not attached. */
  reportMissing(): void {
    if (this.#hooks.size > 0) return;
    const message = `the node refuses ${this.#kind}, since hooks.required asks for a hook and none is attached`;
    this.#alarms.raise('hook_missing', this.#kind, { message });
  }

  #watch(id: string, isOpen: boolean): void {
    if (isOpen) return void this.#timers.after(SILENCE_MS, () => this.#reportSilence(id), id);
    this.#timers.cancel(id);
    if (this.#overdue.delete(id) && this.#overdue.size === 0) this.#alarms.clear('hook_silent', this.#kind);
  }

  #reportSilence(id: string): void {
    this.#overdue.add(id);
    const message = `${this.#kind} have waited for the hook's answer for over ${SILENCE_MS / 60_000} minutes`;
    this.#alarms.raise('hook_silent', this.#kind, { message, isMild: true });
  }
}
