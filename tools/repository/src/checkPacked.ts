/** What a package must bring besides its code, checked where a user has installed it. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { declarationsOf, type ExportMap } from "./publicExports.ts"
import { read, root } from "./Sources.ts"

/** Throws unless the package has its README, the licence, its changelog once it has one, and types for every export. */
export const checkPacked = (name: string, userFolder: string): void => {
  const cwd = join(userFolder, "node_modules/@coterie", name)
  const packed = (file: string) =>
    existsSync(join(cwd, file)) ? readFileSync(join(cwd, file), "utf8") : undefined
  const changelog = `packages/${name}/CHANGELOG.md`
  const originals = {
    "README.md": `packages/${name}/README.md`,
    LICENSE: "LICENSE",
    ...(existsSync(join(root, changelog)) ? { "CHANGELOG.md": changelog } : {})
  }
  const { exports } = JSON.parse(packed("package.json") ?? "") as { exports: ExportMap }
  const hasTypes = (target: ExportMap[string]) =>
    typeof target === "string"
      ? target.endsWith(".json")
      : packed(declarationsOf(target.default)) !== undefined
  const missing = [
    ...Object.entries(originals).flatMap(([file, original]) =>
      packed(file) === read(original) ? [] : [file]
    ),
    ...Object.entries(exports).flatMap(([path, target]) => (hasTypes(target) ? [] : [`types for ${path}`]))
  ]
  if (missing.length > 0) throw new Error(`the packed @coterie/${name} lacks ${missing.join(", ")}`)
}
