/**
 * Tests have fixed keys, and both ends of a channel and its auditor compute the same points and signatures. So
 * libsecp256k1 answers each question once. Its functions are pure, and a call that throws is not remembered.
 */
import { libsecp256k1 } from '../../protocols/crypto/secp256k1.ts';

type Answer = Uint8Array | boolean;
type Operation = (...inputs: unknown[]) => Answer;

const MAX_ANSWERS = 10_000;
const MAX_INPUT_BYTES = 65;
const COSTLY = [
  'publicKey',
  'sign',
  'verify',
  'signRecoverable',
  'recover',
  'signSchnorr',
  'verifySchnorr',
  'ecdh',
  'multiplyPoint',
] as const;

function remembering(operation: Operation): Operation {
  const answers = new Map<string, Answer>();
  return (...inputs) => {
    let question = '';
    for (const input of inputs) {
      if (!(input instanceof Uint8Array) || input.length > MAX_INPUT_BYTES) return operation(...inputs);
      question += String.fromCharCode(input.length) + Reflect.apply(String.fromCharCode, undefined, input);
    }
    let answer = answers.get(question);
    if (answer === undefined) {
      if (answers.size >= MAX_ANSWERS) answers.clear();
      answers.set(question, (answer = operation(...inputs)));
    }
    // A caller may change or wipe what it gets.
    return typeof answer === 'boolean' ? answer : new Uint8Array(answer);
  };
}

// A setup file runs again for each test file. Each further wrapper would store every answer once more.
const REMEMBERS = Symbol.for('runnel.remembers');
const curve = libsecp256k1 as Record<(typeof COSTLY)[number], Operation> | undefined;
for (const name of COSTLY)
  if (curve !== undefined && !(REMEMBERS in curve[name]))
    curve[name] = Object.assign(remembering(curve[name]), { [REMEMBERS]: true });
