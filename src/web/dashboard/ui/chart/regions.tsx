import type { StateValue } from '../../../../api/fields.ts';
import { words } from '../badge.tsx';
import { activeWords } from './active.ts';
import type { TreeState } from './tree.ts';

/** Lists all regions of a chart with their present states. A click shows a region, and keeps it shown. */
export function Regions(props: {
  readonly regions: readonly TreeState[];
  readonly value: StateValue | undefined;
  readonly changed: readonly TreeState[];
  readonly shown: TreeState;
  readonly onChoose: (id: string) => void;
}) {
  const { regions, value, changed, shown, onChoose } = props;
  return (
    <ul class="regions" aria-label={value === undefined ? 'Regions' : 'Active states'}>
      {regions.map((region) => {
        const state = typeof value === 'object' ? value[region.label] : undefined;
        return (
          <li key={region.id}>
            <button type="button" aria-pressed={region === shown} onClick={() => onChoose(region.id)}>
              <span class="region-name">
                {words(region.label)} {changed.includes(region) && <span class="changed">changed</span>}
              </span>{' '}
              {state !== undefined && <strong>{activeWords(state).join(', ')}</strong>}
            </button>
          </li>
        );
      })}
    </ul>
  );
}
