/**
 * Runs the failed files with real processes a second time, alone and with the same seed. A test that then passes
 * depends on something it shouldn't, most often on how busy the machine is. `test-summary.ts` names it as a bug to
 * mend, but it does not hold up everybody's work. Fails without a second run when a failure could be a broken promise
 * (see `mayRunAgain.ts`), an error was unhandled, or more than three files failed. Its arguments name the runs that
 * failed: each must have reported a failed test.
 */
import { spawnSync } from "node:child_process"

import { mayRunAgain } from "./mayRunAgain.ts"
import { type FileReport, readFirstReports, readReport, secondRun } from "./TestReport.ts"

const maxFiles = 3

const isFinal = ({ failures, file }: FileReport): boolean =>
  failures.some(({ errors }) => errors.length === 0 || !errors.every((error) => mayRunAgain(file, error)))

const reports = readFirstReports()
const failed = reports.flatMap(({ files }) =>
  files.flatMap(({ failures, file }) => (failures.length > 0 ? [file] : []))
)
const isExplained = (run: string) => readReport(run)?.files.some(({ failures }) => failures.length > 0) === true
const runsAgain =
  process.argv.slice(2).every(isExplained) &&
  failed.length > 0 &&
  failed.length <= maxFiles &&
  reports.every(({ files, unhandled }) => unhandled.length === 0 && !files.some(isFinal))
if (!runsAgain) process.exit(1)

const { status } = spawnSync("npx", ["vitest", "run", ...failed, "--maxWorkers=1"], {
  stdio: "inherit",
  env: { ...process.env, COTERIE_REPORT: secondRun, COTERIE_SEED: String(reports[0]?.seed) }
})
process.exitCode = status ?? 1
