/** pnpm lets a package import only what it declares, which npm's flat folder does not check. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { run } from "./UserFolder.ts"

/** Installs the packed packages, by name, and `effect` into a new folder with this pnpm. */
export const installWithPnpm = (
  pnpm: string,
  folder: string,
  dependencies: Readonly<Record<string, string>>
): string => {
  mkdirSync(folder)
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, type: "module", dependencies }))
  // No registry has the packages that ours depend on. Without hoisting, an undeclared import fails.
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
