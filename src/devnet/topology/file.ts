/** Reads and writes a topology as a YAML or JSON file. */
import { writeFileSync } from 'node:fs';
import { readDataFile } from '../../adapters/files/data-file.ts';
import { InputError } from '../../common/input/errors.ts';
import { topologyText } from './text.ts';
import { TopologyError, topologySchema, type Topology } from './topology.ts';

/** Throws `InputError`, which names line, field and cause of each problem. */
export async function readTopology(path: string): Promise<Topology> {
  try {
    return await readDataFile(path, topologySchema);
  } catch (error) {
    // The usual advice for a binary file, to save it as UTF-8, would destroy a saved mesh.
    if (!(error instanceof InputError && error.code === 'invalid_encoding' && /\.mesh$/i.test(path))) throw error;
    const advice = 'start a saved mesh with --from, or with startMesh({ from })';
    throw new InputError('invalid_encoding', `${path} is not a topology in YAML or JSON: ${advice}`);
  }
}

/** Writes JSON if the path ends in `.json`, and else YAML. Throws `TopologyError` if it cannot. */
export async function writeTopology(path: string, topology: Topology): Promise<void> {
  const text = await topologyText(topology, /\.json$/i.test(path) ? 'json' : 'yaml');
  try {
    // The ending keeps a slip from replacing another kind of file, such as a saved mesh.
    writeFileSync(path, text, { flag: /\.(json|ya?ml)$/i.test(path) ? 'w' : 'wx' });
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const why = code === 'EEXIST' ? 'it exists: choose a new name, or one that ends in .yaml or .json' : message;
    throw new TopologyError('file_unwritable', `${path} cannot be written: ${why}`, {}, { cause });
  }
}
