import type { Signal } from '@preact/signals';

/** Takes the `search` of the method `channels`. */
export const ChannelSearch = ({
  text,
  onChanged,
}: {
  readonly text: Signal<string>;
  readonly onChanged?: () => void;
}) => (
  <input
    type="search"
    aria-label="Find a channel"
    placeholder="Peer, channel or txid"
    autocomplete="off"
    spellcheck={false}
    value={text.value}
    onInput={({ currentTarget }) => {
      text.value = currentTarget.value;
      onChanged?.();
    }}
  />
);
