import { render } from 'preact';
import '../../dashboard/style/base.css';
import '../../dashboard/style/parts.css';
import { readAddress } from './address.ts';
import './shop.css';
import { Shop } from './shop.tsx';

render(<Shop {...readAddress()} />, document.getElementById('shop') as HTMLElement);
