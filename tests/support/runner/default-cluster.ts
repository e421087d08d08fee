// Vitest runs this before each test file. A test that needs no particular cluster gets three replicas of `destiny`, and
// in one file of five the four of `dqpbft`. The sample chooses the files, so that all samples cost about the same.
import { basename } from "node:path";
import { crc32 } from "node:zlib";
import { expect } from "vitest";

const file = basename(expect.getState().testPath ?? "");
const isChosen = (crc32(file) + Number(process.env["DESTINY_TEST_SAMPLE"] ?? 0)) % 5 === 0;
process.env["DESTINY_TEST_PROTOCOL"] = isChosen ? "dqpbft" : "destiny";
