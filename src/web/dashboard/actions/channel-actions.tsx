/** Opens, connects and closes channels. */
import type { NodeClient } from '../api/types.ts';
import { Field, FormAction } from '../ui/action.tsx';
import { satField, optionalMsat } from './fields.ts';
import { useReserveCheck, warned } from './reserve.ts';

export function OpenChannel({
  client,
  nodeId,
  name,
}: {
  readonly client: NodeClient;
  readonly nodeId: string;
  readonly name: string;
}) {
  const checkReserve = useReserveCheck(client);
  return (
    <FormAction
      title={`Open a channel with ${name}`}
      button="Open channel"
      submit="Open"
      act={async (fields) => {
        const amountSat = satField(fields, 'amountSat');
        const pushMsat = optionalMsat(fields, 'pushSat');
        // A channel needs a connection to its peer. If there already is one, this call changes nothing.
        await client.call('connect', { nodeId });
        await checkReserve({ action: 'open', amountSat });
        const opened = await client.call('open', {
          nodeId,
          amountSat,
          ...(pushMsat !== undefined && { pushMsat }),
          ...(fields.private === 'on' && { private: true }),
        });
        warned(opened);
        return `The channel with ${name} is being opened: it waits for blocks`;
      }}
    >
      <Field
        name="amountSat"
        label="Capacity in sat"
        inputMode="numeric"
        required
        hint="From the on-chain wallet; at most channel.max_funding_sat."
      />
      <Field
        name="pushSat"
        label="Give to the peer, in sat"
        inputMode="decimal"
        hint="The peer keeps this amount. Leave it empty to give nothing."
      />
      <label class="check">
        <input type="checkbox" name="private" /> Do not announce it to the network
      </label>
    </FormAction>
  );
}

export function ConnectPeer({
  client,
  nodeId,
  name,
}: {
  readonly client: NodeClient;
  readonly nodeId: string;
  readonly name: string;
}) {
  return (
    <FormAction
      title={`Connect to ${name}`}
      button="Connect"
      submit="Connect"
      act={async ({ address = '' }) => {
        await client.call('connect', { nodeId, ...(address.trim() !== '' && { address: address.trim() }) });
        return `Connected to ${name}`;
      }}
    >
      <Field name="address" label="Address" hint="host:port or a multiaddr. Leave it empty to search the mesh." />
    </FormAction>
  );
}

export function ConnectAnyPeer({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      title="Connect to a node"
      submit="Connect"
      act={async ({ node = '' }) => {
        const [nodeId = '', address] = node.trim().split('@');
        await client.call('connect', { nodeId, ...(address !== undefined && { address }) });
        return 'Connected';
      }}
    >
      <Field name="node" label="Node" required hint="<node id>@<host>:<port>, or the id alone" />
    </FormAction>
  );
}

interface Closing {
  readonly client: NodeClient;
  readonly channelId: string;
  readonly peerName: string;
  /** The name of the node that closes the channel, if the page is not about one node. */
  readonly actor?: string | undefined;
}

const who = (actor: string | undefined): string => (actor === undefined ? '' : `${actor}: `);

export function CloseChannel({ client, channelId, peerName, actor }: Closing) {
  return (
    <FormAction
      title={`${who(actor)}Close the channel with ${peerName} cooperatively?`}
      button="Close …"
      submit="Close"
      act={async () => {
        await client.call('close', { channel: channelId });
        return `${who(actor)}Closing the channel with ${peerName} cooperatively`;
      }}
    >
      <p>
        Both sides sign a transaction that pays each its balance. This node pays the fee if the peer has
        option_simple_close, and otherwise the side that opened the channel does. The channel cannot be used any more,
        and this cannot be undone.
      </p>
    </FormAction>
  );
}

export function ForceClose({ client, channelId, peerName, actor }: Closing) {
  const checkReserve = useReserveCheck(client);
  return (
    <FormAction
      title={`${who(actor)}Force close the channel with ${peerName}?`}
      button="Force close …"
      class="danger"
      submit="Force close"
      isDangerous
      act={async () => {
        await checkReserve({ action: 'close', channel: channelId, force: true });
        warned(await client.call('close', { channel: channelId, force: true }));
        return `${who(actor)}The channel with ${peerName} is being closed without it`;
      }}
    >
      <p>
        {actor ?? 'This node'} closes the channel without the peer. Its money stays locked until a delay is over, which
        was agreed on when the channel was opened. HTLCs in flight are resolved on chain, which costs more fees. This
        cannot be undone.
      </p>
      <p>If the peer is online, a cooperative close is cheaper and faster.</p>
    </FormAction>
  );
}
