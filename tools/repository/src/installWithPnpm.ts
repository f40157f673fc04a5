/** pnpm lets a package import only what it declares, which npm's flat folder does not check. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { run } from "./UserFolder.ts"

/** The version that the trials use. */
export const pnpmVersion = "12.30.1"

/** Installs these dependencies, by name and version or file, into a folder with this pnpm. */
export const installWithPnpm = (
  pnpm: string,
  folder: string,
  dependencies: Readonly<Record<string, string>>
): string => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, type: "module", dependencies }))
  // A packed package would look for the others at a registry.
  const files = Object.entries(dependencies).filter(([, source]) => source.startsWith("file:"))
  // Without hoisting, an undeclared import fails. pnpm adds lines to this file, which it cannot do to JSON.
  writeFileSync(
    join(folder, "pnpm-workspace.yaml"),
    `hoist: false\noverrides: ${JSON.stringify(Object.fromEntries(files))}\n`
  )
  const registry = run("npm", ["config", "get", "registry"], folder).stdout.trim()
  run(pnpm, ["install", "--prefer-offline", "--registry", registry, "--store-dir", join(folder, ".store")], folder)
  return folder
}
