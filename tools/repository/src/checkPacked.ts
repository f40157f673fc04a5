/** What a package must bring besides its code, checked where a user has installed it. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { declarationsOf, type ExportMap, namedExports } from "./publicExports.ts"
import { read } from "./Sources.ts"

/** Some of what each package is known to bundle. */
const bundled: Readonly<Record<string, ReadonlyArray<string>>> = {
  rebalancer: ["preact"],
  "node-agent": [
    "preact",
    "uplot",
    "undici",
    "Buf Technologies",
    "@electric-sql/pglite",
    "PostgreSQL Global Development Group"
  ]
}

/** A release makes the links absolute. */
const withoutLinks = (page: string): string => page.replaceAll(/\]\([^)]*\)/g, "]")

/**
 * Throws unless the package has its README, the licence, its changelog, the notices of what it bundles, and types for
 * every export.
 */
export const checkPacked = (name: string, userFolder: string): void => {
  const cwd = join(userFolder, "node_modules/@coterie", name)
  const packed = (file: string) => (existsSync(join(cwd, file)) ? readFileSync(join(cwd, file), "utf8") : undefined)
  const originals = {
    "README.md": `packages/${name}/README.md`,
    LICENSE: "LICENSE",
    "CHANGELOG.md": `packages/${name}/CHANGELOG.md`
  }
  const { exports } = JSON.parse(packed("package.json") ?? "") as { exports: ExportMap }
  const hasTypes = (target: ExportMap[string]) =>
    typeof target === "string" ? target.endsWith(".json") : packed(declarationsOf(target.default)) !== undefined
  const missing = [
    ...Object.entries(originals).flatMap(([file, original]) =>
      withoutLinks(packed(file) ?? "") === withoutLinks(read(original)) ? [] : [file]
    ),
    ...(bundled[name] ?? []).flatMap((one) =>
      packed("dist/THIRD-PARTY-NOTICES.txt")?.includes(one) === true ? [] : [`the notice of ${one}`]
    ),
    ...namedExports(exports).flatMap(([path, target]) => (hasTypes(target) ? [] : [`types for ${path}`]))
  ]
  if (missing.length > 0) throw new Error(`the packed @coterie/${name} lacks ${missing.join(", ")}`)
}
