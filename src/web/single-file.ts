/** Helps to make a page that is one HTML file, as the viewer and the playground are. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** HTML ends a script at `</script`, and reads on past it after `<!--`. A bundle has these only inside of strings. */
export const inlineScript = (bundle: string): string => bundle.replaceAll(/<(?=\/script|!--)/gi, '\\x3c');

/** Returns a Content-Security-Policy that lets this script and its workers run, and forbids them every request. */
export function policyFor(script: string): string {
  const hash = createHash('sha256').update(script).digest('base64');
  return `default-src 'none'; script-src 'sha256-${hash}' 'wasm-unsafe-eval'; worker-src blob:; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'`;
}

export const dataElement = (id: string, json: string): string =>
  `<script type="application/json" id="${id}">${json.replaceAll('<', '\\u003c')}</script>`;

/** Reads a file of the build, which lies beside the compiled program, or in `dist` if this runs uncompiled. */
export function built(path: string): string {
  const compiled = fileURLToPath(new URL(`../../${path}`, import.meta.url));
  return readFileSync(existsSync(compiled) ? compiled : new URL(`../../dist/${path}`, import.meta.url), 'utf8');
}
