/** Opens, connects and closes channels. */
import { useSignal } from '@preact/signals';
import { DOUBT_WARNINGS } from '../../../common/doubt-warnings.ts';
import { msatOf, satToMsat } from '../../../common/short-amounts.ts';
import { numChannels } from '../api/pace.ts';
import { isForeign, nameOfNode, nodeClient } from '../api/server.ts';
import { clusterMesh, isCluster, isPlayground } from '../api/server.ts';
import type { NodeClient } from '../api/types.ts';
import { nameOr, satText, shortId } from '../lib/text.ts';
import { Check, Field, Form, FormAction } from '../ui/action.tsx';
import { ChannelSearch } from '../ui/channel-search.tsx';
import { DialogButton, Result, Step } from '../ui/dialog.tsx';
import { Facts } from '../ui/panel.tsx';
import { Loaded, Warnings } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';
import { listField, satField, optionalMsat } from './fields.ts';
import { openingQuote } from './quotes.ts';
import { SpendAction } from './spend-action.tsx';
import { warned } from './spending.ts';
import { SuggestedPeers } from './suggested-peers.tsx';
import { UtxosField } from './wallet-actions.tsx';

const NodeField = () =>
  isPlayground.value ? (
    <Field name="node" label="Node" required hint="Its name, such as bob, or its id" />
  ) : (
    <Field name="node" label="Node" required hint="<node id>@<host>:<port>, or the id alone" />
  );

/** Changes nothing if the node is connected already. */
function connect(client: NodeClient, node = '') {
  const [nodeId = '', address] = node.trim().split('@');
  const named = clusterMesh.value?.nodes.find(({ name }) => name === nodeId.toLowerCase());
  return client.call('connect', { nodeId: named?.nodeId ?? nodeId, address });
}

/** Asks for the peer too, unless `nodeId` and `name` are given. */
export function OpenChannel(props: {
  readonly client: NodeClient;
  readonly nodeId?: string;
  readonly name?: string;
  readonly button?: string;
  readonly class?: string;
}) {
  const { client, name, button = 'Open channel' } = props;
  const [isAll, amountText] = [useSignal(false), useSignal('')];
  return (
    <SpendAction
      client={client}
      needs="open"
      title={name === undefined ? 'Open a channel' : `Open a channel with ${name}`}
      button={button}
      class={props.class}
      quote={async (fields) => {
        const terms = {
          ...(fields.all === undefined ? { amountSat: satField(fields, 'amountSat') } : { all: true }),
          ...(listField(fields, 'utxos') && { utxos: listField(fields, 'utxos') }),
          pushMsat: optionalMsat(fields, 'pushSat'),
          ...(fields.visibility && { private: fields.visibility === 'private' }),
        };
        const { nodeId, alias } = await connect(client, props.nodeId ?? fields.node);
        return openingQuote(client, name ?? nameOr(alias, nodeId), { nodeId, ...terms });
      }}
    >
      {props.nodeId === undefined && <NodeField />}
      {!isAll.value && (
        <Field
          name="amountSat"
          label="Capacity in sat"
          inputMode="numeric"
          required
          hint="Funded from the on-chain wallet. It becomes your local balance."
          onText={(text) => (amountText.value = text)}
        />
      )}
      {!isForeign(client) && (
        <>
          <Check name="all" state={isAll}>
            Use all but the fee reserve
          </Check>
          {props.nodeId === undefined && <SuggestedPeers client={client} amountText={amountText} isAll={isAll.value} />}
          <UtxosField />
        </>
      )}
      <Field
        name="pushSat"
        label="Push amount in sat"
        inputMode="decimal"
        isAmount
        hint="The peer keeps this amount. Leave it empty to give nothing."
      />
      <div class="field">
        <label for="field-visibility">Visibility</label>
        <select id="field-visibility" name="visibility" aria-describedby="field-visibility-hint">
          <option value="">Default: as the node's settings say</option>
          <option value="public">Public: announce it to the network</option>
          <option value="private">Private: do not announce it</option>
        </select>
        <small id="field-visibility-hint" class="muted">
          The default is public, unless the setting <code>channel.private</code> is on.
        </small>
      </div>
    </SpendAction>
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
      needs="connect"
      button="Connect"
      submit="Connect"
      act={async ({ address = '' }) => {
        await client.call('connect', { nodeId, ...(address.trim() !== '' && { address: address.trim() }) });
        return `Connected to ${name}`;
      }}
    >
      {!isPlayground.value && (
        <Field name="address" label="Address" hint="host:port or a multiaddr. Leave it empty to search the mesh." />
      )}
    </FormAction>
  );
}

export function ConnectAnyPeer({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      title="Connect to a node"
      submit="Connect"
      needs="connect"
      act={async ({ node }) => {
        await connect(client, node);
        return 'Connected';
      }}
    >
      <NodeField />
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

export function CloseChannel(props: Closing) {
  const { peerName, actor } = props;
  return (
    <DialogButton
      needs="close"
      title={`${who(actor)}Close the channel with ${peerName} cooperatively?`}
      button="Close …"
    >
      <CloseForm {...props} done={`${who(actor)}Closing the channel with ${peerName} cooperatively`} />
    </DialogButton>
  );
}

export function ForceClose(props: Closing) {
  const { peerName, actor } = props;
  return (
    <DialogButton
      needs="close"
      title={`${who(actor)}Force close the channel with ${peerName}?`}
      button="Force close …"
      class="danger"
    >
      <CloseForm {...props} force done={`${who(actor)}The channel with ${peerName} is being force closed`} />
    </DialogButton>
  );
}

/** Lets the user choose any open channel, and in a cluster also the node that closes it. */
export const CloseAnyChannel = () => (
  <DialogButton
    needs="close"
    title="Close a channel"
    button={
      <>
        Close<span class="hidden"> a channel</span> …
      </>
    }
  >
    <ChannelChoice />
  </DialogButton>
);

/** With more channels than this, the owner searches for the one to close. */
const MAX_CHOICES = 50;

function ChannelChoice() {
  const names = (clusterMesh.value?.nodes ?? []).filter(({ state }) => state === 'up').map(({ name }) => name);
  const [actor, chosen, isForced] = [useSignal(names[0]), useSignal(''), useSignal(false)];
  const client = nodeClient(actor.value);
  const search = useSignal('');
  const isHub = numChannels.value > MAX_CHOICES;
  const input = isHub ? { state: 'normal' as const, search: search.value || undefined, limit: MAX_CHOICES } : {};
  const loader = useLoader(
    `open channels ${actor.value} ${search.value}`,
    async (abort) =>
      isCluster.value && actor.value === undefined ? [] : (await client.call('channels', input, abort)).channels,
    () => false,
  );
  const open = (loader.data.value ?? [])
    .filter(({ state }) => state === 'normal')
    .map(({ channelId, shortChannelId, nodeId, alias }) => ({
      channelId,
      id: shortChannelId ?? shortId(channelId),
      peerName: alias === undefined ? nameOfNode(nodeId) : nameOr(alias, nodeId),
    }));
  const channel = open.find(({ channelId }) => channelId === chosen.value) ?? open[0];
  return (
    <div class="stack">
      {isCluster.value && (
        <div class="field">
          <label for="field-closer">Closing node</label>
          <select
            id="field-closer"
            value={actor.value}
            onChange={({ currentTarget }) => (actor.value = currentTarget.value)}
          >
            {names.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </div>
      )}
      {isHub && <ChannelSearch text={search} />}
      <div class="field">
        <label for="field-channel">Channel with</label>
        <select
          id="field-channel"
          value={channel?.channelId}
          onChange={({ currentTarget }) => (chosen.value = currentTarget.value)}
        >
          {open.map(({ channelId, peerName, id }) => (
            <option key={channelId} value={channelId}>
              {peerName} ({id})
            </option>
          ))}
        </select>
      </div>
      <Check name="force" state={isForced}>
        Force close: broadcast the latest commitment
      </Check>
      <Loaded from={loader}>
        {() =>
          channel === undefined ? (
            isHub ? (
              <p class="muted">No open channel matches.</p>
            ) : (
              <Result>
                <p>This node has no open channel.</p>
              </Result>
            )
          ) : (
            <CloseForm
              key={`${channel.channelId} ${isForced.value}`}
              client={client}
              {...channel}
              {...(isForced.value && { force: true })}
              keepsFocus
              done={`${who(actor.value)}Closing the channel with ${channel.peerName}`}
            />
          )
        }
      </Loaded>
    </div>
  );
}

const WAITS_FOR_SPLICE =
  'The close waits until the pending splice is locked. You can no longer fee-bump the splice once you request the close.';

/** Names the balance and the fee before it offers the button. A channel closes only once, so the call needs no key. */
function CloseForm(
  props: Closing & {
    readonly force?: true;
    readonly done: string;
    readonly keepsFocus?: boolean;
  },
) {
  const { client, channelId: channel, force, actor } = props;
  const breaksLease = useSignal(false);
  const submit = force ? 'Force close' : 'Close the channel';
  const loader = useLoader(
    `${client.name} ${channel}`,
    async (abort) => {
      const { channels } = await client.call('channels', isForeign(client) ? {} : { search: channel }, abort);
      // A missing estimate must not keep the owner from closing.
      const estimate = isForeign(client)
        ? undefined
        : await client.call('estimatefee', { action: 'close', channel, force }, abort).catch(() => undefined);
      const { localMsat, splice, doubt } = channels.find(({ channelId }) => channelId === channel) ?? {};
      return {
        localMsat,
        waitsForSplice: splice !== undefined && !force,
        doubt: force ? doubt : undefined,
        ...estimate,
      };
    },
    () => false,
  );
  const act = async (): Promise<string> => {
    warned(await client.call('close', { channel, force, ...(breaksLease.value && { breakLease: true }) }));
    return props.done;
  };
  return (
    <Loaded from={loader}>
      {({ localMsat, waitsForSplice, feeSat, doubt, reserveWarning, leaseWarning }) => (
        <Step keepsFocus={props.keepsFocus}>
          <Form
            submit={doubt !== 'suspect' && (leaseWarning === undefined || breaksLease.value) ? submit : undefined}
            isDangerous={force === true}
            act={act}
          >
            {force ? (
              <>
                <p>
                  {actor ?? 'This node'} broadcasts its latest commitment. Its balance stays locked until the channel's
                  CSV delay has passed. HTLCs in flight are resolved on chain, which costs more fees. This cannot be
                  undone.
                </p>
                <p>If the peer is online, a cooperative close is cheaper and faster.</p>
              </>
            ) : (
              <p>
                Both sides sign a transaction that pays each its balance. This node pays the fee if the peer has
                option_simple_close, and otherwise the side that opened the channel does. The channel cannot be used any
                more, and this cannot be undone.
              </p>
            )}
            <div class="bill">
              <Facts
                pairs={{
                  'Expected fee': feeSat === undefined ? 'not known' : satText(satToMsat(feeSat)),
                  'Local balance, before fees': localMsat && satText(msatOf(localMsat)),
                }}
              />
            </div>
            <Warnings
              texts={[
                doubt && DOUBT_WARNINGS[doubt],
                reserveWarning,
                leaseWarning,
                waitsForSplice ? WAITS_FOR_SPLICE : undefined,
              ]}
            />
            {leaseWarning !== undefined && (
              <Check name="breakLease" state={breaksLease}>
                Break the lease
              </Check>
            )}
          </Form>
        </Step>
      )}
    </Loaded>
  );
}
