import { render } from 'preact';
import '../../dashboard/web/style/base.css';
import '../../dashboard/web/style/shell.css';
import '../../dashboard/web/style/parts.css';
import { App } from './app.tsx';
import './viewer.css';

const root = document.getElementById('app') as HTMLElement;
root.replaceChildren();
render(<App />, root);
