/** How the user of a client names a key and the cluster. */
export interface AdviceWords {
  /** The command with which a shell finds Destiny. */
  readonly command: string;
  /** The option that names the cluster, quoted for a shell. */
  readonly cluster: string;
  /** Why the client has no lasting key, and how it gets one. */
  readonly keyless: string;
}

/** The words for a program that has not read the cluster's description from a file. */
export const LIBRARY_WORDS: AdviceWords = {
  command: "npx destiny",
  cluster: "--connect client.json",
  keyless:
    "The connection has drawn the key, because it was given none: pass the option key, or act as a user",
};

/**
 * What to do if the cluster refuses the key with this id, or a generated key. It ends with a command, so no full
 * stop may follow.
 */
export function admissionAdvice(id: string | undefined, { command, cluster, keyless }: AdviceWords): string {
  return id === undefined
    ? `${keyless}. An administrator lists the admitted keys with: ${command} clients list ${cluster}`
    : `An administrator admits it with: ${command} clients add ${id} ${cluster}`;
}
