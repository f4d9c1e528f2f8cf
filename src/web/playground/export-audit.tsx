import { askEveryNode } from '../dashboard/api/every-node.ts';
import { route } from '../dashboard/api/location.ts';
import { send } from '../dashboard/api/request.ts';
import { nameOfNode } from '../dashboard/api/server.ts';
import { download } from '../dashboard/lib/download.ts';
import { Form } from '../dashboard/ui/action.tsx';
import { channelStateName } from '../dashboard/ui/badge.tsx';
import { DialogButton } from '../dashboard/ui/dialog.tsx';
import { Loaded, Warnings } from '../dashboard/ui/states.tsx';
import { toast } from '../dashboard/ui/toasts.tsx';
import { useLoader } from '../dashboard/ui/use-loader.ts';
import type { AuditFile } from './audit-file.ts';

/** Saves the file that `runnel audit export` would write. */
export const ExportAudit = () => (
  <DialogButton title="Export an audit file" button="Export audit …">
    <Choice />
  </DialogButton>
);

async function save({ end = '' }: Readonly<Record<string, string>>): Promise<string> {
  const [name, channelId = ''] = end.split(' ');
  const { text, numWithheld } = (await send('GET', `/nodes/${name}/v1/channels/${channelId}/audit-file`)) as AuditFile;
  const fileName = `${name}-${channelId.slice(0, 8)}.audit`;
  download(fileName, text);
  if (numWithheld > 0)
    toast('The file ends early: later entries reveal a preimage that the peer does not have yet.', 'warn');
  return `${fileName} is exported`;
}

function Choice() {
  const loader = useLoader(
    'channels',
    (abort) => askEveryNode((client) => client.call('channels', { closed: true }, abort)),
    () => false,
  );
  const { node, id } = route.value ?? {};
  return (
    <Loaded from={loader}>
      {({ answers, silent }) => (
        <Form submit="Export" act={save}>
          <p>
            The file holds one node's signed journal of a channel. Anyone who has Runnel installed can check every
            signature in it with <code>runnel audit verify</code>.
          </p>
          <div class="field">
            <label for="field-end">Channel</label>
            <select id="field-end" name="end" required>
              {answers.flatMap(({ name, answer }) =>
                answer.channels.map(({ channelId, shortChannelId = channelId, nodeId, state }) => (
                  <option
                    key={`${name} ${channelId}`}
                    value={`${name} ${channelId}`}
                    {...{ defaultSelected: name === node && (id === channelId || id === shortChannelId) }}
                  >
                    {name} with {nameOfNode(nodeId)}: {channelStateName(state)}, {shortChannelId.slice(0, 12)}
                  </option>
                )),
              )}
            </select>
          </div>
          <Warnings texts={silent} />
        </Form>
      )}
    </Loaded>
  );
}
