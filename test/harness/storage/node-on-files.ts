/** Runs a node of a simulated mesh on real files, which it opens as a daemon does. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openNodeDatabase, takeDatabase } from '../../../src/adapters/sqlite/node-database.ts';
import type { Database } from '../../../src/common/storage/database.ts';
import { PAGE_BYTES } from '../../../src/daemon/data-files.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { NODE_CHECKSUMS } from '../../../src/features/all/node.ts';

export const FILE_NAMES = ['runnel.db', 'runnel.db-wal', 'last-commit'] as const;
export type FileName = (typeof FILE_NAMES)[number];
export type Files = Partial<Record<FileName, Buffer | undefined>>;

export class NodeOnFiles {
  readonly self: MeshNode;
  readonly #mesh: Mesh;
  /** A folder in memory spares the thousands of syncs. */
  readonly #root = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'runnel-files-'));
  #folder = '';
  #database: Database | undefined;
  /** This is the database below the one that counts commits, and notes a clean stop. */
  #opened: Database | undefined;

  constructor(mesh: Mesh, name: string) {
    this.#mesh = mesh;
    this.self = mesh.add(name);
  }

  get path(): string {
    return join(this.#folder, 'runnel.db');
  }

  /** Returns the files as a snapshot of the disk would have them now. */
  copy(): Files {
    const paths = FILE_NAMES.map((name) => [name, join(this.#folder, name)] as const);
    return Object.fromEntries(paths.flatMap(([name, path]) => (existsSync(path) ? [[name, readFileSync(path)]] : [])));
  }

  /** Starts the node on a new folder with these files. Throws what its start throws. */
  async start(files: Files): Promise<void> {
    this.#end();
    this.#folder = mkdtempSync(join(this.#root, 'node-'));
    this.overwrite(files);
    await this.startAgain();
  }

  /**
   * Writes these files into the present folder, where `last-commit` keeps its inode. SQLite's files cannot, since the
   * driver holds them open until this process collects its garbage.
   */
  overwrite(files: Files): void {
    for (const suffix of ['', '-wal', '-shm']) rmSync(this.path + suffix, { force: true });
    for (const [name, bytes] of Object.entries(files)) if (bytes) writeFileSync(join(this.#folder, name), bytes);
  }

  /** Ends the node as `kill -9` does: its files still say that it runs. */
  kill(): void {
    this.self.crash();
    this.#opened?.close();
    this.#database = undefined;
  }

  /** Starts the node on the files that it has left. */
  async startAgain(): Promise<void> {
    const { self } = this;
    const { problems } = this.#mesh;
    const { database, repaired } = openNodeDatabase(this.path, PAGE_BYTES, NODE_CHECKSUMS);
    this.#database = this.#opened = database;
    this.#database = takeDatabase(database, self.nodeId, () => {});
    self.options = { database: this.#database, repaired };
    const numProblems = problems.length;
    self.start();
    await this.#mesh.until('the node is up', () => self.isReady || problems.length > numProblems);
    if (!self.isReady) throw new Error(problems.splice(numProblems).join());
  }

  /** Stops the node in order, and returns its files. */
  async stop(): Promise<Files> {
    await this.#mesh.outcome(this.self.stop());
    this.#database?.close();
    return this.copy();
  }

  remove(): void {
    this.#end();
    rmSync(this.#root, { recursive: true, force: true });
  }

  #end(): void {
    this.self.crash();
    // A start that has thrown has left its network behind.
    this.#mesh.hub.crash(this.self.nodeId);
    this.#database?.close();
    if (this.#folder !== '') rmSync(this.#folder, { recursive: true, force: true });
  }
}
