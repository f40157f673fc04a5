/** What came of one run of the test runner. `.ci/run` starts several; each writes its report into one folder. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

export interface Failure {
  /** The test, the suite whose hook failed, or what happened to the file. */
  readonly test: string
  readonly message: string
}

export interface Skip {
  readonly test: string
  /** What the test gave to `skip`. `skipIf` and `todo` give none. */
  readonly reason?: string | undefined
}

export interface FileReport {
  readonly file: string
  readonly passed: number
  readonly failures: ReadonlyArray<Failure>
  readonly skips: ReadonlyArray<Skip>
  readonly seconds: number
  readonly processorSeconds: number
}

export interface TestReport {
  readonly seed: number
  readonly files: ReadonlyArray<FileReport>
  /** Errors outside of any test: unhandled rejections, uncaught exceptions, a worker that died. */
  readonly unhandled: ReadonlyArray<string>
}

const folder = ".cache/test-reports"

export const writeReport = (name: string, report: TestReport): void => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, `${name.replaceAll(/\W+/g, "-").slice(0, 100)}.json`), JSON.stringify(report))
}

export const readReports = (): ReadonlyArray<TestReport> =>
  (existsSync(folder) ? readdirSync(folder) : []).map(
    (file) => JSON.parse(readFileSync(join(folder, file), "utf8")) as TestReport
  )
