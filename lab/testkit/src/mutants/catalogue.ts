import { AGREEMENT_BUGS } from "./bugs/agreement.ts";
import { APPLICATION_BUGS } from "./bugs/applications.ts";
import { APPROVAL_BUGS } from "./bugs/approvals.ts";
import { ATTACHMENT_BUGS } from "./bugs/attachments.ts";
import { AUDIENCE_BUGS } from "./bugs/audiences.ts";
import { BACKGROUND_BUGS } from "./bugs/background.ts";
import { BLAME_BUGS } from "./bugs/blame.ts";
import { CALLER_BUGS } from "./bugs/callers.ts";
import { CLIENT_CHANGE_BUGS } from "./bugs/client-changes.ts";
import { CLIENT_BUGS } from "./bugs/clients.ts";
import { COLLECTION_BUGS } from "./bugs/collections.ts";
import { COMPOSITION_BUGS } from "./bugs/composition.ts";
import { EMBEDDED_SIGNER_BUGS } from "./bugs/embedded-signer.ts";
import { EPOCH_BUGS } from "./bugs/epochs.ts";
import { LIVE_QUERY_BUGS } from "./bugs/live-queries.ts";
import { LOG_BUGS } from "./bugs/log.ts";
import { LOST_QUORUM_BUGS } from "./bugs/lost-quorum.ts";
import { MESSAGE_BUGS } from "./bugs/messages.ts";
import { ONCE_FOUND_BUGS } from "./bugs/once-found.ts";
import { ORDERED_BUGS } from "./bugs/ordered-collections.ts";
import { ORDERING_BUGS } from "./bugs/ordering.ts";
import { DISPEL_BUGS } from "./bugs/protocols/dispel.ts";
import { HOTSTUFF_BUGS } from "./bugs/protocols/hotstuff.ts";
import { HYBSTER_BUGS } from "./bugs/protocols/hybster.ts";
import { MIRBFT_BUGS } from "./bugs/protocols/mirbft.ts";
import { PBFT_BUGS } from "./bugs/protocols/pbft.ts";
import { PRIME_BUGS } from "./bugs/protocols/prime.ts";
import { RCC_BUGS } from "./bugs/protocols/rcc.ts";
import { SBFT_BUGS } from "./bugs/protocols/sbft.ts";
import { READMISSION_BUGS } from "./bugs/readmission.ts";
import { RECORDED_READ_BUGS } from "./bugs/recorded-reads.ts";
import { REPLICA_BUGS } from "./bugs/replica.ts";
import { STATE_TRANSFER_BUGS } from "./bugs/state-transfer.ts";
import { TICK_BUGS } from "./bugs/ticks.ts";
import { TIME_BUGS } from "./bugs/time.ts";
import { TRUST_BUGS } from "./bugs/trust.ts";
import { UNANIMOUS_READ_BUGS } from "./bugs/unanimous-reads.ts";
import { USER_BUGS } from "./bugs/users.ts";
import { VARIANT_BUGS } from "./bugs/variants.ts";
import { VIEW_CHANGE_SAFETY_BUGS } from "./bugs/view-change.ts";
import { VIEW_CHANGE_LIVENESS_BUGS } from "./bugs/view-change-liveness.ts";
import type { PlantedBug } from "./planted-bug.ts";

/** Every planted bug. */
export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...TRUST_BUGS,
  ...LOG_BUGS,
  ...READMISSION_BUGS,
  ...APPROVAL_BUGS,
  ...EMBEDDED_SIGNER_BUGS,
  ...AGREEMENT_BUGS,
  ...VIEW_CHANGE_SAFETY_BUGS,
  ...VIEW_CHANGE_LIVENESS_BUGS,
  ...HYBSTER_BUGS,
  ...PBFT_BUGS,
  ...SBFT_BUGS,
  ...HOTSTUFF_BUGS,
  ...RCC_BUGS,
  ...MIRBFT_BUGS,
  ...PRIME_BUGS,
  ...DISPEL_BUGS,
  ...ORDERING_BUGS,
  ...COMPOSITION_BUGS,
  ...BLAME_BUGS,
  ...REPLICA_BUGS,
  ...CLIENT_BUGS,
  ...CALLER_BUGS,
  ...USER_BUGS,
  ...ATTACHMENT_BUGS,
  ...MESSAGE_BUGS,
  ...LIVE_QUERY_BUGS,
  ...AUDIENCE_BUGS,
  ...TICK_BUGS,
  ...LOST_QUORUM_BUGS,
  ...RECORDED_READ_BUGS,
  ...UNANIMOUS_READ_BUGS,
  ...TIME_BUGS,
  ...APPLICATION_BUGS,
  ...BACKGROUND_BUGS,
  ...COLLECTION_BUGS,
  ...ORDERED_BUGS,
  ...STATE_TRANSFER_BUGS,
  ...EPOCH_BUGS,
  ...CLIENT_CHANGE_BUGS,
  ...VARIANT_BUGS,
  ...ONCE_FOUND_BUGS,
];
