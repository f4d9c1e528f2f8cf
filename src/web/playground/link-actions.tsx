/** Offers the actions that share a situation, or leave it for another. */
import { Field, FormAction } from '../dashboard/ui/action.tsx';
import { toast } from '../dashboard/ui/toasts.tsx';
import { isOutgrown, openFragment, startAgain, updateAddress } from './address.ts';
import { fragmentIn } from './situation.ts';

async function copyLink(): Promise<void> {
  updateAddress();
  if (isOutgrown.value) toast('A link cannot hold so many steps: this one ends at an earlier moment.', 'warn');
  try {
    await navigator.clipboard.writeText(location.href);
    toast('The link is copied. Whoever has this file can replay your steps with “Open link”.', 'good');
  } catch {
    toast('The browser did not allow copying. Copy the link from the address bar.', 'bad');
  }
}

export const CopyLink = () => (
  <button type="button" onClick={() => void copyLink()}>
    Copy link
  </button>
);

export const OpenLink = () => (
  <FormAction
    title="Open somebody's link"
    button="Open link …"
    submit="Replay"
    act={async ({ link = '' }) => {
      openFragment(fragmentIn(link));
      return 'The replay begins';
    }}
  >
    <p>New nodes replay the link's steps. The browser's back button returns to yours.</p>
    <Field name="link" label="Link" required hint="It does not matter where its sender keeps the file." />
  </FormAction>
);

export const StartAgain = () => (
  <button type="button" title="The browser's back button undoes this" onClick={startAgain}>
    Start again
  </button>
);
