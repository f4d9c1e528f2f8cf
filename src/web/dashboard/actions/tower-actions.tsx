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
      <p>A watchtower runs on another machine, and punishes a peer that cheats while this node is offline.</p>
      <Field name="address" label="Tower URI" required hint="The tower's owner gives it to you, as key@host:port." />
      <Field name="name" label="Name" hint="If empty: its host and port." />
      <Check name="own">The tower is my own machine: give it the revocation keys</Check>
      <p class="muted">
        With the keys, the tower also covers earlier states and HTLCs. But anyone who controls the tower could collude
        with a peer to steal the channel's funds.
      </p>
    </FormAction>
  );
}
