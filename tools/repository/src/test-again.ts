/**
 * Runs the failed files with real processes a second time, alone and with the same seed. A test that then passes depends on something it shouldn't,
 * most often on how busy the machine is. `test-summary.ts` names it as a bug to mend, but it does not hold up everybody's work.
 * Fails without a second run when another kind of test failed, an error was unhandled, or more than three files failed.
 */
import { spawnSync } from "node:child_process"

import { readFirstReports, secondRun } from "./TestReport.ts"

const maxFiles = 3

const hasRealProcesses = (file: string): boolean => /\.(e2e|integration)\.test\.ts$/.test(file)

const reports = readFirstReports()
const failed = reports.flatMap(({ files }) =>
  files.flatMap(({ failures, file }) => (failures.length > 0 ? [file] : []))
)
const mayRunAgain =
  failed.length > 0 &&
  failed.length <= maxFiles &&
  failed.every(hasRealProcesses) &&
  reports.every(({ unhandled }) => unhandled.length === 0)
if (!mayRunAgain) process.exit(1)

const { status } = spawnSync("npx", ["vitest", "run", ...failed, "--maxWorkers=1"], {
  stdio: "inherit",
  env: { ...process.env, COTERIE_REPORT: secondRun, COTERIE_SEED: String(reports[0]?.seed) }
})
process.exitCode = status ?? 1
