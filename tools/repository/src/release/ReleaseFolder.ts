/** The folder `release` of a checkout, and what ties its files to one commit. */
import { createHash } from "node:crypto"
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { run } from "../UserFolder.ts"
import { Refusal } from "./Refusal.ts"

/** Where `release:pack` writes. */
export const releaseFolder = (checkout: string): string => join(checkout, "release")

/** The commit that is checked out. Refuses a checkout whose files or versions do not match it. */
export const releasableCommit = (checkout: string): string => {
  const changed = run("git", ["status", "--porcelain", "--untracked-files=normal"], checkout).stdout
  if (changed !== "") throw new Refusal(`A release is made from a commit. Commit or remove these changes:\n${changed}`)
  if (globSync(".changeset/*.md", { cwd: checkout }).length > 0)
    throw new Refusal(
      "Changesets are pending, so the versions are out of date. Run `npm run release:version` and commit."
    )
  return run("git", ["rev-parse", "HEAD"], checkout).stdout.trim()
}

/** What `sha256sum` would print for the other files of the folder. */
const checksumsOf = (folder: string): string =>
  readdirSync(folder)
    .filter((file) => file !== "SHA256SUMS" && !file.startsWith("."))
    .toSorted()
    .map(
      (file) =>
        `${createHash("sha256")
          .update(readFileSync(join(folder, file)))
          .digest("hex")}  ${file}\n`
    )
    .join("")

/** Records the commit and the checksums. This comes last, so a run that stopped halfway leaves nothing to publish. */
export const completeRelease = (folder: string, commit: string): void => {
  writeFileSync(join(folder, "COMMIT"), `${commit}\n`)
  writeFileSync(join(folder, "SHA256SUMS"), checksumsOf(folder))
}

/** Whether the folder holds a complete, unchanged release of this commit. */
export const holdsRelease = (folder: string, commit: string): boolean => {
  const has = (file: string, text: () => string) =>
    existsSync(join(folder, file)) && readFileSync(join(folder, file), "utf8") === text()
  return has("COMMIT", () => `${commit}\n`) && has("SHA256SUMS", () => checksumsOf(folder))
}

/** The checksum of an archive as npm writes it. */
export const integrityOf = (file: string): string =>
  `sha512-${createHash("sha512").update(readFileSync(file)).digest("base64")}`
