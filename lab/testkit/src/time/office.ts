import type { Parameters as ClusterParameters } from "@destiny/core/parameters";
import type { DefinedContext } from "@destiny/core/service/calling/call-types";
import { internal } from "@destiny/core/service/calling/checked-function";
import type { AnyEvents } from "@destiny/core/service/calling/event-kinds";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeFailureRequest, type FailureRequest } from "@destiny/core/service/interface/failure-operation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Occurrence, Recurrence } from "@destiny/core/service/interface/recurrence";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { readTimeZones } from "@destiny/runtime/determinism/portable/time-zones";
import { onTestFinished } from "vitest";
import { keyOf, request, Stage, timed } from "./stage.ts";

type Body = (context: DefinedContext<AnyEvents, string>) => unknown;

interface OfficeOptions {
  readonly version?: number;
  /** When the command `tick` recurs. */
  readonly tick?: Recurrence;
  readonly parameters?: Partial<ClusterParameters>;
  /** The office whose state this one continues: in a new epoch if one is given, and otherwise after a restart. */
  readonly after?: Office;
  readonly epoch?: { readonly number: number; readonly restoredAt?: number };
}

/** Keys by organisation. Each key whose name begins with `admin` is an administrator's, and two must approve. */
const OWNERS = { acme: ["ann", "amy", "admin of acme"], bolt: ["bob", "admin of bolt"], cork: ["cy"] };
const KEYS = Object.entries(OWNERS).flatMap(([name, keys]) => keys.map((key) => [keyOf(key), name] as const));
let timestamp = 0;

/** Lowers limits until the running test ends. */
export function lower<Limits extends object>(
  limits: Limits,
  values: { [Name in keyof Limits]?: number },
): void {
  const before = { ...limits };
  Object.assign(limits, values);
  onTestFinished(() => void Object.assign(limits, before));
}

/** A replica's execution for three organisations, with a service whose background work fails on demand. */
export class Office {
  readonly stage: Stage;
  /** Whether the commands `work` and `tick` throw. */
  isBroken = false;
  /** The argument and the caller's name of each `work` that has returned. */
  readonly done: string[] = [];
  readonly ticks: Occurrence[] = [];
  /** Runs in each `tick`. */
  onTick: Body = () => undefined;
  now: number;
  #body: Body = () => undefined;

  constructor({ version = 1, tick, parameters = {}, after, epoch }: OfficeOptions = {}) {
    const mayFail = (): void => {
      if (this.isBroken) throw new Error("out of order");
    };
    const service = defineService({
      name: "office",
      version,
      initial: () => ({}),
      commands: {
        run: (_state, _, context) => this.#body(context),
        work: internal((_state: object, what: string, { callerName }) => {
          mayFail();
          this.done.push(`${what.slice(0, 20)} for ${callerName}`);
        }),
        tick: internal((_state: object, occurrence: Occurrence, context) => {
          mayFail();
          this.onTick(context);
          this.ticks.push({ ...occurrence });
        }),
      },
      ...(tick && { recurring: { tick } }),
    }).create();
    const keys = KEYS.map(([key]) => key);
    const administrators = { keys: keys.filter((key) => key.startsWith("admin")), threshold: 2 };
    const clients = new Set(keys.filter((key) => !key.startsWith("admin")));
    const fullEpoch = { number: 0, slotsBefore: 0, ...epoch, administrators };
    this.now = after?.now ?? Date.parse("2027-01-10T12:00Z");
    this.stage = new Stage(parameters, {
      service,
      ...(after && { after: after.stage }),
      ...(epoch && { epoch: fullEpoch }),
      overrides: {
        epoch: fullEpoch,
        clientPolicy: { type: "list", clients, names: new Map(KEYS), owners: new Map(KEYS) },
        findTimeZone: readTimeZones(),
      },
    });
  }

  get commands(): Stage["state"]["time"]["commands"] {
    return this.stage.state.time.commands;
  }

  /** Runs a function as a client's command. Returns its result, or a text that begins with `error: `. */
  run<Result = unknown>(client: string, body: (...context: Parameters<Body>) => Result): Result {
    this.#body = body;
    return this.#send(client, encodeOperation(OperationKind.Command, encodeJson(["run"]))) as Result;
  }

  /** Sends an administrator's request. Returns undefined if the request is not executed. */
  ask(client: string, asked: FailureRequest): unknown {
    return this.#send(client, encodeFailureRequest(asked));
  }

  /** Moves the clocks, and ends rounds until nothing is due. */
  pass(millis: number): void {
    this.now += millis;
    do this.stage.agree(this.now);
    while (this.commands.hasDue || this.commands.isAnyBehind);
  }

  #send(client: string, operation: Uint8Array): unknown {
    timestamp += 1;
    let [reply] = this.stage.run(...timed(this.now, request(client, timestamp, [operation])));
    while (reply === undefined && this.stage.state.time.deferred.size > 0)
      [reply] = this.stage.agree(this.now);
    const text = reply?.[0];
    return text === undefined || text.startsWith("error: ") ? text : JSON.parse(text);
  }
}
