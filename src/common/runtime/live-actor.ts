/** The subset of a running XState actor's interface that `LiveActor` needs. */
interface Chart<Event, State, Data> {
  send(event: Event): void;
  getSnapshot(): { readonly value: State; readonly context: { readonly data: Data }; hasTag(tag: 'finished'): boolean };
  subscribe(observer: { error(error: unknown): void }): unknown;
}

/** Wraps a running actor, and tracks whether the actor's current state has been saved to disk. */
export class LiveActor<Event, Effect, State, Data> {
  readonly #chart: Chart<Event, State, Data>;
  #effects: Effect[] = [];
  #fault: { readonly error: unknown } | undefined;
  #saved: { readonly state: State; readonly data: Data } | undefined;

  constructor(start: (emit: (effect: Effect) => void) => Chart<Event, State, Data>) {
    this.#chart = start((effect) => void this.#effects.push(effect));
    this.#chart.subscribe({ error: (error) => void (this.#fault = { error }) });
  }

  get state(): State {
    return this.#chart.getSnapshot().value;
  }

  get data(): Data {
    return this.#chart.getSnapshot().context.data;
  }

  /** True if the statechart is in a final state, so the actor can be dropped from memory. */
  get isFinished(): boolean {
    return this.#chart.getSnapshot().hasTag('finished');
  }

  /**
   * Sends `event` to the statechart and returns the resulting effects. If the statechart throws, the error is rethrown
   * so that the dispatcher discards the turn.
   */
  send(event: Event): readonly Effect[] {
    this.#effects = [];
    this.#chart.send(event);
    if (this.#fault !== undefined) throw this.#fault.error;
    return this.#effects;
  }

  /** The state and data as last saved to disk, or undefined for a new actor. */
  get saved(): { readonly state: State; readonly data: Data } | undefined {
    return this.#saved;
  }

  get isChanged(): boolean {
    return this.#saved?.state !== this.state || this.#saved.data !== this.data;
  }

  /** Marks the current state as saved. Call this after loading the state, or when writing it in the current turn. */
  markSaved(): this {
    this.#saved = { state: this.state, data: this.data };
    return this;
  }
}
