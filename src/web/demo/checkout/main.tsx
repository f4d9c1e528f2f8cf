import { render } from 'preact';
import '../../dashboard/style/base.css';
import '../../dashboard/style/parts.css';
import './checkout.css';
import { keptFragment } from '../kept-fragment.ts';
import { Checkout } from './checkout.tsx';

const { node = '', token = '', name = 'the wallet' } = Object.fromEntries(new URLSearchParams(keptFragment('wallet')));
render(<Checkout node={node} token={token} name={name} />, document.getElementById('checkout') as HTMLElement);
