/** Shows texts that go to another device or program: invoices, addresses and secrets. */
import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { qrPath } from '../../../common/qr.ts';

interface CodeProps {
  readonly text: string;
  /** Names the text for people, such as `invoice`. */
  readonly what: string;
}

/** Shows a text with a button that copies it. The button itself says how that went, since a dialog covers toasts. */
export function Copyable({ text, what }: CodeProps) {
  const label = useSignal('Copy');
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => (label.value = 'Copied'),
      () => (label.value = 'Copy it by hand'),
    );
  };
  return (
    <div class="copyable">
      <input
        class="mono"
        readOnly
        value={text}
        aria-label={`The ${what}`}
        onFocus={({ currentTarget }) => currentTarget.select()}
      />
      <button type="button" aria-live="polite" onClick={copy}>
        {label.value}
      </button>
    </div>
  );
}

/** Shows a text as a QR code, and for copying. `scheme` tells a phone's camera which app to open. */
export function Scannable({
  text,
  what,
  scheme = '',
}: CodeProps & { readonly scheme?: '' | 'lightning:' | 'bitcoin:' }) {
  const code = useMemo(() => {
    try {
      return qrPath(scheme + text);
    } catch {
      return undefined;
    }
  }, [scheme, text]);
  return (
    <>
      {code === undefined ? (
        <p class="muted">The {what} is too long for a QR code: copy it instead.</p>
      ) : (
        <svg
          // Modules of a whole number of pixels are all alike, which a dense code needs.
          style={{ width: `round(down, min(100%, 400px), ${code.size}px)` }}
          class="qr"
          role="img"
          aria-label={`QR code of the ${what}`}
          viewBox={`0 0 ${code.size} ${code.size}`}
        >
          <rect width={code.size} height={code.size} fill="#fff" />
          <path d={code.path} fill="#000" />
        </svg>
      )}
      <Copyable text={text} what={what} />
    </>
  );
}
