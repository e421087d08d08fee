import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { argumentOf, type Field, fieldsOf, JSON_FIELD } from "./fields.ts";
import { type Called, callService, type OrderPosition } from "./server.ts";
import { useAction } from "./use-action.ts";

interface CallProps {
  readonly service: ServiceFacts;
  readonly mayCall: boolean;
  /** Who makes the calls, if not the gateway. */
  readonly ownCaller: string | undefined;
  readonly follow: (place: OrderPosition) => void;
}

/** Names the service, and calls its commands and queries. */
export function CallForm({ service, mayCall, ownCaller, follow }: CallProps): JSX.Element {
  const { name, version, functions: calls } = service;
  const [chosen, choose] = useState("");
  // An edit of the service may move or remove the chosen call.
  const call = calls.find((each) => each.name === chosen) ?? calls[0];
  return (
    <section class="call" aria-labelledby="call">
      <h2 id="call">
        Call {name} <span class="hint">version {version}</span>
      </h2>
      {call === undefined && <p class="hint">This service does not name its commands and queries.</p>}
      {call !== undefined && !mayCall && (
        <p class="hint">Calls need a key: use destiny call, or the address that destiny up has printed.</p>
      )}
      {call !== undefined && mayCall && (
        <>
          <label>
            <span>Command or query</span>
            <select value={call.name} onChange={(event) => choose(event.currentTarget.value)}>
              {calls.map((each) => (
                <option key={each.name} value={each.name}>
                  {each.name} ({each.kind})
                </option>
              ))}
            </select>
          </label>
          <Arguments
            key={JSON.stringify(call)}
            call={call}
            caller={service.caller}
            ownCaller={ownCaller}
            follow={follow}
          />
        </>
      )}
    </section>
  );
}

interface ArgumentsProps extends Pick<CallProps, "follow" | "ownCaller"> {
  readonly call: ServiceFacts["functions"][number];
  readonly caller: string;
}

function Arguments({ call, caller, ownCaller, follow }: ArgumentsProps): JSX.Element {
  const [usesJson, setUsesJson] = useState(false);
  const [texts, setTexts] = useState<readonly string[]>([]);
  const [called, setCalled] = useState<Called | null>(null);
  const { busy, failure, press } = useAction();
  const fields = usesJson ? [JSON_FIELD] : fieldsOf(call.arguments);
  const submit = (event: Event): void => {
    event.preventDefault();
    press(async () => {
      setCalled(null);
      const answer = await callService(call.name, argumentOf(fields, texts));
      setCalled(answer);
      follow(answer.place);
    });
  };
  const switchForm = (): void => {
    setUsesJson(!usesJson);
    setTexts([]);
  };
  const setText = (index: number, text: string): void =>
    setTexts((before) => fields.map((_, each) => (each === index ? text : (before[each] ?? ""))));
  return (
    <form onSubmit={submit}>
      {fields.map((field, index) => (
        <Input key={field.member} field={field} text={texts[index] ?? ""} set={(to) => setText(index, to)} />
      ))}
      <div class="buttons">
        <button type="submit" class="primary" aria-disabled={busy}>
          {busy ? "Waiting …" : "Call"}
        </button>
        {call.arguments !== undefined && (
          <button type="button" onClick={switchForm}>
            {usesJson ? "Use fields" : "Write JSON"}
          </button>
        )}
      </div>
      {failure !== "" && <p role="alert">{failure}</p>}
      {called !== null && <output aria-label="Result">{JSON.stringify(called.result, undefined, 2)}</output>}
      {ownCaller === undefined ? (
        <p class="hint">
          The caller is the gateway's own key, not yours: <code>{called?.caller ?? caller}</code>
        </p>
      ) : (
        <p class="hint caller">The caller is {ownCaller}.</p>
      )}
    </form>
  );
}

interface InputProps {
  readonly field: Field;
  readonly text: string;
  readonly set: (text: string) => void;
}

function Input(props: InputProps): JSX.Element {
  const { member, kind, isRequired, description } = props.field;
  const type = { json: "JSON", number: "number", text: "", choice: "" }[kind];
  const remark = [type, isRequired ? "" : "optional", description].filter(Boolean).join(", ");
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: Control is an input, a select or a textarea.
    <label>
      <span>
        {member ?? "Argument"} <small>{remark}</small>
      </span>
      <Control {...props} />
    </label>
  );
}

function Control({ field, text, set }: InputProps): JSX.Element {
  const onInput = ({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void =>
    set(currentTarget.value);
  if (field.kind === "json") return <textarea value={text} rows={2} spellcheck={false} onInput={onInput} />;
  if (field.kind !== "choice") return <input value={text} spellcheck={false} onInput={onInput} />;
  return (
    <select value={text} onInput={onInput}>
      <option value="" />
      {field.choices.map((choice) => (
        <option key={choice} value={choice}>
          {choice}
        </option>
      ))}
    </select>
  );
}
