/** Offers the actions that only the server of a cluster has: on its processes and chain. */

import { grouped } from '../../../common/amounts.ts';
import { MAX_BLOCKS } from '../../../devnet/cluster/choices.ts';
import { ApiFailure } from '../api/failure.ts';
import { go } from '../api/location.ts';
import { send } from '../api/request.ts';
import { clusterMesh, isPlayground } from '../api/server.ts';
import type { ClusterDaemon, ClusterMesh } from '../api/types.ts';
import { ActionButton, Field, FormAction } from '../ui/action.tsx';
import { isOver } from '../views/lessons/lesson-bar.tsx';

/** Calls the control server, which always answers with the mesh after the call. */
export async function control(
  path: string,
  body: unknown = {},
  method: 'POST' | 'DELETE' = 'POST',
): Promise<ClusterMesh> {
  const mesh = (await send(method, path, body)) as ClusterMesh;
  clusterMesh.value = mesh;
  return mesh;
}

/**
 * Tells whether the cluster is making the payments that it checks to the msat. Its server allows no other change then.
 */
export const isPreparing = (): boolean => clusterMesh.value?.phase === 'preparing';

/** Says why nodes and links cannot be changed, if a lesson is being played. */
export function lessonInTheWay(): string | undefined {
  const lesson = clusterMesh.value?.lesson;
  return lesson === undefined || isOver(lesson) ? undefined : 'A lesson is being played. Wait for its end, or stop it.';
}

export function NodeControls({ node: { name, state } }: { readonly node: ClusterDaemon }) {
  if (isPreparing()) return null;
  const path = (what: string): string => `/cluster/nodes/${encodeURIComponent(name)}/${what}`;
  if (state !== 'up') {
    return (
      <ActionButton
        whyNot={lessonInTheWay()}
        class="primary"
        busyText="Starting …"
        act={async () => {
          await control(path('restart'));
          return `${name} is started`;
        }}
      >
        Start
      </ActionButton>
    );
  }
  return (
    <>
      <ActionButton
        whyNot={lessonInTheWay()}
        class="danger"
        act={async () => {
          await control(path('kill'));
          return `${name} is killed`;
        }}
      >
        Kill
      </ActionButton>
      <ActionButton
        whyNot={lessonInTheWay()}
        busyText="Stopping …"
        act={async () => {
          await control(path('stop'));
          return `${name} has shut down cleanly`;
        }}
      >
        Stop
      </ActionButton>
      <ActionButton
        whyNot={lessonInTheWay()}
        busyText="Restarting …"
        act={async () => {
          await control(path('restart'));
          return `${name} is started again`;
        }}
      >
        Restart
      </ActionButton>
    </>
  );
}

/** Lets one end of a channel cheat the other, for the cluster's tower to punish, or in the playground the victim. */
export function StartCheat({ channelId, ends }: { readonly channelId: string; readonly ends: readonly string[] }) {
  const { tower, cheat } = clusterMesh.value ?? {};
  if (isPreparing() || (tower === undefined && !isPlayground.value) || cheat?.state === 'playing') return null;
  if (lessonInTheWay() !== undefined) return null;
  return (
    <FormAction
      title="Cheat in this channel"
      button="Cheat …"
      submit="Cheat"
      isDangerous
      act={async ({ cheater = '' }) => {
        await control('/cluster/cheat', { cheater, channel: channelId });
        if (isPlayground.value) go({ view: 'lessons' });
        return `${cheater} begins to cheat`;
      }}
    >
      <p>
        The cheater pays the other node, and then broadcasts its commitment from before that payment.{' '}
        {tower === undefined
          ? 'The other node punishes it.'
          : `The other node is offline meanwhile, so only ${tower.name} can punish it.`}{' '}
        This closes the channel.
      </p>
      {isPlayground.value && (
        <p>
          This plays as a lesson, during which you cannot change the mesh. The cheater loses its whole balance in the
          channel. Afterwards the lesson opens a new channel in its place, so the mesh looks as before.
        </p>
      )}
      <div class="field">
        <label for="field-cheater">Cheater</label>
        <select id="field-cheater" name="cheater">
          {ends.toSorted().map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </div>
    </FormAction>
  );
}

export function MineBlocks() {
  if (isPreparing()) return null;
  return (
    <FormAction
      title="Mine blocks"
      submit="Mine"
      act={async ({ blocks = '' }) => {
        const count = Number(blocks);
        if (!/^[0-9]{1,4}$/.test(blocks) || count < 1 || count > MAX_BLOCKS)
          throw new ApiFailure('invalid_input', `expected a number of blocks from 1 to ${MAX_BLOCKS}`);
        const { blockHeight } = await control('/cluster/mine', { blocks: count });
        return `The chain has ${grouped(BigInt(blockHeight))} blocks`;
      }}
    >
      <Field name="blocks" label="Blocks" inputMode="numeric" value="1" required hint={`1 to ${MAX_BLOCKS}`} />
    </FormAction>
  );
}

/** Makes random payments, so that there is something to watch. */
export function TrafficControl() {
  const { perSecond = 0 } = clusterMesh.value?.traffic ?? {};
  if (isPreparing())
    return <p class="muted">The cluster is making its first payments. Actions are available once they are done.</p>;
  return (
    <FormAction
      title="Random payments"
      button={perSecond === 0 ? 'Random payments …' : `${perSecond} payments a second …`}
      submit="Set"
      act={async ({ rate = '' }) => {
        const wanted = Number(rate);
        if (!/^[0-9]{1,3}(\.[0-9]{1,2})?$/.test(rate) || wanted > 100)
          throw new ApiFailure('invalid_input', 'expected a number from 0 to 100');
        await control('/cluster/traffic', { perSecond: wanted });
        return wanted === 0 ? 'No more random payments' : `${rate} random payments a second`;
      }}
    >
      <Field
        name="rate"
        label="Payments a second"
        inputMode="decimal"
        value={perSecond.toString()}
        required
        hint="0 for none, 100 at most"
      />
    </FormAction>
  );
}
