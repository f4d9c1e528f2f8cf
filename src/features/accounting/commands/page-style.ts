/** The style of the books' page. On a phone each line of a table becomes a card, since its columns do not fit. */
export const PAGE_STYLE = `
:root { color-scheme: light dark; --ink: #1b1f24; --soft: #565f6a; --line: #d5dae0; --paper: #fff; --good: #14632e; --bad: #a4161a; --doubt: #7a4b00; }
@media screen and (prefers-color-scheme: dark) {
  :root { --ink: #e6e9ed; --soft: #a5aeb8; --line: #39414b; --paper: #14171b; --good: #6fd08c; --bad: #ff8f8f; --doubt: #f0c060; }
}
body { margin: 0; font: 15px/1.45 system-ui, sans-serif; color: var(--ink); background: var(--paper); }
main { max-width: 78rem; margin: 0 auto; padding: 1.5rem 1rem 3rem; }
h1 { margin: 0 0 0.75rem; font-size: 1.6em; overflow-wrap: anywhere; }
h2 { margin: 2em 0 0.4em; font-size: 1.15em; break-after: avoid; }
h2 small, dt, thead th, .soft { color: var(--soft); font-weight: normal; }
dl { display: grid; grid-template-columns: max-content 1fr; gap: 0.1em 1em; margin: 0; }
dd { margin: 0; overflow-wrap: anywhere; }
.verdict { margin: 1em 0; padding: 0.5em 0.8em; border: 1px solid; border-left-width: 6px; font-weight: 600; }
.good { color: var(--good); } .bad { color: var(--bad); } .doubt { color: var(--doubt); }
table { width: 100%; border-collapse: collapse; font-size: 0.93em; font-variant-numeric: tabular-nums; }
th, td { padding: 0.3em 0.5em; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; font-weight: normal; }
tr { break-inside: avoid; }
.total > * { border-top: 2px solid var(--ink); font-weight: 600; }
.number { text-align: right; white-space: nowrap; }
[data-fill]::after { content: attr(data-fill); visibility: hidden; }
.long { overflow-wrap: anywhere; min-width: 9em; max-width: 16em; }
#entries tbody th { white-space: nowrap; }
@media screen and (max-width: 62rem) {
  table, tbody, tr, tbody th { display: block; }
  thead, td:empty { display: none; }
  tr { padding: 0.5em 0; border-bottom: 1px solid var(--line); }
  tbody th, td, .total > * { padding: 0.05em 0; border: 0; }
  tbody th { font-weight: 600; }
  td { display: flex; justify-content: space-between; gap: 1em; text-align: right; }
  td::before { content: attr(data-title); color: var(--soft); font-weight: normal; white-space: nowrap; }
  [data-fill]::after { content: none; }
  .long { max-width: none; }
}
@page { size: landscape; margin: 14mm; }
@media print { body { font-size: 9pt; } main { max-width: none; padding: 0; } }
`;
