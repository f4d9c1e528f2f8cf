import type { NodeClient } from '../api/types.ts';
import { harmless } from '../lib/text.ts';
import { Check, Field, FormAction } from '../ui/action.tsx';
import { optionalText } from './fields.ts';
import { warned } from './spending.ts';

export function AddTower({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      needs="addtower"
      title="Add a tower"
      submit="Add"
      act={async (fields) => {
        const terms = { address: fields.address?.trim() ?? '', name: optionalText(fields, 'name') };
        const { name } = warned(await client.call('addtower', { ...terms, own: fields.own !== undefined }));
        return `The tower ${harmless(name, 64)} is added`;
      }}
    >
      <p>A watchtower runs on another machine, and punishes a peer that cheats while this node is away.</p>
      <Field name="address" label="Address" required hint="The tower's owner gives it to you, as key@host:port." />
      <Field name="name" label="Name" hint="If empty: its host and port." />
      <Check name="own">The tower is my own machine: give it the revocation keys</Check>
      <p class="muted">
        With the keys it also covers earlier states and HTLCs, but whoever controls it can take a channel's money
        together with the peer.
      </p>
    </FormAction>
  );
}
