/** Pauses the messages between the nodes, and delivers them one by one. */
import { useEffect } from 'preact/hooks';
import { localTime } from '../../common/local-time.ts';
import { control } from '../dashboard/actions/cluster-actions.tsx';
import { generation } from '../dashboard/api/events.ts';
import { clusterMesh } from '../dashboard/api/server.ts';
import { reasonToWait } from '../dashboard/ui/action.tsx';
import { toast } from '../dashboard/ui/toasts.tsx';

const meanings: Readonly<Record<string, string>> = {
  open_channel: 'proposes a channel',
  accept_channel: 'agrees to the channel',
  funding_created: 'names the funding output',
  funding_signed: 'signs the first commitment',
  open_channel2: 'proposes a dual-funded channel',
  accept_channel2: 'agrees, and states its contribution',
  tx_add_input: 'adds an input',
  tx_add_output: 'adds an output',
  tx_complete: 'has nothing more to add',
  tx_signatures: 'signs the transaction',
  channel_ready: 'saw the funding transaction confirm',
  update_add_htlc: 'offers an HTLC',
  commitment_signed: 'signs the new commitment',
  revoke_and_ack: 'revokes the previous commitment',
  update_fulfill_htlc: 'reveals the preimage',
  update_fail_htlc: 'fails the HTLC',
  channel_reestablish: 'reports its commitment numbers',
  shutdown: 'asks to close',
};

function command(name: 'pause' | 'step' | 'resume'): void {
  control(`/cluster/messages/${name}`).catch((error: Error) => toast(error.message, 'bad'));
}

export function Stepper() {
  const { messages, nowMs = 0 } = clusterMesh.value ?? {};
  const { isPaused = false, waiting = [], last } = messages ?? {};
  const [next] = waiting;
  useEffect(() => {
    reasonToWait.value = isPaused
      ? 'Messages are paused. Hide this dialog, and deliver them with “Next message”.'
      : undefined;
  }, [isPaused]);
  // Not every message leads to an event, and the views must show each single step.
  useEffect(() => {
    if (isPaused) generation.value++;
  }, [isPaused, nowMs, JSON.stringify(messages)]);
  return (
    <>
      <div class="buttons">
        <button type="button" onClick={() => command(isPaused ? 'resume' : 'pause')}>
          {isPaused ? 'Resume' : 'Pause messages'}
        </button>
        {isPaused && (
          <button
            type="button"
            class="primary"
            aria-disabled={next === undefined}
            onClick={() => next && command('step')}
          >
            Next message
          </button>
        )}
      </div>
      {isPaused ? (
        <p class="stepper-words paused" role="status">
          {last !== undefined && <Message label="Delivered" {...last} />}
          {next === undefined ? (
            <span>No messages are queued. Make a payment to see some.</span>
          ) : (
            <Message label={waiting.length > 1 ? `Next of ${waiting.length}` : 'Next'} {...next} />
          )}
        </p>
      ) : (
        <p class="stepper-words muted">Simulated time: {localTime(nowMs).slice(0, 'YYYY-MM-DD hh:mm'.length)}</p>
      )}
    </>
  );
}

function Message({ label, from, to, type }: Readonly<Record<'label' | 'from' | 'to' | 'type', string>>) {
  return (
    <span>
      {label}:{' '}
      <strong>
        {from} → {to}
      </strong>{' '}
      <code>{type}</code> {meanings[type]}
    </span>
  );
}
