/** What explains a state to a student: the link to its section of the BOLTs, and the glossary. */
import { beforeAll, describe, expect, it } from 'vitest';
import { BOLTS_COMMIT, headingAnchor, splitCitation } from '../../../../src/web/statechart/bolt-links.ts';
import { chartOf } from '../../../../src/web/statechart/charts.ts';
import { glossary, splitTerms } from '../../../../src/web/statechart/glossary.ts';
import { chartNames } from '../../../../src/web/statechart/names.ts';
import bolts from '../../../vectors/data/bolt-headings.json' with { type: 'json' };

let descriptions: string[];
beforeAll(async () => {
  const charts = await Promise.all(chartNames.map(chartOf));
  descriptions = charts.flatMap(({ states }) => states.flatMap(({ description }) => description ?? []));
});

describe('links to the BOLTs', () => {
  it('splits a description into its sentences and a link', () => {
    expect(splitCitation('It waits. (BOLT 2, "Adding an HTLC: `update_add_htlc`")')).toEqual({
      text: 'It waits.',
      link: {
        label: 'BOLT 2, "Adding an HTLC: update_add_htlc"',
        url: `https://github.com/lightning/bolts/blob/${bolts.commit}/02-peer-protocol.md#adding-an-htlc-update_add_htlc`,
      },
    });
    expect(splitCitation('This slot holds no HTLC.')).toEqual({ text: 'This slot holds no HTLC.' });
  });

  it('makes anchors as the tables of contents of the BOLTs have them', () => {
    expect(headingAnchor('Payer / Payee Interactions')).toBe('payer--payee-interactions');
    expect(headingAnchor('Basic Multi-Part Payments')).toBe('basic-multi-part-payments');
  });

  it('leads from every state that cites a BOLT to exactly one heading of it', () => {
    const headings = new Map<string, readonly string[]>(Object.entries(bolts.headings));
    const citing = descriptions.filter((description) => description.includes('(BOLT'));
    expect(citing.length).toBeGreaterThan(100);
    for (const description of citing) {
      const url = splitCitation(description).link?.url ?? '';
      const [, commit, bolt, anchor] = /\/blob\/(\w+)\/(\d+)-[a-z-]+\.md#(.+)$/.exec(url) ?? [];
      expect(commit, description).toBe(BOLTS_COMMIT);
      expect(description).toContain(`(BOLT ${Number(bolt)},`);
      const found = headings.get(String(Number(bolt)))?.filter((heading) => headingAnchor(heading) === anchor);
      expect(found, url).toHaveLength(1);
    }
  });
});

describe('the glossary', () => {
  const marked = (text: string): string =>
    splitTerms(text)
      .map((part) => (part.term === undefined ? part.text : `<${part.text}=${part.term.name}>`))
      .join('');

  it('marks the first use of a term, in any of its forms', () => {
    expect(marked('Revoked commitments have HTLCs, and the HTLC has a preimage')).toBe(
      '<Revoked=revocation> <commitments=commitment> have <HTLCs=HTLC>, and the HTLC has a <preimage=preimage>',
    );
  });

  it('prefers the longer term, and leaves names of messages alone', () => {
    expect(marked('An HTLC transaction, not commitment_signed.')).toBe(
      'An <HTLC transaction=HTLC transaction>, not commitment_signed.',
    );
    expect(splitTerms('')).toEqual([]);
  });

  it('loses nothing of a description, and has only terms that the charts use', () => {
    const parts = descriptions.map(splitTerms);
    expect(parts.map((some) => some.map(({ text }) => text).join(''))).toEqual(descriptions);
    const used = new Set(parts.flat().map(({ term }) => term));
    expect(glossary.filter((term) => !used.has(term))).toEqual([]);
  });
});
