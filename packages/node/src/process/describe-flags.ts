/** Flag that makes the program report its service's id to the parent process and exit. */
export const DESCRIBE_SERVICE = "describe-service";
/** Flag that says, beside {@link DESCRIBE_SERVICE}, that the standard input has founding data as JSON. */
export const FOUNDING_ON_STDIN = "founding-on-stdin";
/**
 * Flag that says, beside {@link DESCRIBE_SERVICE}, that the service would take over the data of a running
 * cluster.
 */
export const CONTINUES_STATE = "continues-state";

/** The message that precedes the id of a service which runs outside its realm. */
export const OUTSIDE_REALM = "outside the realm";
/** Flag that says, beside {@link CONTINUES_STATE}, that a new cluster would begin with that data. */
export const FROM_EXPORT = "from-export";

/** With this flag the process also sends the translated modules, for the folders of the new replicas. */
export const WITH_TRANSLATIONS = "with-translations";
