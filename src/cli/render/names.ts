/** Names nodes in the output. Any node can announce any alias, so only the node id identifies a node. */
import { cut, harmless } from '../../common/text.ts';

/** Aliases by node id or, for a command with `peerName`, the names of peers by channel id. */
export type Aliases = ReadonlyMap<string, string | undefined>;

/** An attacker needs about 2^57 attempts to find a key whose id starts with 16 given digits. */
const ID_DIGITS = 16;
/** Matches a single ASCII word that does not look like a node id. */
const PLAIN_ALIAS = /^(?!0[23][0-9a-f]{2})[\w.-]+$/i;

/** Tells whether an alias can stand in a command as it is. */
export const isPlainAlias = (alias: string): boolean => PLAIN_ALIAS.test(alias) && !alias.startsWith('-');

/** Quotes an alias that could be mistaken for a node id, for another hop or for the surrounding text. */
const aliasText = (alias: string): string => (PLAIN_ALIAS.test(alias) ? alias : JSON.stringify(harmless(alias)));

/** Omits an alias that only repeats the start of the node id, as the default alias does. */
export const fullNodeName = (nodeId: string, alias: string | undefined): string =>
  alias === undefined || nodeId.startsWith(alias) ? nodeId : `${aliasText(alias)} (${nodeId})`;

/** Names a peer in a table cell that also identifies the channel. */
export const shortNodeName = (nodeId: string, alias: string | undefined): string =>
  alias === undefined || nodeId.startsWith(alias) ? nodeId.slice(0, ID_DIGITS) : aliasText(cut(alias, ID_DIGITS));

export const nodeName = (nodeId: string, alias: string | undefined): string =>
  fullNodeName(nodeId.slice(0, ID_DIGITS), alias);
