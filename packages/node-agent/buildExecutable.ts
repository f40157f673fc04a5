/**
 * Builds `coterie` as one file: a copy of the Node that runs this script, with the program's files as its assets.
 *
 * Usage: npm run build:executable [-- FOLDER]
 */
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { join, relative, resolve } from "node:path"

import { build } from "rolldown"

import program, { output } from "./rolldown.config.ts"

const root = import.meta.dirname

/** Writes the installed program's files, and those that `src/executable` needs besides. */
const bundle = async (dir: string): Promise<void> => {
  const common = { ...program, cwd: root, logLevel: "warn" } as const
  // Without the planner's entry: a thread cannot import embedded files, so it gets one script of its own.
  await build({ ...common, input: { bin: "src/bin.ts" }, output: { ...output, dir } })
  await build({
    ...common,
    plugins: [],
    input: "src/executable/start.ts",
    output: { file: join(dir, "start.cjs"), format: "cjs", strict: true }
  })
  await build({
    ...common,
    plugins: [],
    input: "@coterie/rebalancer/internal/plannerWorker",
    // Stack traces show this name instead of the `data:` URL.
    output: {
      file: join(dir, "plannerWorker.js"),
      minify: output.minify,
      postFooter: "//# sourceURL=plannerWorker.js"
    }
  })
  fs.writeFileSync(join(dir, "import.js"), "import(process.argv[1])")
  fs.copyFileSync(join(root, "package.json"), join(dir, "package.json"))
}

/** Writes a copy of Node that contains the files of `dir`. It replaces `file` as a whole, which may be running. */
const pack = (dir: string, file: string): void => {
  const draft = `${file}.${process.pid}`
  const files = fs
    .readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => relative(dir, join(parentPath, name)))
  const config = {
    main: "start.cjs",
    output: draft,
    assets: Object.fromEntries(files.toSorted().map((file) => [file, file])),
    // No `--disable-sigusr1`: it leaves the signal blocked, and `lead` must pass it on.
    // NODE_OPTIONS is meant for the host's other programs, such as the command of `lead`. With "cli", Node would take `--node-options` from that command.
    execArgvExtension: "none",
    disableExperimentalSEAWarning: true
  }
  fs.writeFileSync(join(dir, "sea.json"), JSON.stringify(config))
  try {
    execFileSync(process.execPath, ["--build-sea", "sea.json"], { cwd: dir, stdio: "pipe" })
    fs.renameSync(draft, file)
  } finally {
    fs.rmSync(draft, { force: true })
  }
}

if (process.platform !== "linux" || Number.parseInt(process.versions.node) < 26) {
  process.stderr.write(
    `the executable is built on Linux with Node 26 or later; this is ${process.platform} with Node ${process.versions.node}\n`
  )
  process.exit(1)
}

// npm runs a script in the repository's root, and keeps the caller's folder in INIT_CWD.
const folder = resolve(process.env["INIT_CWD"] ?? "", process.argv[2] ?? join(root, "executable"))
fs.mkdirSync(folder, { recursive: true })
fs.mkdirSync(join(root, ".cache"), { recursive: true })
const files = fs.mkdtempSync(join(root, ".cache/executable-"))
try {
  await bundle(files)
  pack(files, join(folder, "coterie"))
  process.stdout.write(`${join(folder, "coterie")}\n`)
} finally {
  fs.rmSync(files, { recursive: true })
}
