// A replica asks a service about uploads and downloads by internal queries. So the service's functions run
// with the guard, the limits and the context of any other query.

/** The names of these queries. */
export const ATTACHMENT_QUESTIONS = {
  mayUpload: "attachments.mayUpload",
  mayDownload: "attachments.mayDownload",
} as const;

/** Their results, which a service that does not know the queries will not return by chance. */
export const ATTACHMENT_ANSWERS = {
  yes: "attachment permitted",
  no: "attachment forbidden",
  needsKind: "attachment needs its kind",
} as const;
