import type { ScriptVerifier } from '../../bitcoin/script/verifier.ts';

let loading: Promise<ScriptVerifier> | undefined;

/** The script interpreter takes much memory, so only a node with an own tower loads it. */
export const loadScriptVerifier = (): Promise<ScriptVerifier> =>
  (loading ??= import('./verify.ts').then(({ verifyScript }) => verifyScript));
