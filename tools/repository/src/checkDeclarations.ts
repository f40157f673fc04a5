/** The declarations of the installed packages, as a strict project without `skipLibCheck` reads them. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { declarationsOf, type ExportMap, namedExports } from "./publicExports.ts"
import { root } from "./Sources.ts"
import { run } from "./UserFolder.ts"

/** Their users install an optional package, whose types this folder lacks. */
const needsMore = /testing.index|fence.postgres/

/** Throws unless the declarations behind every export pass. Returns how many exports there are. */
export const checkDeclarations = (names: ReadonlyArray<string>, folder: string): number => {
  const files = names.flatMap((name) => {
    const cwd = join(folder, "node_modules/@coterie", name)
    const { exports } = JSON.parse(readFileSync(join(cwd, "package.json"), "utf8")) as { exports: ExportMap }
    return namedExports(exports)
      .flatMap(([, target]) => (typeof target === "string" ? [] : [declarationsOf(target.default)]))
      .filter((file) => !needsMore.test(file))
      .map((file) => join(cwd, file))
  })
  const compilerOptions = {
    strict: true,
    noEmit: true,
    checkers: 1,
    target: "ESNext",
    module: "NodeNext",
    types: ["node"],
    typeRoots: [join(root, "node_modules/@types")]
  }
  const project = join(folder, "declarations.json")
  writeFileSync(project, JSON.stringify({ compilerOptions, files }))
  run(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", project], folder)
  return files.length
}
