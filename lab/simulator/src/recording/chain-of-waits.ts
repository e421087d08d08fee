import type { Command, EventId, Recording, Step } from "./format.ts";
import { OwnEvents } from "./own-events.ts";
import {
  type Cause,
  fill,
  nameOf,
  type Stage,
  stageOf,
  stagesOfCause,
  stagesOfStep,
  type Wait,
  type WaitKind,
} from "./waits.ts";

/** Why one command took as long as it did. */
export interface Chain {
  readonly command: Command;
  /** Microseconds from the submission to the answer. */
  readonly latency: number;
  /**
   * The waits from the submission to the answer, without gap or overlap. Their durations add up to the
   * latency.
   */
  readonly waits: readonly Wait[];
  /** Microseconds by kind of wait, the longest first. */
  readonly totals: readonly (readonly [WaitKind, number])[];
}

/**
 * A piece of the chain, and the step at whose end the piece begins; undefined if the piece begins at the
 * submission.
 */
interface Piece {
  readonly stages: readonly Stage[];
  readonly before: Step | undefined;
}

/**
 * The chain of waits of a command; null if the event is no command, or if the window lacks its answer.
 *
 * The chain follows the input of each step back from the answer. If an input neither concerns the command nor
 * follows from it, the command was ready and waited for that input. The chain is then spliced to the
 * command's last progress at that replica.
 */
export function chainOfWaits(recording: Recording, id: EventId): Chain | null {
  const command = recording.events[id];
  if (command?.type !== "command" || command.answer === null || command.end === null) return null;
  const walk = new Walk(recording, command);
  const pieces: (readonly Stage[])[] = [
    [stageOf(command, ["processor", command.end, "the client verifies the answer"])],
  ];
  for (let step = walk.stepOf(command.answer); step !== undefined;) {
    const { stages, before } = walk.pieceBefore(step);
    pieces.push(stagesOfStep(recording, step), stages);
    step = before;
  }
  const waits = fill(pieces.reverse().flat(), command.at, command.end);
  const totals = new Map<WaitKind, number>();
  for (const { kind, from, to } of waits) totals.set(kind, (totals.get(kind) ?? 0) + to - from);
  return {
    command,
    latency: command.end - command.at,
    waits,
    totals: [...totals].sort((a, b) => b[1] - a[1]),
  };
}

class Walk {
  readonly #recording: Recording;
  readonly #command: Command;
  readonly #own: OwnEvents;

  constructor(recording: Recording, command: Command) {
    this.#recording = recording;
    this.#command = command;
    this.#own = new OwnEvents(recording, command);
  }

  stepOf(id: EventId | null): Step | undefined {
    return id === null ? undefined : (this.#recording.events[id] as Step);
  }

  /** The piece of the chain that leads from an earlier step to the input of this step. */
  pieceBefore(step: Step): Piece {
    const cause = this.#causeOf(step);
    if (cause !== undefined && this.#own.has(cause)) return this.#follow(cause, step);
    const ready = this.#own.progressBefore(step);
    if (cause === undefined) return { stages: [this.#unknown(step)], before: ready };
    if (ready === undefined) return this.#follow(cause, step);
    return this.#splice(step, ready);
  }

  #causeOf({ cause }: Step): Cause | undefined {
    return cause === null ? undefined : (this.#recording.events[cause] as Cause);
  }

  #follow(cause: Cause, step: Step): Piece {
    const stages = stagesOfCause(cause, step.at);
    const before = this.stepOf(cause.step);
    if (cause.party < this.#recording.header.replicas) {
      if (before !== undefined)
        return { stages, before: before.end >= this.#command.at ? before : undefined };
      return {
        stages: [stageOf(cause, ["unknown", cause.at, "no recorded step led here"]), ...stages],
        before,
      };
    }
    // A client has no disk to wait for. It sends at once, after a refusal, or after its retry timer.
    const sent = stages.slice(1);
    const refusal = before && this.#causeOf(before);
    if (refusal !== undefined && this.#own.has(refusal)) return { stages: sent, before };
    const isFirst = cause.at <= (this.#own.carriers[0]?.at ?? 0);
    const wait = isFirst
      ? stageOf(cause, ["queue", cause.at, "the request waits at the client"])
      : stageOf(cause, ["timer", cause.at, "the client waits before it asks again"], { isSpliced: true });
    return { stages: [wait, ...sent], before: undefined };
  }

  /**
   * The piece for a command that was ready at the end of `ready`, and waited for the unrelated input of
   * `step`.
   */
  #splice(step: Step, ready: Step): Piece {
    const { causes, stages, joins } = this.#trail(step, ready);
    if (joins !== undefined) return { stages, before: joins };
    const awaited = causes.find((cause) => cause.type !== "job") ?? (causes[0] as Cause);
    const isViewChange = causes.some((cause) => cause.type === "message" && VIEW_ROLES.includes(cause.role));
    if (awaited.type === "timer" || isViewChange) {
      const first = stages.findIndex(({ to }) => to > ready.end);
      return {
        stages: stages.map((stage, place) => ({ ...stage, isSpliced: place === first })),
        before: ready,
      };
    }
    const parts = stages.map((stage) => ({ ...stage, from: 0 }));
    const more = { party: step.party, peer: this.#proposerOf(awaited), isSpliced: true, parts };
    return { stages: [stageOf(awaited, ["slot", step.at, this.#describe(awaited)], more)], before: ready };
  }

  /**
   * Follows inputs back from `step` to the end of `ready`, or to a step that concerns the command, which is
   * `joins`.
   */
  #trail(step: Step, ready: Step): { causes: Cause[]; stages: Stage[]; joins?: Step } {
    const causes: Cause[] = [];
    const pieces: (readonly Stage[])[] = [];
    const trail = () => ({ causes, stages: pieces.reverse().flat() });
    for (let later = step; ;) {
      const cause = this.#causeOf(later);
      if (cause === undefined) {
        pieces.push([this.#unknown(later)]);
        return trail();
      }
      causes.push(cause);
      const { stages, before } = this.#follow(cause, later);
      pieces.push(stages);
      if (before === undefined || before.end < ready.end) return trail();
      const earlier = this.#causeOf(before);
      if (earlier !== undefined && this.#own.has(earlier)) return { ...trail(), joins: before };
      pieces.push(stagesOfStep(this.#recording, before));
      later = before;
    }
  }

  #unknown(step: Step): Stage {
    const text =
      step.trigger === "start" ? "the replica is down" : `an input (${step.trigger}) from before the window`;
    return stageOf(step, ["unknown", step.at, text], { isSpliced: true });
  }

  #proposerOf({ instance, slot, id }: Exclude<Cause, { type: "timer" }>): number | null {
    for (let earlier = id; earlier >= 0 && slot !== null; earlier -= 1) {
      const event = this.#recording.events[earlier];
      if (event?.type !== "message" || event.role !== "proposal") continue;
      if (event.instance === instance && event.slot === slot) return event.party;
    }
    return null;
  }

  #describe(awaited: Exclude<Cause, { type: "timer" }>): string {
    const name = this.#recording.header.instances.find(({ instance }) => instance === awaited.instance)?.name;
    const slot = awaited.slot === null ? "" : ` for slot ${awaited.slot}`;
    return `the command waits for ${nameOf(awaited)}${slot}${name === undefined ? "" : ` (${name})`}`;
  }
}

const VIEW_ROLES: readonly (string | null)[] = ["view-change", "new-view"];
