/** Lets this process import TypeScript. As a setup file it runs before each test file, so it remembers that it has run. */
import { register } from 'node:module';

const REGISTERED = Symbol.for('runnel.typescript');

if (globalThis[REGISTERED] === undefined) {
  globalThis[REGISTERED] = true;
  process.setSourceMapsEnabled(true);
  register('./typescript.mjs', import.meta.url);
}
