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
  // The overrides give our packages each other's files. Without hoisting, an undeclared import fails.
  writeFileSync(
    join(folder, "pnpm-workspace.yaml"),
    JSON.stringify({ overrides: dependencies, hoist: false })
  )
  const registry = run("npm", ["config", "get", "registry"], folder).stdout.trim()
  run(
    pnpm,
    ["install", "--prefer-offline", "--registry", registry, "--store-dir", join(folder, ".store")],
    folder
  )
  return folder
}
