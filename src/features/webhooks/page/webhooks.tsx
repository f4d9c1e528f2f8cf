import { useSignal } from '@preact/signals';
import { countField, listField } from '../../../web/dashboard/actions/fields.ts';
import { currentClient } from '../../../web/dashboard/api/server.ts';
import type { Input, NodeClient, Output } from '../../../web/dashboard/api/types.ts';
import { counted, harmless } from '../../../web/dashboard/lib/text.ts';
import { ActionButton, Check, Field, FormAction } from '../../../web/dashboard/ui/action.tsx';
import { Badge } from '../../../web/dashboard/ui/badge.tsx';
import { Copyable } from '../../../web/dashboard/ui/code.tsx';
import { Ago } from '../../../web/dashboard/ui/time.tsx';
import { REFRESH_MS } from '../../../web/dashboard/views/apps/limits.tsx';
import { Listing, pageOf } from '../../../web/dashboard/views/payments/listing.tsx';

export function Webhooks() {
  const client = currentClient();
  return (
    <Listing
      title="Webhooks"
      empty="No webhooks yet. A webhook notifies your server of payment and channel events, such as a paid invoice."
      everyMs={REFRESH_MS}
      action={<NewWebhook client={client} />}
      head={['URL', 'Events', { number: 'Delivered' }, { number: 'Queued' }, 'State', 'Actions']}
      load={async (page, abort) => pageOf((await client.call('webhooks', {}, abort)).webhooks, page)}
      row={(webhook) => <Row key={webhook.id} client={client} of={webhook} />}
    />
  );
}

function NewWebhook({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      title="New webhook"
      class="primary"
      submit="Create webhook"
      act={async (fields) => {
        // The node refuses an unknown type, and lists those that it has.
        const types = listField(fields, 'types') as Input<'createwebhook'>['types'];
        const { secret } = await client.call('createwebhook', { url: fields.url ?? '', types });
        return (
          <>
            <p class="notice">
              Your server checks each event's signature with this secret. Copy it now: the list does not show it.
            </p>
            <Copyable text={secret} what="secret" />
          </>
        );
      }}
    >
      <Field name="url" label="URL" required hint="Such as https://shop.example/webhook" />
      <Field
        name="types"
        label="Events"
        hint="Comma-separated, such as invoice.paid. If empty: all but order.expired and channel.lost."
      />
    </FormAction>
  );
}

function Row({ client, of }: { readonly client: NodeClient; readonly of: Output<'deletewebhook'> }) {
  const { id, url, types, delivered, waiting, lastError, lastDeliveredAt } = of;
  return (
    <tr>
      <th scope="row" class="prose">
        {harmless(url)}
      </th>
      <td class="long" title={types?.join(', ')}>
        {types?.join(', ') ?? 'all but order.expired and channel.lost'}
      </td>
      <td class="number">{delivered}</td>
      <td class="number">{waiting}</td>
      <td class="prose">
        {lastError !== undefined ? (
          <>
            <Badge tone="bad">failing</Badge> {harmless(lastError)}
          </>
        ) : lastDeliveredAt === undefined ? (
          <Badge tone="idle">nothing delivered yet</Badge>
        ) : (
          <Badge tone="good">
            delivered <Ago timeMs={lastDeliveredAt * 1_000} />
          </Badge>
        )}
      </td>
      <td>
        <div class="buttons in-row">
          <ActionButton
            act={async () => `The receiver responded with status ${(await client.call('testwebhook', { id })).status}`}
          >
            Test
          </ActionButton>
          <FormAction
            title="Replay events"
            button="Replay …"
            submit="Replay"
            act={async (fields) => {
              const after = fields.after === undefined ? undefined : countField(fields, 'after');
              return `Posting ${counted((await client.call('replaywebhook', { id, after })).waiting, 'event')}`;
            }}
          >
            <ReplayFields />
          </FormAction>
          <FormAction
            title="Delete the webhook?"
            button="Delete …"
            submit="Delete"
            isDangerous
            act={() => client.call('deletewebhook', { id }).then(() => 'The webhook is deleted')}
          >
            <p class="wrap">{harmless(url)} will receive no more events, including queued events.</p>
          </FormAction>
        </div>
      </td>
    </tr>
  );
}

function ReplayFields() {
  const withEarlier = useSignal(false);
  return (
    <>
      <p>The node posts the queued events now. Each event keeps its id, so the receiver can detect duplicates.</p>
      <Check name="earlier" state={withEarlier}>
        Also post earlier events again
      </Check>
      {withEarlier.value && (
        <Field
          name="after"
          label="After the event with the id"
          inputMode="numeric"
          required
          hint="0 posts the whole event log."
        />
      )}
    </>
  );
}
