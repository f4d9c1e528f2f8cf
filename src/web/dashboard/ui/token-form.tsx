import { refusal, signIn } from '../api/session.ts';

/** Asks for the token if the link had none, or if the server does not know it. */
export function TokenForm() {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get('token'));
    if (!signIn(text)) refusal.value = 'This is not a Runnel token: expected 64 hex digits.';
  };
  return (
    <main class="sign-in">
      <h1>Runnel</h1>
      <p>
        This page is for the owner of the node. Run <code>runnel dashboard</code> and open the link that it prints, or
        enter the token from the file <code>api-token</code> in the data folder.
      </p>
      <form onSubmit={submit}>
        <label for="token">Token</label>
        <input
          id="token"
          name="token"
          type="password"
          autocomplete="off"
          spellcheck={false}
          required
          aria-describedby="refusal"
        />
        <p id="refusal" class="problem" role="alert">
          {refusal}
        </p>
        <button type="submit" class="primary">
          Open
        </button>
      </form>
    </main>
  );
}
