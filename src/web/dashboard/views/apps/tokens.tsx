import { listField } from '../../actions/fields.ts';
import { currentClient } from '../../api/server.ts';
import type { NodeClient } from '../../api/types.ts';
import { FormAction } from '../../ui/action.tsx';
import { Copyable } from '../../ui/code.tsx';
import { Listing, pageOf } from '../payments/listing.tsx';
import { LimitCells, LimitFields, LIMITS_HEAD, limitsOf, REFRESH_MS, Revoke, ShownOnce } from './limits.tsx';

const RIGHTS = ['invoice', 'read', 'pay', 'refund', 'message', 'login'] as const;

export function Tokens() {
  const client = currentClient();
  return (
    <Listing
      title="Tokens"
      empty="No tokens yet. A token lets a program use the node's API, with only the permissions that you give it."
      everyMs={REFRESH_MS}
      action={<NewToken client={client} />}
      head={[...LIMITS_HEAD, 'Actions']}
      load={async (page, abort) => pageOf((await client.call('tokens', {}, abort)).tokens, page)}
      row={(token) => (
        <tr key={token.id}>
          <LimitCells of={token} />
          <td>
            <Revoke name={token.name} revoke={() => client.call('revoketoken', { token: String(token.id) })} />
          </td>
        </tr>
      )}
    />
  );
}

function NewToken({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      title="New token"
      class="primary"
      submit="Create token"
      act={async (fields) => {
        const made = await client.call('createtoken', {
          topics: listField(fields, 'topics'),
          ...limitsOf(fields, RIGHTS),
        });
        return (
          <>
            <ShownOnce of={made} />
            <Copyable text={made.token} what="token" />
          </>
        );
      }}
    >
      <LimitFields rights={RIGHTS} />
    </FormAction>
  );
}
