import { ReadCounts } from "@destiny/core/replica/base/read-plan";

/** The reads of all clients in this process. A gateway has a client for each user that is signed in. */
export const PROCESS_READS: ReadCounts = new ReadCounts();
