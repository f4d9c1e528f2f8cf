/** Shows how a program that is written for lnd reaches a node of a cluster. */
import { useSignal } from '@preact/signals';
import type { LndDetails } from '../../../devnet/cluster/lnd-api.ts';
import { send } from '../api/request.ts';
import type { ClusterNode } from '../api/types.ts';
import { Copyable } from '../ui/code.tsx';
import { DialogButton, Result } from '../ui/dialog.tsx';
import { Loaded } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';

const FORMS = { path: 'File paths', hex: 'Hex', base64: 'Base64', link: 'lndconnect links' } as const;
type Form = keyof typeof FORMS;

export function LndConnection({ node: { name, servesLnd } }: { readonly node: ClusterNode }) {
  if (servesLnd !== true) return null;
  return (
    <DialogButton title={`Connect to ${name} by lnd's API`} button="lnd API …">
      <Details name={name} />
    </DialogButton>
  );
}

function Details({ name }: { readonly name: string }) {
  const form = useSignal<Form>('path');
  const load = async () => (await send('GET', `/cluster/nodes/${encodeURIComponent(name)}/lnd`)) as LndDetails;
  const loader = useLoader(`lnd ${name}`, load, () => false);
  return (
    <Result>
      <Loaded from={loader}>
        {({ grpc, rest, lncli, cert, macaroons }) => (
          <>
            <Line what="gRPC address" text={grpc} />
            <Line what="REST URL" text={rest} />
            <Line what="lncli command" text={lncli} />
            <div class="field">
              <label for="field-lnd-form">Show the credentials as</label>
              <select id="field-lnd-form" onChange={({ currentTarget }) => (form.value = currentTarget.value as Form)}>
                {Object.entries(FORMS).map(([value, label]) => (
                  <option key={value} value={value}>
                    {label}
                  </option>
                ))}
              </select>
            </div>
            {form.value !== 'link' && <Line what="TLS certificate" text={cert[form.value]} />}
            <Line what="Admin macaroon" text={macaroons.admin[form.value]} />
            <Line what="Read-only macaroon" text={macaroons.readonly[form.value]} />
            <Line what="Invoice macaroon" text={macaroons.invoice[form.value]} />
          </>
        )}
      </Loaded>
    </Result>
  );
}

function Line({ what, text }: { readonly what: string; readonly text: string }) {
  return (
    <div class="field">
      <span class="muted">{what}</span>
      <Copyable key={text} what={what} text={text} />
    </div>
  );
}
