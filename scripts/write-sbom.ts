/**
 * Writes dist/runnel.cdx.json, a CycloneDX 1.5 bill of materials of the bundled packages. A user's lock file does not
 * list them, so scanners would miss them. The file has no time or serial number, so equal builds give equal files.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { INPUTS_FOLDER, packagesOf, type BundledPackage } from './bundling/bundled-packages.ts';

interface Component {
  readonly type: 'application' | 'library';
  readonly 'bom-ref': string;
  readonly name: string;
  readonly version: string;
  readonly purl?: string;
  readonly licenses?: readonly { readonly expression: string }[];
  readonly properties?: readonly { readonly name: string; readonly value: string }[];
}

const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, 'utf8')) as T;

const libraries = new Map<string, BundledPackage & { readonly bundles: Set<string> }>();
for (const file of readdirSync(INPUTS_FOLDER).toSorted()) {
  const { inputs } = readJson<{ inputs: object }>(join(INPUTS_FOLDER, file));
  for (const found of packagesOf(Object.keys(inputs))) {
    const purl = `pkg:npm/${found.name.replace('@', '%40')}@${encodeURIComponent(found.version)}`;
    const library = libraries.get(purl) ?? { ...found, bundles: new Set<string>() };
    library.bundles.add(basename(file, '.json'));
    libraries.set(purl, library);
  }
}

const components = [...libraries]
  .toSorted(([one], [other]) => (one < other ? -1 : 1))
  .map(([purl, { name, version, license, bundles }]): Component => ({
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    licenses: typeof license === 'string' ? [{ expression: license }] : undefined,
    properties: [...bundles].map((value) => ({ name: 'runnel:bundle', value })),
  }));

// Runnel is not in npm's registry, so it gets no purl: that would point scanners to whoever publishes under its name.
const { name, version } = readJson<BundledPackage>('package.json');
const component: Component = { type: 'application', 'bom-ref': name, name, version };
const sbom = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: { component },
  components,
  dependencies: [{ ref: name, dependsOn: components.map(({ purl }) => purl) }],
};
writeFileSync('dist/runnel.cdx.json', `${JSON.stringify(sbom, undefined, 2)}\n`);
