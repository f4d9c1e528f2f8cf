/** Gives names, amounts and things the same colour or sign in a step's words as in its figure. */
import type { ComponentChildren } from 'preact';
import type { Amount, Frame } from '../../../../devnet/cluster/lessons/figure.ts';
import { clusterMesh } from '../../api/server.ts';
import { nodeColour } from '../../lib/node-colour.ts';

const SIGNS = {
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4M12 15v2',
  opened: 'M3 11h14v10H3zM14 11V6a4 4 0 0 1 8 0v2M10 15v2',
  key: 'M11 12a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0h11v4M17.5 12v3',
  block: 'M12 2l9 5v10l-9 5-9-5V7zM3 7l9 5 9-5M12 12v10',
  wallet: 'M20 8V4H5a2 2 0 0 0 0 4h16v12H5a2 2 0 0 1-2-2V6M16 14h1',
} as const;
type SignName = keyof typeof SIGNS;

const SIGN_OF_WORD: Readonly<Record<string, SignName>> = { lock: 'lock', preimage: 'key', secret: 'key', seed: 'key' };

export const Sign = ({ of }: { readonly of: SignName }) => (
  <svg class="sign" viewBox="0 0 24 24" aria-hidden="true">
    <path d={SIGNS[of]} />
  </svg>
);

/** Whoever is no node of the figure, such as the miners, is grey. */
export function colourOf(owner: string, { lines }: Frame): string {
  if (!lines.some(({ nodes }) => nodes.some(({ name }) => name === owner))) return 'var(--muted)';
  return nodeColour(owner, clusterMesh.value?.nodes.map(({ name }) => name) ?? []);
}

/** Returns the colours of the figure's names and amounts. An amount that several owners have gets none. */
function coloursIn(frame: Frame): Map<string, string | undefined> {
  const colours = new Map<string, string | undefined>();
  const add = (owner = '', { text }: Pick<Amount, 'text'>): void => {
    const colour = colourOf(owner, frame);
    colours.set(text, colours.has(text) && colours.get(text) !== colour ? undefined : colour);
  };
  for (const { nodes, links } of frame.lines) {
    for (const { name } of nodes) add(name, { text: name });
    for (const [place, { balances = [], lock }] of links.entries()) {
      for (const [side, amount] of balances.entries()) add(nodes[place + side]?.name, amount);
      if (lock !== undefined) colours.set(lock.amount.text, 'var(--warn)');
    }
  }
  const outputs = frame.transactions?.flatMap((transaction) => transaction.outputs) ?? [];
  for (const { owner, amount } of [...outputs, ...(frame.wallets?.shares ?? [])]) add(owner, amount);
  return colours;
}

/** Splits a text into amounts, blocks, words, and what is between them. */
const PIECES = /((?:about )?\d[\d\u202f.]* m?sat\b|[Bb]lock \d+|[\w-]+)/;

export function Marked({ text, frame }: { readonly text: string; readonly frame: Frame | undefined }) {
  if (frame === undefined) return <>{text}</>;
  const colours = coloursIn(frame);
  const hasSign: Partial<Record<SignName, boolean>> = {
    lock: frame.lines.some(({ links }) => links.some(({ lock }) => lock !== undefined)),
    key: frame.lines.some(({ nodes }) => nodes.some(({ secret }) => secret !== undefined)),
    block: frame.transactions?.some(({ block }) => block !== undefined) ?? false,
  };
  const mark = (piece: string): ComponentChildren => {
    const color = colours.get(piece);
    if (color !== undefined || / m?sat$/.test(piece)) return <b style={{ color }}>{piece}</b>;
    if (piece === 'revoked') return <b class="revoked">{piece}</b>;
    const sign = /^block \d/i.test(piece) ? 'block' : SIGN_OF_WORD[piece];
    if (sign === undefined || hasSign[sign] !== true) return piece;
    return (
      <b class={`of-${sign}`}>
        <Sign of={sign} />
        {piece}
      </b>
    );
  };
  return <>{text.split(PIECES).map(mark)}</>;
}
