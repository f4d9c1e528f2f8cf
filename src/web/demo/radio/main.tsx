import { render } from 'preact';
import '../../dashboard/style/base.css';
import '../../dashboard/style/parts.css';
import './radio.css';
import { keptFragment } from '../kept-fragment.ts';
import { Radio } from './radio.tsx';

render(<Radio purse={keptFragment('purse')} />, document.getElementById('radio') as HTMLElement);
