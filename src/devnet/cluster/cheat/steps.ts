/** A cheat has these steps, in this order. This file imports nothing, so that the dashboard can use it. */
export const cheatSteps = ['keep', 'revoke', 'kill', 'cheat', 'punish', 'return'] as const;

/** A step that is done. `text` says what happened, for people. */
export interface CheatStep {
  readonly name: (typeof cheatSteps)[number];
  readonly text: string;
}
