import { useSignal } from '@preact/signals';
import { cheatSteps, type CheatStep } from '../../../../devnet/cluster/cheat/steps.ts';
import { formatRoute } from '../../../../devnet/cluster/dashboard-route.ts';
import type { ClusterCheat } from '../../api/types.ts';
import { harmless } from '../../lib/text.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Panel } from '../../ui/panel.tsx';
import './towers.css';

const titles: Readonly<Record<CheatStep['name'], string>> = {
  keep: 'Keep a commitment',
  revoke: 'Revoke it',
  kill: 'Kill the victim',
  cheat: 'Broadcast it',
  punish: 'The tower punishes',
  return: 'The victim returns',
};

const tones: Readonly<Record<ClusterCheat['state'], Tone>> = { playing: 'busy', done: 'good', failed: 'bad' };

/** Shows the steps of a cluster's cheat as they happen. */
export function Cheat({ cheat }: { readonly cheat: ClusterCheat }) {
  const { cheater, victim, channelId, state, steps, failure } = cheat;
  const isHidden = useSignal(false);
  if (isHidden.value && state !== 'playing') return null;
  const aside = (
    <span class="buttons in-row">
      <Badge tone={tones[state]}>{state}</Badge>
      {state === 'done' && (
        <a href={formatRoute({ view: 'channel', node: victim, id: channelId })}>See the channel at {victim}</a>
      )}
      {state !== 'playing' && (
        <button type="button" class="quiet" onClick={() => (isHidden.value = true)}>
          Hide
        </button>
      )}
    </span>
  );
  return (
    <Panel title={`${cheater} cheats ${victim}`} class="cheat" aside={aside}>
      <ol aria-live="polite">
        {cheatSteps.map((name, index) => (
          <li
            key={name}
            class={index < steps.length ? 'done' : undefined}
            aria-current={state === 'playing' && index === steps.length ? 'step' : undefined}
          >
            <strong>{titles[name]}</strong>
            <p>{steps[index]?.text}</p>
          </li>
        ))}
      </ol>
      {failure !== undefined && (
        <p class="problem" role="alert">
          {harmless(failure, 500)}
        </p>
      )}
    </Panel>
  );
}
