/** Shows a row of buttons of which one is pressed. */
export function Choice<Key extends string>(props: {
  readonly label: string;
  readonly chosen: string;
  readonly onChoose: (key: Key) => void;
  readonly names: Readonly<Record<Key, string>>;
}) {
  const { label, chosen, onChoose, names } = props;
  return (
    <div class="one-of" role="group" aria-label={label}>
      {(Object.keys(names) as Key[]).map((key) => (
        <button key={key} type="button" aria-pressed={key === chosen} onClick={() => onChoose(key)}>
          {names[key]}
        </button>
      ))}
    </div>
  );
}
