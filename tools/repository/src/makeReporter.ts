/** The test runner's reporter that prints the seed and writes a `TestReport`. */
import type { Reporter, SerializedError, TestCase, TestModule, TestSuite } from "vitest/node"

import { type Failure, type FileReport, writeReport } from "./TestReport.ts"
import type { Tier } from "./tiers.ts"

/** Writes a report only in a tier. It is named after the runner's arguments, since CI starts several runners. */
export const makeReporter = (seed: number, tier: Tier | undefined): Reporter => {
  const name = [tier, ...process.argv.slice(3)].join(" ")
  const write = (files: ReadonlyArray<FileReport>, unhandled: ReadonlyArray<string>) => {
    if (tier !== undefined) writeReport(name, { seed, files, unhandled })
  }
  return {
    onTestRunStart: () => {
      console.log(`COTERIE_SEED=${seed}`)
      // Stays if the runner is killed.
      write([], [`the run "${name}" did not finish`])
    },
    onTestRunEnd: (modules, errors) => {
      // The runner tells no reporter of a global setup that fails.
      if (modules.length > 0 || errors.length > 0) write(modules.map(reportOf), errors.map(describeUnhandled))
    }
  }
}

const reportOf = (module: TestModule): FileReport => {
  const { collectDuration, duration, setupDuration } = module.diagnostic()
  const { processorSeconds = 0 } = module.meta() as { readonly processorSeconds?: number }
  return {
    file: module.relativeModuleId,
    passed: [...module.children.allTests("passed")].length,
    failures: failuresOf(module),
    skips: [...module.children.allTests()].flatMap((test) => {
      const result = test.result()
      return result.state === "skipped" && !hasFailedHook(test.parent)
        ? [{ test: test.fullName, reason: result.note }]
        : []
    }),
    seconds: (setupDuration + collectDuration + duration) / 1000,
    processorSeconds
  }
}

const failuresOf = (module: TestModule): ReadonlyArray<Failure> => {
  const suites = [...module.children.allSuites()].filter((suite) => suite.errors().length > 0)
  const isUnfinished = ["queued", "pending"].includes(module.state())
  return [
    ...(isUnfinished ? [failure("did not finish")] : []),
    ...(module.errors().length > 0 ? [failure("outside of its tests", module.errors())] : []),
    ...suites.map((suite) => failure(suite.fullName, suite.errors())),
    ...[...module.children.allTests("failed")].map((test) => failure(test.fullName, test.result().errors))
  ]
}

/** The runner skips the tests below a hook that failed. The hook's failure is reported in their place. */
const hasFailedHook = (parent: TestCase["parent"] | TestSuite): boolean =>
  parent.errors().length > 0 || (parent.type === "suite" && hasFailedHook(parent.parent))

const failure = (test: string, errors: ReadonlyArray<SerializedError> = []): Failure => ({
  test,
  message: errors.map(describeError).join("\n")
})

const describeError = ({ cause, message, stack }: SerializedError): string => {
  const text = stack?.includes(message) === true ? stack : `${message}\n${stack ?? ""}`
  return cause?.message === undefined ? text : `${text}\ncaused by ${describeError(cause)}`
}

const describeUnhandled = (error: SerializedError): string => {
  const { type = "Error", VITEST_TEST_PATH: file } = error as { type?: string; VITEST_TEST_PATH?: string }
  return `${type}${file === undefined ? "" : ` while ${file} ran`}\n${describeError(error)}`
}
