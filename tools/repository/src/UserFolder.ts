/** An empty folder in which a new user installs packages, and runs programs that use them. */
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"

import { root } from "./Sources.ts"

/** What a program wrote; it ended with exit code 0. */
export interface Written {
  readonly stdout: string
  readonly stderr: string
}

/** Runs a program to its end; one that fails, or takes more than three minutes, throws with what it wrote. */
export const run = (command: string, args: ReadonlyArray<string>, cwd: string): Written => {
  const { error, signal, status, stderr, stdout } = spawnSync(command, args, {
    // `npm pack --json` lists thousands of files.
    maxBuffer: 64 * 1024 * 1024,
    cwd,
    encoding: "utf8",
    // In CI, an install runs at a low priority beside the tests.
    timeout: 600_000
  })
  if (status === 0) return { stdout, stderr }
  throw new Error(
    `${basename(command)} ${args.join(" ")}: ${error?.message ?? signal ?? `exit code ${status}`}\n${stdout}${stderr}`
  )
}

/** Those of a strict project. The compiler and Node's types are ours: they are large, and any version does. */
const compilerOptions = {
  target: "ES2025",
  lib: ["ES2025", "ESNext.Disposable"],
  module: "NodeNext",
  types: ["node"],
  typeRoots: [join(root, "node_modules/@types")],
  strict: true,
  exactOptionalPropertyTypes: true,
  outDir: "out",
  rootDir: "src",
  skipLibCheck: true,
  checkers: 1
}

/** A user's folder with these dependencies installed, by name and version or file. */
export const installInto = (folder: string, dependencies: Readonly<Record<string, string>>): string => {
  mkdirSync(join(folder, "src"), { recursive: true })
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, type: "module", dependencies }))
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, include: ["src"] }))
  run("npm", ["install", "--no-audit", "--no-fund", "--prefer-offline", "--loglevel=error"], folder)
  return folder
}

/** Compiles TypeScript programs against the installed types and returns where they are then. */
export const compile = (folder: string, sources: ReadonlyArray<string>): ReadonlyArray<string> => {
  for (const [index, source] of sources.entries()) writeFileSync(join(folder, "src", `program${index}.ts`), source)
  run(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", folder], folder)
  return sources.map((_, index) => join(folder, "out", `program${index}.js`))
}

/**
 * Compiles a copy of a directory of examples as a project of its own, and returns where its JavaScript is then. It has
 * the default `lib`, which includes the browser's globals.
 */
export const compileProject = (folder: string, example: string): string => {
  const project = join(folder, basename(example))
  const options = { lib: undefined, target: "ESNext", rootDir: ".", rewriteRelativeImportExtensions: true }
  cpSync(join(root, example), project, { recursive: true })
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions: { ...compilerOptions, ...options } }))
  run(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", project], project)
  return join(project, "out")
}
