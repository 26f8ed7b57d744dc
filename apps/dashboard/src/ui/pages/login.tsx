import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { isLoggingIn, logInByToken, logoutReason } from "../api/session.js";

export function Login(): VNode {
  const [value, setValue] = useState("");
  const submit = (event: Event): void => {
    event.preventDefault();
    void logInByToken(value.trim());
  };
  if (isLoggingIn.value) {
    return (
      <main class="login">
        <div class="card">
          <h1 class="brand">Flotilla</h1>
          <p role="status">Logging in…</p>
        </div>
      </main>
    );
  }
  return (
    <main class="login">
      <form class="card" onSubmit={submit}>
        <h1 class="brand">Flotilla</h1>
        <p>
          Run <code>flotilla dashboard</code> and open its link or scan its QR code, or enter a
          token from <code>flotilla token create</code>.
        </p>
        {logoutReason.value && (
          <p class="note bad" role="alert">
            Not logged in: {logoutReason.value}
          </p>
        )}
        <label class="field">
          API token
          <input
            type="password"
            required
            pattern="\s*[\w\-]+\s*"
            autocomplete="current-password"
            value={value}
            onInput={({ currentTarget }) => setValue(currentTarget.value)}
          />
        </label>
        <button type="submit" class="primary">
          Log in
        </button>
      </form>
    </main>
  );
}
