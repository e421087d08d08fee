/**
 * The command line is wrong. The message is one line that says what is wrong and what to do. Exit status 2.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/**
 * A valid command has failed, or a check has found a violation. The message is one line that says why. Exit
 * status 1.
 */
export class Failure extends Error {
  override readonly name = "Failure";
}

/** Exit statuses of every command. */
export const EXIT = { done: 0, failed: 1, usage: 2 } as const;
