import type { SignIn } from "destiny/browser";
import { useSyncExternalStore } from "react";
import { Tenders } from "./tenders.tsx";

/** Shows the application to a user who has signed in. A sign-in survives reloads, and all tabs share it. */
export function App({ session }: { session: SignIn }) {
  const { status, db, user, error } = useSyncExternalStore(session.subscribe, session.getSnapshot);

  return (
    <>
      {error && <p role="alert">{error.message}</p>}
      {status === "loading" && !error && <p>Connecting…</p>}
      {status === "signed-out" && (
        <section className="account">
          <p>Use your organisation's login to see the tenders.</p>
          <button type="button" onClick={session.signIn}>
            Sign in
          </button>
        </section>
      )}
      {status === "signed-in" && (
        <>
          <div className="account">
            <p>
              <b>{user.displayName}</b> · {user.organisation} · {user.roles.join(", ") || "no role"}
            </p>
            <button type="button" className="quiet" onClick={session.signOut}>
              Sign out
            </button>
          </div>
          <Tenders db={db} user={user} />
        </>
      )}
    </>
  );
}
