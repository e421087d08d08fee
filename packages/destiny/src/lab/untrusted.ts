// The frame of PBFT and SBFT, for a user's protocol without trusted subsystems (examples/own-protocol). It may change in any version.
// `UntrustedInstance` implements `Agreement`: slots, signed proposals, view changes, restarts and catching up. The protocol adds a `Phase`
// with its votes, a subclass of `UntrustedSlot` with their state, and the `ReportRules` from which `ReportingChanges` makes a view change.
export { sendProposal } from "@destiny/core/agreement/shared/catch-up";
export type { Change, ChangeRules } from "@destiny/core/agreement/shared/untrusted/changes";
export type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
export type { Around, Phase } from "@destiny/core/agreement/shared/untrusted/phase";
export { UntrustedSlot } from "@destiny/core/agreement/shared/untrusted/slot";
export { UntrustedInstance } from "@destiny/core/agreement/shared/untrusted/untrusted-instance";
export {
  type ReportingChange,
  ReportingChanges,
  type ReportRules,
} from "@destiny/protocols/shared/reporting-changes";
