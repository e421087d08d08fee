import { faded, type InstanceAddress } from "@destiny/core/agreement/agreement";
import type { Change, ChangeRules, Forward } from "@destiny/core/agreement/shared/untrusted/changes";
import { identity, newViewChecks, proposalChecks } from "@destiny/core/agreement/shared/untrusted/checks";
import { statement } from "@destiny/core/agreement/shared/untrusted/claims";
import { UNTRUSTED_MESSAGES } from "@destiny/core/agreement/shared/untrusted/codec";
import { type Decision, decideSlots } from "@destiny/core/agreement/shared/untrusted/decision";
import type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import {
  PbftNewView,
  PbftStatus,
  VIEW_CHANGE_SLOTS_MAX,
} from "@destiny/core/agreement/shared/untrusted/messages";
import type { UntrustedSlot } from "@destiny/core/agreement/shared/untrusted/slot";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, InstanceId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { Check } from "@destiny/core/wire/check";
import type { StatementClaim } from "@destiny/core/wire/claim";
import * as field from "@destiny/core/wire/fields";
import { ANCHOR, anchorCheck } from "@destiny/core/wire/peers/anchor";
import { Body, FetchBodies, FetchNewView } from "@destiny/core/wire/peers/catch-up";
import { containedOf, type MessageTable, mergeTables } from "@destiny/core/wire/peers/message-table";
import { type Message, type MessageKind, NOTHING, Proposal, Pull } from "@destiny/core/wire/peers/messages";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

const VIEW_CHANGE_TAG = 0x5256; // "RV"
/** The minimum size of an encoded report: the six bytes of its slot's number. */
const REPORT_BYTES_MIN = 6;
/** Shared messages that their channel alone authenticates. */
const UNSIGNED_MESSAGES = [Pull, PbftStatus, FetchBodies, Body, FetchNewView];

/**
 * The protocol-specific rules of a view change: what a replica reports about a slot when it leaves a view,
 * and which digest the new view must propose in that slot.
 */
export interface ReportRules<Slot extends UntrustedSlot, Report> {
  /**
   * The prefix of the names of the three messages in {@link kinds}, for example "Pbft" in "PbftViewChange".
   */
  readonly name: string;
  /**
   * The message kinds of a view change, of a forwarded view change, and of the log record of a replica's
   * view.
   */
  readonly kinds: ChangeRules<Change>["kinds"];
  /** The encoding of one report. */
  readonly report: field.Field<Report>;
  /** This replica's report about a slot when it leaves a view; null if there is nothing to report. */
  reportOf(slot: Slot): Report | null;
  /** The checks of the certificates in a report. Without them, a faulty replica may report anything. */
  checks?(address: InstanceAddress, seq: SequenceNumber, report: Report): readonly Check[];
  /**
   * The safety rule: the digest that the new view must propose in a slot, or null if nothing can have been
   * decided there. The reports come from exactly `faults.available` view changes, some of which may have no
   * report for the slot. Every replica repeats the call with the same reports, and must get the same result.
   */
  choose(reports: readonly Report[], faults: FaultModel): Digest | null;
}

/** A signed view change with at most one report for each slot. */
export interface ReportingChange<Report> extends Change {
  /** The reports, in ascending order of slots. */
  readonly slots: readonly { readonly seq: SequenceNumber; readonly report: Report }[];
  /** The digest of the message without its signature. */
  readonly digest: Digest;
}

type Content<Report> = Omit<ReportingChange<Report>, "kind" | "digest" | "signature">;

/**
 * Builds a complete view change for an `UntrustedInstance` from a protocol's {@link ReportRules}: the
 * messages, their signatures and limits, and the `ChangeRules` of each instance. It is meant for users'
 * protocols; the built-in protocols define these parts themselves.
 */
export class ReportingChanges<Slot extends UntrustedSlot, Report> {
  /** The view change's messages, plus the proposal and NewView messages of every `UntrustedInstance`. */
  readonly messages: MessageTable;
  readonly #rules: ReportRules<Slot, Report>;
  readonly #contentFields: field.Fields<Content<Report>>;

  constructor(rules: ReportRules<Slot, Report>) {
    const { u16, u48, list, nullable, record } = field;
    const slots = list(record({ seq: u48, report: rules.report }), VIEW_CHANGE_SLOTS_MAX, REPORT_BYTES_MIN);
    this.#rules = rules;
    this.#contentFields = { view: u48, sender: u16, count: u48, anchor: nullable(ANCHOR), slots };
    this.messages = mergeTables(UNTRUSTED_MESSAGES, this.#messageTable());
  }

  /**
   * The checks that authenticate proposals, view changes, NewViews and catch-up messages. Returns null for
   * any other message, including the protocol's own votes and certificates.
   */
  checks(address: InstanceAddress, message: Message): readonly Check[] | null {
    const { kinds } = this.#rules;
    if (message instanceof Proposal) return proposalChecks(address, message);
    if (message instanceof PbftNewView) return newViewChecks(address, message);
    if (message.kind === kinds.change) return this.#changeChecks(address, message as ReportingChange<Report>);
    if (message.kind !== kinds.forward)
      return UNSIGNED_MESSAGES.some((kind) => message instanceof kind) ? [] : null;
    return this.#changeChecks(address, (message as Forward<ReportingChange<Report>>).viewChange);
  }

  /** The rules of one instance, for `Phase.changes`. */
  rulesOf(instance: Instance<Slot>): ChangeRules<ReportingChange<Report>> {
    const { kinds } = this.#rules;
    const { available } = instance.context.faults;
    return {
      kinds,
      signed: true,
      asksAll: true,
      needed: available,
      allowed: available,
      make: (view) => this.#makeViewChange(instance, view),
      isValid: (change) => isValid(instance, change),
      digest: ({ digest }) => digest,
      claim: ({ digest }) => claimOf(instance.context.instance, digest),
      withSignature: (change, signature) => ({ ...change, signature }),
      forward: (viewChange) => ({ kind: kinds.forward, viewChange }),
      state: (viewChange, newView) => ({ kind: kinds.state, viewChange, newView }),
      decide: (changes) => (changes.length === available ? this.#decide(instance, changes) : null),
    };
  }

  #makeViewChange(instance: Instance<Slot>, view: View): ReportingChange<Report> {
    const { covered, anchor, self: sender, standing, decided, context } = instance;
    const slots = [...instance.live(covered)].flatMap((slot) => {
      const report = this.#rules.reportOf(slot);
      return report === null ? [] : [{ seq: slot.seq, report }];
    });
    const count = faded(standing, decided);
    return this.#withDigest({ view, sender, count, anchor, slots, signature: NOTHING }, context.hash);
  }

  #decide({ context, noop }: Instance<Slot>, changes: readonly ReportingChange<Report>[]): Decision | null {
    const { faults, lowOf, probation, parameters } = context;
    const reports = new Map<SequenceNumber, Report[]>();
    for (const { seq, report } of changes.flatMap(({ slots }) => slots)) {
      const known = reports.get(seq) ?? [];
      reports.set(seq, known);
      known.push(report);
    }
    return decideSlots(
      changes,
      { faults, lowOf, probation, window: parameters.window, noop: noop.digest },
      ({ slots }) => slots.at(-1)?.seq ?? 0,
      (seq) => [this.#rules.choose(reports.get(seq) ?? [], faults) ?? noop.digest],
    );
  }

  #changeChecks(address: InstanceAddress, change: ReportingChange<Report>): readonly Check[] | null {
    const { sender, digest, signature, anchor, slots } = change;
    if (sender >= address.faults.n) return null;
    return [
      identity(sender, claimOf(address.instance, digest), signature),
      ...(anchor === null ? [] : [anchorCheck(address.faults, anchor)]),
      ...slots.flatMap(({ seq, report }) => this.#rules.checks?.(address, seq, report) ?? []),
    ];
  }

  #withDigest(fields: Omit<ReportingChange<Report>, "kind" | "digest">, hash: Hash): ReportingChange<Report> {
    const digest = hash(field.encoded(field.record(this.#contentFields), fields));
    return { kind: this.#rules.kinds.change, ...fields, digest };
  }

  #messageTable(): MessageTable {
    const { name, kinds } = this.#rules;
    const viewChange = field.made(
      { ...this.#contentFields, signature: field.share },
      this.#withDigest.bind(this),
    );
    return {
      [kinds.change]: {
        name: `${name}ViewChange`,
        ...field.codecOf(viewChange),
        roles: ["view-change"],
        leavesFor: (message, from) => ((message as Change).sender === from ? (message as Change).view : null),
        contains: (message, instance) => containedOf(instance, (message as Change).anchor),
      },
      [kinds.forward]: {
        name: `${name}ViewChangeForward`,
        ...field.messageOf({ viewChange }, (fields) => withKind(kinds.forward, fields)),
        contains: (message, instance) => containedOf(instance, (message as Forward<Change>).viewChange),
      },
      [kinds.state]: {
        name: `${name}ViewState`,
        ...field.messageOf({ viewChange, newView: field.nullable(PbftNewView.field) }, (fields) =>
          withKind(kinds.state, fields),
        ),
        log: "state",
      },
    };
  }
}

function withKind<Fields extends object>(kind: MessageKind, fields: Fields): Message & Fields {
  return { kind, ...fields };
}

function claimOf(instance: InstanceId, digest: Digest): StatementClaim {
  return statement(instance, new Writer(34).u16(VIEW_CHANGE_TAG).digest(digest));
}

/** Whether the slots ascend inside the window above the anchor, so that no sender counts twice in a slot. */
function isValid({ context }: Instance<UntrustedSlot>, { anchor, slots }: ReportingChange<unknown>): boolean {
  const low = anchor === null ? 0 : context.lowOf(anchor);
  if (low === null) return false;
  return slots.every(
    ({ seq }, i) => seq > (slots[i - 1]?.seq ?? low) && seq <= low + context.parameters.window,
  );
}
