/** Puts the viewer together as one HTML file, with or without audit files inside. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { escapeMarkup } from '../../common/markup.ts';
import type { ChartName } from '../statechart/names.ts';

export interface PageContent {
  readonly files: readonly { readonly name: string; readonly bytes: Uint8Array }[];
  /** The page shows this text where scripts do not run, as in the preview of a mail. */
  readonly summary: string;
}

const CHARTS: readonly ChartName[] = [
  'channel',
  'htlc',
  'anchor-output',
  'balance-output',
  'htlc-output',
  'no-output',
  'revoked-output',
];

export function viewerPage({ files, summary }: PageContent): string {
  // HTML ends a script at `</script`, and reads on past it after `<!--`. The bundle has these only inside of strings.
  const script = built('viewer/viewer.js').replaceAll(/<(?=\/script|!--)/gi, '\\x3c');
  const hash = createHash('sha256').update(script).digest('base64');
  const policy = `default-src 'none'; script-src 'sha256-${hash}' 'wasm-unsafe-eval'; worker-src blob:; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'`;
  const packed = files.map(({ name, bytes }) => ({ name, base64: gzipSync(bytes).toString('base64') }));
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Runnel audit</title>
<style>${built('viewer/viewer.css')}</style>
</head>
<body>
<div id="app"><main><p>Open this page in a browser with JavaScript: it then checks the files itself.</p><pre>${escapeMarkup(summary)}</pre></main></div>
${data('files', JSON.stringify(packed))}
${CHARTS.map((name) => data(`chart-${name}`, built(`dashboard/charts/${name}.json`))).join('\n')}
<script>${script}</script>
</body>
</html>
`;
}

const data = (id: string, json: string): string =>
  `<script type="application/json" id="${id}">${json.replaceAll('<', '\\u003c')}</script>`;

/** Reads a file of the build, which lies beside the compiled program, or in `dist` if this runs uncompiled. */
function built(path: string): string {
  const compiled = fileURLToPath(new URL(`../../../${path}`, import.meta.url));
  return readFileSync(existsSync(compiled) ? compiled : new URL(`../../../dist/${path}`, import.meta.url), 'utf8');
}
