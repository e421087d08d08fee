// Parts of the built-in protocols that a user's protocol may build on. They may change in any version.

export { AgreementCluster } from "@destiny/check/suites/agreement-cluster";
export { type Counted, Votes } from "@destiny/core/agreement/shared/votes";
export { ShareCollection } from "@destiny/core/effects/share-collection";
export { ReplicaSet } from "@destiny/core/kernel/replica-set";
export { SlotRing } from "@destiny/core/kernel/slot-ring";
export { LIMITS } from "@destiny/core/wire/limits";
