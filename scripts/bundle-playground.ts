/** Puts page, worker and the dashboard's charts together as dist/playground/runnel.html. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { escapeMarkup } from '../src/common/markup.ts';
import { dataElement, inlineScript, policyFor } from '../src/web/single-file.ts';
import { browserBundle } from './bundling/browser-bundle.ts';
import { recordInputs } from './bundling/bundled-packages.ts';
import { licences } from './bundling/licences.ts';

const CHARTS = 'dist/dashboard/charts';

const [page, worker] = await Promise.all([
  browserBundle('src/web/playground/main.tsx'),
  browserBundle('src/web/playground/worker.ts'),
]);
const script = inlineScript(page.script);
const charts = readdirSync(CHARTS).map((file) =>
  dataElement(`chart-${basename(file, '.json')}`, readFileSync(join(CHARTS, file), 'utf8')),
);
const inputs = Object.keys({ ...page.metafile.inputs, ...worker.metafile.inputs });
const notices = `== Runnel\n\n${readFileSync('LICENSE', 'utf8')}\n${licences(inputs)}`;
recordInputs('playground', inputs);

mkdirSync('dist/playground', { recursive: true });
writeFileSync(
  'dist/playground/runnel.html',
  `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<title>Runnel playground</title>
<meta http-equiv="Content-Security-Policy" content="${policyFor(script)}; img-src data: blob:">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:image/svg+xml;base64,${readFileSync('src/web/dashboard/icon.svg', 'base64')}">
<style>${page.style}</style>
</head>
<body>
<div id="app"></div>
<noscript>The playground of Runnel needs JavaScript.</noscript>
<script type="text/plain" id="worker">${inlineScript(worker.script)}</script>
${charts.join('\n')}
<script>${script}</script>
<template id="licences">
${escapeMarkup(notices)}</template>
</body>
</html>
`,
);
