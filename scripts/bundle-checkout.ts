/** Bundles the script of the payment page and its web component as dist/checkout/element.js. */
import { build } from 'esbuild';
import { recordInputs } from './bundling/bundled-packages.ts';

const { metafile } = await build({
  entryPoints: ['src/web/checkout/main.tsx'],
  outfile: 'dist/checkout/element.js',
  bundle: true,
  minify: true,
  target: 'es2022',
  tsconfig: 'tsconfig.dashboard.json',
  loader: { '.css': 'text' },
  metafile: true,
  logLevel: 'warning',
});
recordInputs('checkout', Object.keys(metafile.inputs));
