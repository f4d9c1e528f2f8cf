import { render } from 'preact';
import '../../dashboard/style/base.css';
import '../../dashboard/style/parts.css';
import './radio.css';
import { Radio } from './radio.tsx';

const KEY = 'purse';
const purse = location.hash.slice(1) || (sessionStorage.getItem(KEY) ?? '');
// The purse does not stay in the address bar. A reload finds it in the tab's storage.
sessionStorage.setItem(KEY, purse);
history.replaceState(null, '', location.pathname);
render(<Radio purse={purse} />, document.getElementById('radio') as HTMLElement);
