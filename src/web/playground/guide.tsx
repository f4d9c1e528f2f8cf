/** Lists things to try. Its buttons are those of the mesh, applied to one channel as an example. */
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { formatRoute } from '../../devnet/cluster/dashboard-route.ts';
import { NodeControls, StartCheat } from '../dashboard/actions/cluster-actions.tsx';
import { LinkControl } from '../dashboard/actions/link-actions.tsx';
import { clusterMesh, nameOfNode } from '../dashboard/api/server.ts';
import { createMeshSource } from '../dashboard/views/mesh/source.ts';

export function Guide() {
  const source = useMemo(createMeshSource, []);
  useEffect(() => () => source.end(), [source]);
  const [example] = [...source.mesh.value.channels.values()]
    .filter(({ state }) => state === 'normal')
    .map(({ a, b, channelId = '' }) => ({ channelId, ends: [a, b].map(nameOfNode).toSorted() }))
    .toSorted((one, other) => one.ends.join().localeCompare(other.ends.join()));
  return (
    <aside class="guide panel screen-only" aria-label="Guide">
      <h2>Things to try</h2>
      <ul>
        <Idea title="Go slowly:" text="press “Pause messages”, pay, and deliver them one by one." />
        {example !== undefined && <Examples {...example} />}
        <Idea
          title="Build your own"
          text="under “Change”, above the mesh. Click on a node or channel for more actions."
        />
      </ul>
    </aside>
  );
}

function Examples({ channelId, ends }: { readonly channelId: string; readonly ends: readonly string[] }) {
  const [a = '', b = ''] = ends;
  const node = clusterMesh.value?.nodes.find(({ name }) => name === b);
  return (
    <>
      <Idea title="Watch a channel" text="in its statechart.">
        <a class="button" href={formatRoute({ view: 'channel', node: a, id: channelId })}>
          Look inside
        </a>
      </Idea>
      <Idea title={`Cut ${a} off`} text={`from ${b}, and pay again.`}>
        <LinkControl a={a} b={b} />
      </Idea>
      <Idea title={`Kill ${b},`} text="even in mid-payment.">
        {node !== undefined && <NodeControls node={node} />}
      </Idea>
      <Idea title="Cheat" text="with a revoked commitment, and watch the penalty.">
        <StartCheat channelId={channelId} ends={ends} />
      </Idea>
    </>
  );
}

function Idea(props: { readonly title: string; readonly text: string; readonly children?: ComponentChildren }) {
  return (
    <li>
      <p>
        <strong>{props.title}</strong> {props.text}
      </p>
      {props.children !== undefined && <div class="buttons">{props.children}</div>}
    </li>
  );
}
