/** Offers the actions that change which nodes and channels a cluster has, and saves them as a file. */
import { send } from '../api/request.ts';
import { clusterMesh, isPlayground } from '../api/server.ts';
import { download } from '../lib/download.ts';
import { ActionButton, Field, FormAction } from '../ui/action.tsx';
import { control, isPreparing } from './cluster-actions.tsx';

const FILE_NAME = 'topology.yaml';

/** Returns the terms of a channel from the fields of `ChannelTerms`. The server reads the amounts. */
const termsOf = ({ capacitySat, pushMsat = '', together, private: isPrivate }: Readonly<Record<string, string>>) => ({
  capacitySat,
  // People think in sat here, as in the field above.
  ...(together === undefined
    ? pushMsat.trim() !== '' && { pushMsat: /[a-z]{2}|%/i.test(pushMsat) ? pushMsat : `${pushMsat} sat` }
    : { contributionSat: pushMsat.trim() || '50%' }),
  private: isPrivate !== undefined,
});

function ChannelTerms() {
  return (
    <>
      <Field name="capacitySat" label="Capacity in sat" value="1 000 000" required hint="The faucet pays for it" />
      <Field isAmount name="pushMsat" label="Remote balance" value="50%" hint="A percentage, or an amount in sat" />
      <label class="check">
        <input type="checkbox" name="together" /> Dual funding: the other node contributes its own balance
      </label>
      <label class="check">
        <input type="checkbox" name="private" /> Private: do not announce the channel
      </label>
    </>
  );
}

/** Lets the user choose one of the nodes that are up, or `none` if that text is given. */
export function NodeChoice(props: {
  readonly name: string;
  readonly label: string;
  readonly at: number;
  readonly none?: string;
}) {
  const names = (clusterMesh.value?.nodes ?? []).filter(({ state }) => state === 'up').map(({ name }) => name);
  return (
    <div class="field">
      <label for={`field-${props.name}`}>{props.label}</label>
      <select id={`field-${props.name}`} name={props.name}>
        {names.map((name) => (
          <option key={name} value={name} {...{ defaultSelected: name === names.at(props.at) }}>
            {name}
          </option>
        ))}
        {props.none !== undefined && <option value="">{props.none}</option>}
      </select>
    </div>
  );
}

export function TopologyControls() {
  if (isPreparing()) return null;
  return (
    <>
      <FormAction
        title="Add a node"
        button="Add node …"
        submit="Add"
        act={async ({ name: typed = '', to = '', ...terms }) => {
          const name = typed.trim().toLowerCase();
          await control('/cluster/nodes', {
            name,
            ...(to !== '' && { channels: [{ from: name, to, ...termsOf(terms) }] }),
          });
          return to === '' ? `${name} is up` : `${name} is up, and has a channel with ${to}`;
        }}
      >
        <Field name="name" label="Name" required hint="Lowercase letters and digits, such as shop" />
        <NodeChoice name="to" label="It opens a channel with" at={0} none="no node" />
        <ChannelTerms />
      </FormAction>
      {!isPlayground.value && <ActionButton act={saveAsFile}>Save as file</ActionButton>}
    </>
  );
}

/** Funds, opens and confirms a channel between two nodes of the cluster. */
export const AddChannel = () => (
  <FormAction
    title="Open a channel"
    button={
      <>
        Open<span class="hidden"> a channel</span> …
      </>
    }
    submit="Open"
    act={async ({ from, to, ...terms }) => {
      await control('/cluster/channels', { from, to, ...termsOf(terms) });
      return `${from} and ${to} can use their new channel`;
    }}
  >
    <NodeChoice name="from" label="Opener" at={0} />
    <NodeChoice name="to" label="Other node" at={-1} />
    <ChannelTerms />
  </FormAction>
);

async function saveAsFile(): Promise<string> {
  const { text } = (await send('GET', '/cluster/topology/yaml')) as { text: string };
  download(FILE_NAME, text);
  return `Start an identical cluster with: runnel cluster --file ${FILE_NAME}`;
}

export function RemoveNode({ name }: { readonly name: string }) {
  if (isPreparing()) return null;
  return (
    <FormAction
      title={`Remove ${name}`}
      button="Remove …"
      submit="Remove"
      isDangerous
      act={async () => {
        await control(`/cluster/nodes/${encodeURIComponent(name)}`, {}, 'DELETE');
        return `${name} is removed`;
      }}
    >
      <p>This closes the channels of {name} cooperatively, stops it and deletes its data.</p>
    </FormAction>
  );
}

export function RemoveChannels({ a, b }: { readonly a: string; readonly b: string }) {
  if (isPreparing()) return null;
  return (
    <FormAction
      title={`Remove the channels of ${a} and ${b}`}
      button="Remove …"
      submit="Remove"
      isDangerous
      act={async () => {
        await control(`/cluster/channels/${encodeURIComponent(a)}/${encodeURIComponent(b)}`, {}, 'DELETE');
        return `${a} and ${b} have no channel any more`;
      }}
    >
      <p>
        This closes all their channels cooperatively, and mines blocks to confirm the closes. A later run of the cluster
        does not open them again.
      </p>
    </FormAction>
  );
}
