import { DestinyError } from "destiny/browser";
import { type ReactNode, type SubmitEvent, useState, useTransition } from "react";

type Props = { button: string; send: (fields: FormData) => Promise<unknown>; children?: ReactNode };

/** A form that waits for a call, and shows the call's error. */
export function Form({ button, send, children }: Props) {
  const [error, setError] = useState<Error>();
  const [isPending, start] = useTransition();

  function submit(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = event.currentTarget;
    setError(undefined);
    start(() => send(new FormData(form)).then(() => form.reset(), setError));
  }

  return (
    <form onSubmit={submit}>
      {children}
      <button type="submit" className={children ? undefined : "quiet"} disabled={isPending}>
        {isPending ? "Waiting…" : button}
      </button>
      {error && <p role="alert">{describe(error)}</p>}
    </form>
  );
}

function describe(error: Error) {
  return error instanceof DestinyError && error.code === "TIMEOUT"
    ? "The cluster does not answer. The call may still take effect, so check before you repeat it."
    : error.message;
}
