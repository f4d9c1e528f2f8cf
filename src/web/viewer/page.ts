/** Puts the viewer together as one HTML file, with or without audit files inside. */
import { gzipSync } from 'node:zlib';
import { escapeMarkup } from '../../common/markup.ts';
import type { ChainFindings } from '../../features/audit/on-chain/findings.ts';
import { built, dataElement, inlineScript, policyFor } from '../single-file.ts';
import type { ChartName } from '../statechart/names.ts';

export interface PageContent {
  readonly files: readonly { readonly name: string; readonly bytes: Uint8Array }[];
  /** The page shows this text where scripts do not run, as in the preview of a mail. */
  readonly summary: string;
  /** The page cannot use the network, so it gets the chain's answers from the command that writes it. */
  readonly chain?: ChainFindings | undefined;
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

export function viewerPage({ files, summary, chain }: PageContent): string {
  const script = inlineScript(built('viewer/viewer.js'));
  const packed = files.map(({ name, bytes }) => ({ name, base64: gzipSync(bytes).toString('base64') }));
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policyFor(script)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Runnel audit</title>
<style>${built('viewer/viewer.css')}</style>
</head>
<body>
<div id="app"><main><p>Open this page in a browser with JavaScript: it then checks the files itself.</p><pre>${escapeMarkup(summary)}</pre></main></div>
${dataElement('files', JSON.stringify(packed))}
${dataElement('chain', JSON.stringify(chain ?? null))}
${CHARTS.map((name) => dataElement(`chart-${name}`, built(`dashboard/charts/${name}.json`))).join('\n')}
<script>${script}</script>
</body>
</html>
`;
}
