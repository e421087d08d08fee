import { type Connection, DestinyError } from "destiny/browser";
import { type ReactNode, type SubmitEvent, useState } from "react";

type Props = {
  button: string;
  send: (fields: FormData) => Promise<unknown>;
  /** Use this in place of `condition && <Form />`, which would remove an error together with the form. */
  isOffered?: boolean;
  /** For a command: the form also waits until this connection's live queries show it. */
  shownBy?: Connection;
  children?: ReactNode;
};

/** A form that waits for a call, and shows the call's error. */
export function Form({ button, send, isOffered = true, shownBy, children }: Props) {
  const [error, setError] = useState<Error>();
  const [isPending, setPending] = useState(false);

  async function submit(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = event.currentTarget;
    const sent = new Map([...form.querySelectorAll("input")].map((input) => [input, input.value]));
    setError(undefined);
    setPending(true);
    try {
      await send(new FormData(form));
      // The command has succeeded, even if an outage begins now.
      await shownBy?.catchUp().catch(() => undefined);
      // What the user has typed meanwhile stays.
      for (const [input, value] of sent) if (input.value === value) input.value = input.defaultValue;
    } catch (error) {
      setError(error as Error);
    }
    setPending(false);
  }

  const alert = error && <p role="alert">{describe(error)}</p>;
  if (!isOffered && !isPending) return alert;
  return (
    <form onSubmit={submit}>
      {children}
      <button type="submit" className={children ? undefined : "quiet"} disabled={isPending}>
        {isPending ? "Waiting…" : button}
      </button>
      {alert}
    </form>
  );
}

function describe(error: Error) {
  if (!(error instanceof DestinyError)) return error.message;
  if (error.code !== "TIMEOUT" && error.code !== "UNREACHABLE") return error.issue?.message ?? error.message;
  return error.mayHaveExecuted
    ? "The service does not answer. This may still take effect, so check before you repeat it."
    : "The service does not answer, and nothing has changed. Try again later.";
}
