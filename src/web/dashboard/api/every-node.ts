import { harmless } from '../lib/text.ts';
import { ApiFailure } from './failure.ts';
import { clusterMesh, isCluster, nodeClient } from './server.ts';
import type { NodeClient } from './types.ts';

export interface Answers<Answer> {
  /** A single node has no name. */
  readonly answers: readonly { readonly name: string | undefined; readonly answer: Answer }[];
  /** Says for each node of a cluster that did not respond why it did not. */
  readonly silent: readonly string[];
}

/** Asks the only node, or all nodes of a cluster. Rejects only for a single node. */
export async function askEveryNode<Answer>(ask: (client: NodeClient) => Promise<Answer>): Promise<Answers<Answer>> {
  if (!isCluster.value) return { answers: [{ name: undefined, answer: await ask(nodeClient()) }], silent: [] };
  const results = await Promise.all(
    (clusterMesh.value?.nodes ?? []).map(async ({ name, state, implementation }) => {
      if (implementation !== undefined) return `${name} was not asked: only Runnel nodes keep journals.`;
      if (state !== 'up') return `${name} was not asked: it is ${state}.`;
      try {
        return { name, answer: await ask(nodeClient(name)) };
      } catch (error) {
        if (error instanceof ApiFailure) return `${name} did not respond: ${harmless(error.message)}.`;
        throw error;
      }
    }),
  );
  return {
    answers: results.filter((result) => typeof result !== 'string'),
    silent: results.filter((result) => typeof result === 'string'),
  };
}

/** Changes whenever a node of the cluster comes or goes, so that a page can ask again. */
export const nodesKey = (): string =>
  (clusterMesh.value?.nodes ?? []).map(({ name, state }) => `${name} ${state}`).join();
