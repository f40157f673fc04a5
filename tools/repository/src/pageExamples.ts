/** The programs that the pages show: every `ts` block of a README and of `docs/`, ready to be copied and run. */
import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { read, repositoryFiles } from "./Sources.ts"

/** A program as a page shows it. */
export interface PageExample {
  /** The page and the number of the block on it, such as `docs/developers/leader.md 1`. */
  readonly name: string
  readonly source: string
}

/** The pages that users read. */
export const pages = (): ReadonlyArray<string> =>
  repositoryFiles().filter((path) => /^(README\.md|docs\/.*\.md|packages\/[^/]+\/README\.md)$/.test(path))

/** The programs of one page, in its order. */
export const examplesOf = (page: string): ReadonlyArray<PageExample> =>
  [...read(page).matchAll(/^```ts\n([\s\S]*?)^```/gm)].map((match, index) => ({
    name: `${page} ${index + 1}`,
    source: match[1] ?? ""
  }))

/**
 * The programs that editors show, from the packages' `@example` tags. They need servers or arguments, so they are only
 * compiled.
 */
export const editorExamples = (): ReadonlyArray<PageExample> =>
  repositoryFiles()
    .filter((path) => /^packages\/[^/]+\/src\/\w+\.ts$/.test(path))
    .flatMap((name) =>
      [...read(name).matchAll(/@example\n([^]*?)^ +\*\//gm)].map(([, lines = ""]) => ({
        name,
        source: lines.replaceAll(/^ +\* {0,3}/gm, "")
      }))
    )

/** Runs a page's program, and returns what it printed. One that launches a layer is stopped at its first output. */
export const runExample = async (
  { source }: PageExample,
  [command = "", ...args]: ReadonlyArray<string>,
  cwd: string
): Promise<string> => {
  const running = promisify(execFile)(command, args, { cwd, timeout: 170_000 })
  const { child } = running
  // A program that reads what a person types ends with that.
  child.stdin?.end()
  let firstOutput: string | undefined
  if (source.includes("Layer.launch"))
    child.stdout?.once("data", (text: string) => {
      firstOutput = text
      child.kill("SIGKILL")
    })
  try {
    return (await running).stdout
  } catch (error) {
    if (firstOutput === undefined) throw error
    return firstOutput
  }
}
