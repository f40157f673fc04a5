/**
 * Publishes the archives in `release` whose versions the registry lacks, and tags them. It pushes nothing. After a
 * failure, run it again.
 *
 * `--registry URL` takes the place of the registry that npm is configured with.
 */
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { parseArgs } from "node:util"

import { requirePublicAddress } from "./release/address.ts"
import { type Package, packageFolders, readPackage } from "./release/Packages.ts"
import { Refusal, runScript } from "./release/Refusal.ts"
import { holdsRelease, integrityOf, releasableCommit, releaseFolder } from "./release/ReleaseFolder.ts"
import { runVisibly } from "./release/runVisibly.ts"
import { root } from "./Sources.ts"
import { run } from "./UserFolder.ts"

const setting = (key: string): string => run("npm", ["config", "get", key], root).stdout.trim()

const configuredRegistry = (): string => {
  const scoped = setting("@coterie:registry")
  return scoped === "undefined" ? setting("registry") : scoped
}

/** A registry for the scope overrules `--registry`, and flags overrule every other setting. */
const flagsFor = (registry: string): ReadonlyArray<string> => [
  `--registry=${registry}`,
  `--@coterie:registry=${registry}`
]

/** The checksum of this version at the registry, if it is there. */
const publishedIntegrity = ({ tag }: Package, registry: string): string | undefined => {
  const { status, stderr, stdout } = spawnSync("npm", ["view", tag, "dist.integrity", ...flagsFor(registry)], {
    cwd: root,
    encoding: "utf8"
  })
  if (status !== 0 && !stderr.includes("E404")) throw new Refusal(`Cannot tell whether ${tag} is published:\n${stderr}`)
  return stdout.trim() === "" ? undefined : stdout.trim()
}

const publish = (one: Package, registry: string): void => {
  const archive = join(releaseFolder(root), one.archive)
  const published = publishedIntegrity(one, registry)
  const isTagged = run("git", ["tag", "--list", one.tag], root).stdout !== ""
  if (published === undefined)
    runVisibly(
      "npm",
      ["publish", archive, "--access=public", "--loglevel=warn", ...flagsFor(registry)],
      "Remove the cause and run this command again: it skips what is published."
    )
  else if (isTagged || published === integrityOf(archive)) console.log(`${one.tag} is already published`)
  else
    throw new Refusal(
      `${one.tag} was published from other files, and has no tag here. Run \`git fetch --tags\`, or tag the commit that it was published from.`
    )
  // `git push --follow-tags` pushes only annotated tags.
  if (!isTagged) run("git", ["tag", one.tag, "--message", one.tag], root)
}

await runScript(() => {
  const { registry = configuredRegistry() } = parseArgs({ options: { registry: { type: "string" } } }).values
  if (!URL.canParse(registry)) throw new Refusal(`The registry must be a URL, not "${registry}".`)
  // npm would report success, and the tags would name versions that were never published.
  if (setting("dry-run") === "true") throw new Refusal("There is no dry run. Use `npm run release:rehearse`.")
  const packages = packageFolders.map(readPackage)
  for (const { address } of packages) requirePublicAddress(address, registry)
  if (!holdsRelease(releaseFolder(root), releasableCommit(root)))
    throw new Refusal("The folder `release` is incomplete, changed or from another commit. Run `npm run release:pack`.")
  // One after the other, so that no package is ever published without those that it depends on.
  for (const one of packages) publish(one, registry)
  console.log("All packages are published and tagged. Push the tags with `git push --follow-tags`.")
})
