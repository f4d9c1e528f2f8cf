/** Links the citations in the descriptions of states to the BOLTs on GitHub. Browsers load this file too. */

/** The links name this commit of lightning/bolts, so that a later edit of a heading cannot break them. */
export const BOLTS_COMMIT = 'a3772650d8ebc06acf457fcadf97968ebfc4dfff';

const files: ReadonlyMap<string, string> = new Map([
  ['0', '00-introduction.md'],
  ['1', '01-messaging.md'],
  ['2', '02-peer-protocol.md'],
  ['3', '03-transactions.md'],
  ['4', '04-onion-routing.md'],
  ['5', '05-onchain.md'],
  ['7', '07-routing-gossip.md'],
  ['8', '08-transport.md'],
  ['9', '09-features.md'],
  ['10', '10-dns-bootstrap.md'],
  ['11', '11-payment-encoding.md'],
  ['12', '12-offer-encoding.md'],
]);

/** A citation may name several sections by the words that they begin with. Its link leads to the first of them. */
const firstSections: ReadonlyMap<string, string> = new Map([
  ['HTLC Output Handling', 'HTLC Output Handling: Local Commitment, Local Offers'],
]);

const CITATION = /\s*\((BOLT (\d+), "([^"]+)")\)$/;

export interface BoltLink {
  /** The citation without its parentheses, such as `BOLT 2, "Normal Operation"`. */
  readonly label: string;
  readonly url: string;
}

export interface Cited {
  /** The description without its citation. */
  readonly text: string;
  /** Missing if the description cites no BOLT. */
  readonly link?: BoltLink;
}

/** Splits a state's description into its sentences and the link for the citation at its end. */
export function splitCitation(description: string): Cited {
  const match = CITATION.exec(description);
  const [, label = '', bolt = '', heading = ''] = match ?? [];
  const file = files.get(bolt);
  if (match === null || file === undefined) return { text: description };
  const anchor = headingAnchor(firstSections.get(heading) ?? heading);
  return {
    text: description.slice(0, match.index),
    link: {
      label: label.replaceAll('`', ''),
      url: `https://github.com/lightning/bolts/blob/${BOLTS_COMMIT}/${file}#${anchor}`,
    },
  };
}

/** Returns the anchor that GitHub makes for a heading: lower case, no punctuation, and a hyphen for each space. */
export const headingAnchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
