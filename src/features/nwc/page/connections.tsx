import { listField } from '../../../web/dashboard/actions/fields.ts';
import { currentClient } from '../../../web/dashboard/api/server.ts';
import type { NodeClient } from '../../../web/dashboard/api/types.ts';
import { harmless } from '../../../web/dashboard/lib/text.ts';
import { Field, FormAction } from '../../../web/dashboard/ui/action.tsx';
import { Badge } from '../../../web/dashboard/ui/badge.tsx';
import { Scannable } from '../../../web/dashboard/ui/code.tsx';
import {
  LimitCells,
  LimitFields,
  LIMITS_HEAD,
  limitsOf,
  REFRESH_MS,
  Revoke,
  ShownOnce,
} from '../../../web/dashboard/views/apps/limits.tsx';
import { Listing, pageOf } from '../../../web/dashboard/views/payments/listing.tsx';

const RIGHTS = ['invoice', 'read', 'pay'] as const;

/** Lists the wallet apps that use the node by Nostr Wallet Connect. */
export function Connections() {
  const client = currentClient();
  return (
    <Listing
      title="Wallet apps"
      empty="No wallet apps yet. With Nostr Wallet Connect, an app on your phone can receive and pay through this node."
      everyMs={REFRESH_MS}
      action={<NewConnection client={client} />}
      head={[...LIMITS_HEAD, 'Relays', 'Actions']}
      load={async (page, abort) => pageOf((await client.call('nwcs', {}, abort)).connections, page)}
      row={(connection) => (
        <tr key={connection.id}>
          <LimitCells of={connection} />
          <td class="prose">
            {connection.relays.map(({ url, connected, problem = '' }) => (
              <p key={url}>
                <Badge tone={connected ? 'good' : 'warn'}>{connected ? 'connected' : 'not connected'}</Badge>{' '}
                <span class="muted">
                  {harmless(url)} {harmless(problem)}
                </span>
              </p>
            ))}
          </td>
          <td>
            <Revoke
              name={connection.name}
              revoke={() => client.call('revokenwc', { connection: String(connection.id) })}
            />
          </td>
        </tr>
      )}
    />
  );
}

function NewConnection({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      title="Connect an app"
      class="primary"
      submit="Create connection"
      act={async (fields) => {
        const made = await client.call('createnwc', {
          relays: listField(fields, 'relays'),
          ...limitsOf(fields, RIGHTS),
        });
        return (
          <>
            <ShownOnce of={made} />
            <p>In the app, choose Nostr Wallet Connect and scan this code.</p>
            <Scannable text={made.uri} what="connection" />
          </>
        );
      }}
    >
      <LimitFields rights={RIGHTS} />
      <Field
        name="relays"
        label="Nostr relays"
        hint="Such as wss://relay.example.com. If empty: the setting nwc.relays."
      />
    </FormAction>
  );
}
