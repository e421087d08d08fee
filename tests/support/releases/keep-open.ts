import { OPEN_NAMES } from "@destiny/operator/changes/review/open-settings";

/** The option with which a raise leaves all settings as they are. */
export const KEEP_OPEN: readonly string[] = ["--keep-open", OPEN_NAMES.join()];
