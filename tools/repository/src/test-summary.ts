/**
 * Sums up the test runner's reports: the slowest files, each skip with its reason, each failure, the seed, and last `N
 * passed, N failed, N skipped`. An unhandled error counts as a failure, and so does a skip without a reason. A run
 * without a test fails.
 */
import { readReports } from "./TestReport.ts"

const slowestCount = 30

const reports = readReports()
const files = reports.flatMap((report) => report.files)

const column = (seconds: number): string => seconds.toFixed(0).padStart(9)
console.log("The slowest files:\n  seconds processor")
for (const { file, processorSeconds, seconds } of files
  .toSorted((a, b) => b.seconds - a.seconds)
  .slice(0, slowestCount))
  console.log(`${column(seconds)} ${column(processorSeconds)}  ${file}`)

const skips = files.flatMap(({ file, skips }) => skips.map((skip) => ({ file, ...skip })))
const silent = skips.filter(({ reason = "" }) => reason === "")
const allowed = skips.filter((skip) => !silent.includes(skip))
for (const [reason, same] of Map.groupBy(allowed, ({ reason }) => reason)) {
  console.log(`\nSKIPPED: ${reason}`)
  for (const { file, test } of same) console.log(`  ${file} > ${test}`)
}

const print = (heading: string, message: string) => {
  const ours = message.split("\n").filter((line) => !/^\s+at .*\/node_modules\//.test(line))
  console.log(`\n${heading}\n${ours.slice(0, 20).join("\n")}`)
}

const failed = [
  ...files.flatMap(({ failures, file }) =>
    failures.map(({ message, test }) => ({ heading: `FAILED: ${file} > ${test}`, message }))
  ),
  ...silent.map(({ file, test }) => ({
    heading: `SKIPPED WITHOUT A REASON: ${file} > ${test}`,
    message: 'Call skip(condition, "the reason") of the test\'s context in place of skipIf.'
  })),
  ...reports.flatMap(({ unhandled }) => unhandled.map((message) => ({ heading: "UNHANDLED ERROR", message })))
]
for (const { heading, message } of failed) print(heading, message)
// A reader may be shown only the end of the output.
const failedFiles = files.filter(({ failures }) => failures.length > 0).map(({ file }) => file)
if (failedFiles.length > 0) console.log(`\nFiles that failed:\n  ${failedFiles.join("\n  ")}`)

const passed = files.reduce((sum, { passed }) => sum + passed, 0)
for (const seed of new Set(reports.map(({ seed }) => seed))) console.log(`\nCOTERIE_SEED=${seed}`)
console.log(`${passed} passed, ${failed.length} failed, ${allowed.length} skipped`)
process.exitCode = passed > 0 && failed.length === 0 ? 0 : 1
