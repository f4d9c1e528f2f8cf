import { equals } from 'uint8arrays';
import type { OutputRow } from '../../../machines/onchain/output.ts';

/** Facts about a channel that its node knows but its journal does not record. An audit file cannot prove them. */
export interface NodeNotes {
  readonly localAlias: string | undefined;
  readonly remoteAlias: string | undefined;
  /** The txids of the penalty transactions that a watchtower broadcast, in internal byte order. */
  readonly towerPenalties: readonly Uint8Array[];
}

export interface Aliases {
  readonly node?: string | undefined;
  readonly peer?: string | undefined;
}

export const isTowerPenalty = ({ kind, spend }: OutputRow, notes: NodeNotes | undefined): boolean =>
  kind.startsWith('revoked') &&
  spend?.by === 'us' &&
  notes?.towerPenalties.some((txid) => equals(txid, spend.txid)) === true;

/** Only ASCII: with lookalike or invisible letters, a peer's alias could pass for ours. */
const ONE_WORD = /^[a-z](?:[\w.-]*[a-z0-9])?$/i;
const PRONOUN = /^(?:i|me|we|us|you|it|they|them|both|neither|none|(?:no|some|any|every)(?:body|one|thing))$/i;
/** Control characters, line breaks and quotation marks would let an alias escape from its quotes. */
const UNSAFE = /[\p{C}\p{Zl}\p{Zp}\p{Quotation_Mark}]/u;
/** A node without an alias announces the start of its id, which names it less clearly than "this node". */
const DEFAULT_ALIAS = /^0[23][0-9a-f]{14}$/;

/** A node chooses its own alias, so an alias that could be read as part of the sentence is quoted. */
function displayed(alias = ''): string | undefined {
  if (alias.trim() === '' || DEFAULT_ALIAS.test(alias) || UNSAFE.test(alias.replaceAll("'", ''))) return undefined;
  return ONE_WORD.test(alias) && !PRONOUN.test(alias) ? alias : `“${alias.trim()}”`;
}

/** Returns the aliases as a sentence shows them. If both nodes have the same alias, neither is used. */
export function aliasesOf(notes: NodeNotes | undefined): Aliases {
  const [node, peer] = [displayed(notes?.localAlias), displayed(notes?.remoteAlias)];
  return node?.toLowerCase() === peer?.toLowerCase() ? {} : { node, peer };
}
