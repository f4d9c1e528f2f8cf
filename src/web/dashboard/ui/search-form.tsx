import { formatRoute } from '../../../devnet/cluster/dashboard-route.ts';

/** Takes a word to search for, and opens the page of its matches. The dashboard and the viewer share it. */
export function SearchForm() {
  return (
    <form
      class="search screen-only"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        const text = new FormData(event.currentTarget).get('text');
        location.hash = formatRoute({ view: 'search', query: { q: String(text) } });
      }}
    >
      <input
        type="search"
        name="text"
        aria-label="Search"
        placeholder="Search"
        title="Payment hash, invoice, txid, channel or node"
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
      />
    </form>
  );
}
