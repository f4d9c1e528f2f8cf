import { render } from 'preact';
import '../../dashboard/style/base.css';
import '../../dashboard/style/shell.css';
import '../../dashboard/style/parts.css';
import { App } from './app.tsx';
import './viewer.css';

const root = document.getElementById('app') as HTMLElement;
root.replaceChildren();
render(<App />, root);
