import './requirements.ts';
import '../dashboard/style/base.css';
import '../dashboard/style/shell.css';
import '../dashboard/style/parts.css';
import '../dashboard/style/dialogs.css';
import { render } from 'preact';
import { forgetAll } from '../dashboard/actions/spending.ts';
import { startServing } from '../dashboard/api/server.ts';
import { followAddress } from './address.ts';
import { Page } from './page.tsx';
import { failure, startWorker } from './worker-client.ts';
import './playground.css';

try {
  startWorker(followAddress());
  forgetAll();
  void startServing();
} catch (error) {
  failure.value = (error as Error).message;
}
render(<Page />, document.getElementById('app') as HTMLElement);
