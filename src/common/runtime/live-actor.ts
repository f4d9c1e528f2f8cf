/** The members of a started XState actor that `LiveActor` uses. */
interface Chart<Event, State, Data> {
  send(event: Event): void;
  getSnapshot(): { readonly value: State; readonly context: { readonly data: Data }; hasTag(tag: 'finished'): boolean };
  subscribe(observer: { error(error: unknown): void }): unknown;
}

/** An actor in memory that knows whether its state is on disk. */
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
   * Sends the event to the statechart and returns its effects. Rethrows the statechart's errors, which discard the
   * turn.
   */
  send(event: Event): readonly Effect[] {
    this.#effects = [];
    this.#chart.send(event);
    if (this.#fault !== undefined) throw this.#fault.error;
    return this.#effects;
  }

  /** The state and data that the disk has, or undefined for a new actor. */
  get saved(): { readonly state: State; readonly data: Data } | undefined {
    return this.#saved;
  }

  get isChanged(): boolean {
    return this.#saved?.state !== this.state || this.#saved.data !== this.data;
  }

  /** Marks the present state as saved. The caller writes it in this turn, or has just read it. */
  markSaved(): this {
    this.#saved = { state: this.state, data: this.data };
    return this;
  }
}
