/** Offers the actions on a cluster's links: profiles, sliders for their figures, cuts and partitions. */
import { useSignal } from '@preact/signals';
import type { LinkView } from '../../../devnet/link-shaping/inputs.ts';
import {
  linkProfiles,
  profileNames,
  profileOf,
  shapeText,
  type LinkShape,
} from '../../../devnet/link-shaping/shape.ts';
import { ApiFailure } from '../api/failure.ts';
import { clusterMesh } from '../api/server.ts';
import { ActionButton, FormAction, useAction } from '../ui/action.tsx';
import { Problem } from '../ui/states.tsx';
import { control, isPreparing, lessonInTheWay } from './cluster-actions.tsx';

interface Ends {
  readonly a: string;
  readonly b: string;
}

const linkOf = ({ a, b }: Ends): LinkView | undefined =>
  clusterMesh.value?.links.find((link) => (link.a === a && link.b === b) || (link.a === b && link.b === a));

const isBroken = (link: LinkView | undefined): boolean => link?.isCut === true || link?.muted !== undefined;

export function LinkControl({ a, b }: Ends) {
  const isCut = isBroken(linkOf({ a, b }));
  if (isPreparing()) return null;
  return (
    <ActionButton
      whyNot={lessonInTheWay()}
      act={async () => {
        await control(isCut ? '/cluster/links/mend' : '/cluster/links/cut', { a, b });
        return isCut ? `The link between ${a} and ${b} is restored` : `The link between ${a} and ${b} is cut`;
      }}
    >
      {isCut ? 'Restore the link' : 'Cut the link'}
    </ActionButton>
  );
}

const TIMES_MS = [0, 1, 2, 5, 10, 20, 50, 100, 150, 200, 300, 500, 750, 1_000, 2_000, 5_000, 10_000];

/** Each slider moves by these stops, since the figures span four orders of magnitude. No limit is the last bandwidth. */
const sliders: readonly { key: keyof LinkShape; label: string; stops: number[]; text(value: number): string }[] = [
  { key: 'latencyMs', label: 'Latency', stops: TIMES_MS, text: (ms) => `${ms} ms` },
  { key: 'jitterMs', label: 'Jitter', stops: TIMES_MS, text: (ms) => `± ${ms} ms` },
  {
    key: 'stall',
    label: 'Stalls',
    stops: [0, 0.001, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5],
    text: (share) => `${Number((100 * share).toPrecision(6))}%`,
  },
  {
    key: 'kbps',
    label: 'Bandwidth',
    stops: [8, 32, 64, 256, 1_000, 2_000, 10_000, 50_000, 1_000_000, 0],
    text: (kbps) => (kbps === 0 ? 'no limit' : `${kbps} kbit/s`),
  },
];

function stopOf(stops: readonly number[], value: number): number {
  if (stops.includes(value)) return stops.indexOf(value);
  const next = stops.findIndex((stop) => stop > value);
  return next < 0 ? stops.indexOf(Math.max(...stops)) : next;
}

/** Shows the shape of one link. A change is sent as soon as a profile is chosen or a slider is let go. */
export function LinkShapeControl({ a, b }: Ends) {
  const link = linkOf({ a, b });
  const action = useAction();
  /** The shape that the controls show until the server has it. */
  const wanted = useSignal<LinkShape | undefined>(undefined);
  if (isPreparing()) return null;
  const shape = wanted.value ?? link?.shape ?? linkProfiles.none;
  const send = async (next: LinkShape): Promise<void> => {
    wanted.value = next;
    if (action.isBusy.value) return;
    await action.run(async () => {
      // Keys move a slider faster than the server answers, and the last position counts.
      let sent: LinkShape;
      do await control('/cluster/links/shape', { a, b, ...(sent = wanted.value ?? next) });
      while (sent !== wanted.value);
      return `The link between ${a} and ${b} has ${shapeText(sent)}`;
    });
    wanted.value = undefined;
  };
  return (
    <fieldset class="link-shape">
      <legend>Link</legend>
      <label for="link-profile">Profile</label>
      <select
        id="link-profile"
        value={profileOf(shape) ?? 'own'}
        onChange={({ currentTarget }) => {
          const profile = profileNames.find((name) => name === currentTarget.value);
          if (profile !== undefined) void send(linkProfiles[profile]);
        }}
      >
        {profileOf(shape) === undefined && <option value="own">custom</option>}
        {profileNames.map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
      {sliders.map(({ key, label, stops, text }) => {
        const at = (input: HTMLInputElement): LinkShape => ({ ...shape, [key]: stops[input.valueAsNumber] });
        return [
          <label key="label" for={`link-${key}`}>
            {label}
          </label>,
          <input
            key="input"
            id={`link-${key}`}
            type="range"
            max={stops.length - 1}
            value={stopOf(stops, shape[key])}
            aria-valuetext={text(shape[key])}
            onInput={({ currentTarget }) => (wanted.value = at(currentTarget))}
            onChange={({ currentTarget }) => void send(at(currentTarget))}
          />,
          <span key="text" aria-hidden="true">
            {text(shape[key])}
          </span>,
        ];
      })}
      <div class="buttons">
        {link?.isCut !== true && <Mute a={a} b={b} />}
        {link?.isCut !== true && <Mute a={b} b={a} />}
      </div>
      {action.failure.value !== undefined && <Problem failure={action.failure.value} />}
    </fieldset>
  );
}

function Mute({ a, b }: Ends) {
  if (linkOf({ a, b })?.muted?.includes(a) === true) return <span>{`No traffic from ${a} reaches ${b}.`}</span>;
  return (
    <ActionButton
      whyNot={lessonInTheWay()}
      act={async () => {
        await control('/cluster/links/cut', { a, b, oneWay: true });
        return `No traffic from ${a} reaches ${b}`;
      }}
    >
      {`Cut ${a} → ${b}`}
    </ActionButton>
  );
}

/** Offers what concerns all links at once. */
export function AllLinksControl() {
  const mesh = clusterMesh.value;
  if (mesh === undefined || isPreparing()) return null;
  return (
    <>
      <FormAction
        title="Profile of all links"
        button="All links …"
        submit="Set"
        act={async ({ profile }) => {
          const { allLinks = linkProfiles.none } = await control('/cluster/links/shape-all', { profile });
          return `All links have ${shapeText(allLinks)}`;
        }}
      >
        <div class="field">
          <label for="field-profile">Profile</label>
          <select id="field-profile" name="profile">
            {profileNames.map((name) => (
              <option key={name} value={name}>
                {name === 'none' ? name : shapeText(linkProfiles[name])}
              </option>
            ))}
          </select>
        </div>
      </FormAction>
      <FormAction
        title="Partition"
        button="Partition …"
        submit="Cut"
        act={async (fields) => {
          const group = Object.keys(fields);
          if (group.length === 0 || group.length === mesh.nodes.length)
            throw new ApiFailure('invalid_input', 'choose some of the nodes, but not all');
          await control('/cluster/links/partition', { groups: [group] });
          return `The others are cut off from ${group.join(', ')}`;
        }}
      >
        <fieldset class="partition">
          <legend>Cut these nodes off from the others</legend>
          {mesh.nodes.map(({ name }) => (
            <label key={name}>
              <input type="checkbox" name={name} /> {name}
            </label>
          ))}
        </fieldset>
      </FormAction>
      {mesh.links.some(isBroken) && (
        <ActionButton
          whyNot={lessonInTheWay()}
          act={async () => {
            await control('/cluster/links/heal');
            return 'All links are restored';
          }}
        >
          Restore all links
        </ActionButton>
      )}
    </>
  );
}
