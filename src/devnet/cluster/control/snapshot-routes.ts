/** Adds the control server's routes for snapshots and saved files. */
import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { writeMeshFile } from '../../testing/mesh-file.ts';
import type { ClusterSnapshots } from '../snapshots/snapshots.ts';
import type { Routes } from './routes.ts';

const snapshotInput = z.strictObject({
  id: z.string().regex(/^[0-9]{1,9}$/, { error: "expected a snapshot's id, such as 1" }),
});
/** The ending keeps a slip from replacing another kind of file. */
const saveInput = z.strictObject({
  path: z.string().refine((path) => isAbsolute(path) && path.endsWith('.mesh'), {
    error: 'expected an absolute path that ends in .mesh',
  }),
});

export function addSnapshotRoutes({ get, post, answer }: Routes, snapshots: ClusterSnapshots): void {
  get('/cluster/snapshots', async () => ({ snapshots: snapshots.list() }));
  answer('/cluster/snapshots', z.strictObject({}), () => snapshots.take());
  post('/cluster/snapshots/:id/revert', snapshotInput, ({ id }) => snapshots.revert(id));
  post('/cluster/snapshots/:id/delete', snapshotInput, ({ id }) => snapshots.delete(id));
  post('/cluster/snapshots/save', saveInput, async ({ path }) => writeMeshFile(path, await snapshots.image()));
}
