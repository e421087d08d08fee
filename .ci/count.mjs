// Prints "passed failed" from vitest's JSON report. A run that failed counts at least one failure: a file that could
// not even be loaded has no failed test, and a run that was killed leaves no report.
// Appends the names and first lines of the failures to the file `failures`, which is printed at the end of the run.
import { appendFileSync, existsSync, readFileSync } from "node:fs";

const [report, status, failuresFile] = process.argv.slice(2);
let passed = 0;
let failed = 0;
if (existsSync(report)) {
  const { numPassedTests, testResults } = JSON.parse(readFileSync(report, "utf8"));
  passed = numPassedTests;
  for (const { name, message, status: fileStatus, assertionResults } of testResults) {
    const failures = assertionResults.filter((test) => test.status === "failed");
    if (fileStatus === "failed" && failures.length === 0)
      failures.push({ fullName: "", failureMessages: [message] });
    failed += failures.length;
    for (const { fullName, failureMessages } of failures)
      appendFileSync(
        failuresFile,
        `FAILED ${name}: ${fullName}\n${failureMessages.join("\n").slice(0, 600)}\n`,
      );
  }
}
if (status !== "0" && failed === 0) {
  failed = 1;
  appendFileSync(failuresFile, `FAILED outside any test, with status ${status}: ${report}\n`);
}
process.stdout.write(`${passed} ${failed}\n`);
