// The entry of a replica's threads, with all their jobs. Each thread loads what this file imports, so a job's
// module imports little.
import { HASH_JOB } from "@destiny/crypto/hash/hash-parts";
import { VERIFY_JOB } from "@destiny/crypto/signatures/verify-job";
import { serveJobs } from "@destiny/system/threads/serve-jobs";
import { WRITE_GROUP_JOB } from "../store/log/write-job.ts";
import { WRITE_NODES_JOB } from "../store/state/write-nodes-job.ts";

serveJobs([HASH_JOB, VERIFY_JOB, WRITE_NODES_JOB, WRITE_GROUP_JOB]);
